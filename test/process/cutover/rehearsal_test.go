package cutover

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// keepWriting produces until the returned function is called, which requires that no write was refused.
func (s site) keepWriting(topic string) (stop func()) {
	c, result := s.client(), make(chan error, 1)
	writing, cancel := context.WithCancel(s.t.Context())
	go func() {
		var err error
		for err == nil && writing.Err() == nil {
			err = c.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic}).FirstErr()
		}
		result <- err
	}()
	return func() {
		cancel()
		check(s.t, <-result)
	}
}

func TestFailoverIsRehearsedTwice(t *testing.T) {
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	main.create("load")
	backup.ok(dr + "--create --topics .* --source-bootstrap-server " + main.Addr)
	stopLoad, want := main.keepWriting("load"), ""
	for round := range 2 {
		cut := 2*round + 1
		txn := main.begin("orders", "live")
		backup.eventually(dr+"--describe", fmt.Sprintf("orders 0 mirroring %d ", cut))
		backup.ok(dr+"--failover --execute", "These open transactions are aborted")
		check(t, txn.EndTransaction(t.Context(), kgo.TryCommit))
		backup.send(backup.client(), "orders", "trial")

		backup.fails(dr+"--resume", "where are the clients?")
		main.fails(dr+"--reverse --execute --quiet-period 10m --source-bootstrap-server "+backup.Addr, "load: it is being written", "--rejoin")
		stopTrial := backup.keepWriting("load")
		backup.fails(dr+"--rejoin --execute --quiet-period 10m", "load: it is being written")
		stopTrial()

		backup.ok(dr+"--rejoin", fmt.Sprintf("orders 0 %d %d 2", cut, cut+2), "nothing was changed")
		backup.ok(dr+"--rejoin --execute --quiet-period 10ms", "orders 0 2 1 "+backup.LogDirs[0], "Rejoined 2 topics")
		want += fmt.Sprintf(" %d:live", cut-1)
		backup.wantRecords("orders", want[1:])
	}
	stopLoad()
	main.wantRecords("orders", want[1:])
	main.create("later")
	backup.eventually(dr+"--describe", "later 0 mirroring")
	backup.ok(dr+"--promote --execute --quiet-period 0s", "Done: 3 topics")
	backup.fails(dr+"--rejoin --execute", "promoted topics rejoin only if")
}
