package migration

import (
	"cmp"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/shareload"
	"weir/test/harness/testnode"
)

type replacement struct {
	version  string
	separate bool // one controller and two brokers, instead of three combined nodes
	dynamic  bool // kraft.version 1
	// createdOn is an older release that the cluster is upgraded from first.
	createdOn string
	// endsOn is a newer release: Weir's features are upgraded to it, which starts a dead-letter queue, and it replaces Weir.
	endsOn string

	secured     bool   // TLS, SCRAM for brokers and clients, PLAIN for controllers, and ACLs
	streams     string // the group.protocol of a Streams application, if one runs
	share       bool   // a share group runs
	deadLetters bool   // and has a dead-letter queue
}

func (r replacement) String() string {
	name := r.version + map[bool]string{false: "-combined", true: "-separate"}[r.separate]
	if r.createdOn != "" {
		name += "-from-" + r.createdOn
	}
	if r.endsOn != "" {
		name += "-to-" + r.endsOn
	}
	return name
}

func TestReplaceAndReturn(t *testing.T) {
	testnode.Oracle(t) // prepares the default release, before a case selects another
	for _, r := range []replacement{
		{version: "4.4.0", dynamic: true, secured: true, streams: "streams", share: true, deadLetters: true},
		{version: "4.3.1", secured: true, streams: "streams", share: true},
		{version: "3.9.2", dynamic: true, secured: true, streams: "classic"},
		{version: "4.3.1", endsOn: "4.4.0", secured: true, streams: "streams", share: true},
		{version: "4.4.0", separate: true},
		{version: "3.9.2", separate: true},
		{version: "4.3.1", separate: true, createdOn: "3.9.2"},
		{version: "4.0.0", dynamic: true},
		{version: "4.0.0", separate: true},
	} {
		t.Run(r.String(), r.run)
	}
}

// useKafka selects the release of all Kafka processes that start from now on.
func useKafka(t *testing.T, version string) {
	t.Setenv("KAFKA_VERSION", version)
	t.Setenv("ORACLE_HOME", "")
	for _, command := range []string{"install", "fast"} {
		if out, err := exec.CommandContext(t.Context(), testnode.Oracle(t), command).CombinedOutput(); err != nil {
			t.Fatalf("Apache Kafka %s, %s: %v\n%s", version, command, err, out)
		}
	}
}

func (r replacement) options(retired bool) testnode.ClusterOptions {
	o := testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{System: testnode.Apache}),
		Dynamic: r.dynamic,
		Props: map[string]string{
			"offsets.topic.num.partitions":         "3",
			"transaction.state.log.num.partitions": "3",
			"log.cleaner.dedupe.buffer.size":       "2097152",
		},
	}
	replicas := 3
	if r.separate {
		o.Members[0].Roles, o.Members[1].Roles, o.Members[2].Roles = testnode.ControllerOnly, testnode.BrokerOnly, testnode.BrokerOnly
		replicas = 2
	}
	for _, key := range []string{"default", "offsets.topic", "transaction.state.log"} {
		o.Props[key+".replication.factor"] = fmt.Sprint(replicas)
	}
	o.Props["min.insync.replicas"], o.Props["transaction.state.log.min.isr"] = fmt.Sprint(replicas-1), fmt.Sprint(replicas-1)
	if r.secured {
		o.Security = &testnode.Security{Mechanisms: []string{"SCRAM-SHA-512"}, Users: []string{appUser, outsider}}
	}
	if r.share {
		maps.Copy(o.Props, shareload.Props())
		o.Props["share.coordinator.state.topic.num.partitions"] = "3"
	}
	if retired {
		maps.Copy(o.Props, map[string]string{"offsets.commit.required.acks": "-1", "log.message.downconversion.enable": "true"})
	}
	if r.createdOn != "" {
		o.Props["inter.broker.protocol.version"] = "3.6" // the format takes it as metadata.version
	}
	return o
}

func (r replacement) run(t *testing.T) {
	first := cmp.Or(r.createdOn, r.version)
	useKafka(t, first)
	retired := strings.HasPrefix(first, "3.")
	c := newCluster(t, r.options(retired))
	w := newWorkload(t, c, retired)
	if r.createdOn != "" {
		c.requireLevel(t, "metadata.version", "3.6-IV2")
		useKafka(t, r.version)
		c.replaceAll(t, testnode.Apache, func() {})
		c.upgradeFeatures(t, r.version)
	}
	levels := c.readLevels(t)
	w.start(t)
	apps := r.startApplications(t, c, w)
	for _, n := range c.Nodes {
		report := c.runStep(t, stepPreflight, n)
		if retired && (!strings.Contains(report, "offsets.commit.required.acks") || !strings.Contains(report, "message.format.version")) {
			t.Errorf("the preflight names no retired keys:\n%s", report)
		}
	}
	afterEach := func() {
		w.step(t)
		w.load.AwaitProgress(t, patience)
		apps.awaitProgress(t)
		c.requireLevels(t, levels)
	}
	c.replaceAll(t, testnode.Ours, afterEach)
	w.alterOldTopic(t)
	if r.endsOn != "" {
		c.upgradeFeatures(t, r.endsOn)
		c.requireLevel(t, "share.version", "2")
		levels = c.readLevels(t)
		apps.jobs.EnableDeadLetters(t)
		afterEach()
		useKafka(t, r.endsOn)
	}
	c.replaceAll(t, testnode.Apache, afterEach)
	w.finish(t)
	apps.finish(t)
	if retired && r.createdOn == "" {
		w.checkRetiredKeys(t)
	}
}

// applications run beside the workload. Those that a case does not have are nil.
type applications struct {
	words *wordCount
	jobs  *shareload.Load
}

func (r replacement) startApplications(t *testing.T, c *cluster, w *workload) (a applications) {
	if r.streams != "" {
		a.words = startWordCount(t, w, r.streams)
	}
	if r.share {
		a.jobs = shareload.StartAs(t, c.Cluster, appUser, 500*time.Millisecond, kgo.MetadataMinAge(200*time.Millisecond))
		c.announceStop = a.jobs.Depose
	}
	if r.deadLetters {
		a.jobs.EnableDeadLetters(t)
	}
	a.awaitProgress(t)
	return a
}

func (a applications) awaitProgress(t *testing.T) {
	if a.words != nil {
		a.words.awaitProgress(t)
	}
	if a.jobs != nil {
		a.jobs.AwaitProgress(t)
	}
}

func (a applications) finish(t *testing.T) {
	if a.words != nil {
		a.words.finish(t)
	}
	if a.jobs != nil {
		t.Logf("share group: %+v", a.jobs.Finish(t))
	}
}
