package security

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
)

// replaceLoad is a producer that logs in with a delegation token, and a consumer group that logs in with a password.
type replaceLoad struct {
	*load.Load
	group *load.Reader
}

func (r *replacement) startLoad(t *testing.T) *replaceLoad {
	token := r.createToken(t, r.Node(1), "loader")
	r.awaitMetadata(t)
	as := func(l scramLogin) []kgo.Opt {
		return append(r.clientOptions(l, r.Nodes...), kgo.MetadataMinAge(200*time.Millisecond))
	}
	l := &replaceLoad{Load: load.Start(t, load.Config{
		Topic: loadTopic, Partitions: 3, Client: as(passwordLogin("loader")), Writers: []load.Writer{{Client: as(token), Sync: true}},
		Batch: 10, Interval: 50 * time.Millisecond, Patience: replaceTimeout, RetryReads: true,
	})}
	l.group = l.Follow(load.View{Group: loadTopic, Client: as(passwordLogin("loader").sha256())})
	l.awaitProgress(t)
	return l
}

// awaitProgress waits until records that are produced from now on have been acknowledged and consumed.
func (l *replaceLoad) awaitProgress(t *testing.T) {
	t.Helper()
	l.AwaitAcks(t, replaceTimeout, 90)
	l.group.AwaitAcked(t)
}

// stopAndVerify checks that the group has seen, and the log holds, exactly the acknowledged records at their offsets.
func (l *replaceLoad) stopAndVerify(t *testing.T) {
	l.Stop(t)
	l.group.AwaitAcked(t)
	l.Verify(t)
	t.Logf("%d records acknowledged", l.NumAcked())
}
