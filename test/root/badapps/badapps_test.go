package badapps

import (
	"strings"
	"testing"
	"time"
)

// applications run in this order. Each one's name is also its user.
var applications = []struct {
	name string
	run  func(*application)
}{
	{"runaway-topic", fillDisks},
	{"topic-loop", createTopicsInALoop},
	{"leaking-pods", leakFromPods},
	{"producer-per-record", openProducerPerRecord},
	{"group-per-request", createGroupPerRequest},
	{"transactional-id-per-request", createTransactionalIDPerRequest},
	{"metadata-loop", loopOnMetadata},
	{"commit-loop", loopOnCommits},
	{"empty-fetch-loop", loopOnEmptyFetches},
	{"replay", replayTopic},
	{"leaked-connections", leakConnections},
	{"stuck-consumers", stopReading},
	{"large-producers", produceLargeRequests},
	{"extreme-compression", produceCompressedZeros},
}

func TestBadApplications(t *testing.T) {
	users := []string{bystanderUser}
	for _, app := range applications {
		users = append(users, app.name)
	}
	c := startCluster(t, users)
	b := startBystander(t, c)
	for i, app := range applications {
		t.Run(app.name, func(t *testing.T) {
			defer c.checkNodes(t)
			defer b.checkPauses(t)
			app.run(&application{T: t, cluster: c, bystander: b, user: app.name, network: byte(10 + i)})
			b.awaitProgress(t)
			c.awaitFreeSpace(t)
		})
		if c.hasLostNode() {
			t.FailNow()
		}
	}
	c.awaitHealth(t)
	b.verify(t)
	c.checkNodes(t)
}

// application is the subtest of one bad application.
type application struct {
	*testing.T
	cluster   *cluster
	bystander *bystander
	user      string
	network   byte // its addresses are 127.0.network.*
}

const (
	// patience limits each wait. It is long, so that a busy machine can run the test, except for the pauses.
	patience = 10 * time.Minute
	// loadTime is how long an application runs that no limit stops.
	loadTime = 10 * time.Second
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// operate runs a command of the operator, which must succeed.
func (a *application) operate(args ...string) string {
	a.Helper()
	out := a.cluster.runTool(a.T, args...)
	if out.Code != 0 {
		a.Fatalf("weir %q: exit code %d\n%s%s", args, out.Code, out.Stdout, out.Stderr)
	}
	return out.Stdout
}

// checkHarm is called while the harm is greatest. The bystander must go on, and the doctor must say all these words.
func (a *application) checkHarm(words ...string) {
	a.Helper()
	a.bystander.awaitProgress(a.T)
	out := a.cluster.runTool(a.T, "doctor", "--quick")
	for _, word := range words {
		if !strings.Contains(out.Stdout, word) {
			a.Errorf("weir doctor does not mention %s:\n%s%s", word, out.Stdout, out.Stderr)
		}
	}
}
