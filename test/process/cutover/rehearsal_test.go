package cutover

import (
	"context"
	"fmt"
	"strings"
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
	testnode.SkipIfShort(t)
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
		backup.ok(dr+"--failover --execute --yes", "These open transactions are aborted")
		check(t, txn.EndTransaction(t.Context(), kgo.TryCommit))
		backup.send(backup.client(), "orders", "trial")

		backup.fails(dr+"--resume", "where are the clients?")
		main.fails(dr+"--reverse --execute --yes --quiet-period 10m --source-bootstrap-server "+backup.Addr,
			"load: it is being written", "--rejoin")
		stopTrial := backup.keepWriting("load")
		backup.fails(dr+"--rejoin --topics .* --execute --yes --quiet-period 10m", "load: it is being written")
		stopTrial()

		backup.ok(dr+"--rejoin --topics .*", fmt.Sprintf("orders 0 %d %d 2", cut, cut+2), "nothing was changed")
		backup.fails(dr+"--rejoin --topics .* --execute", "--rejoin drops", "add --yes")
		backup.ok(dr+"--rejoin --topics .* --execute --yes --quiet-period 10ms", "orders 0 2 1 "+backup.LogDirs[0],
			"Rejoined 2 topics")
		want += fmt.Sprintf(" %d:live", cut-1)
		backup.wantRecords("orders", want[1:])
	}
	stopLoad()
	main.wantRecords("orders", want[1:])
	main.create("later")
	backup.eventually(dr+"--describe", "later 0 mirroring")
	backup.ok(dr+"--promote --execute --quiet-period 0s", "Done: 3 topics")
	backup.fails(dr+"--rejoin --topics .* --execute", "promoted topics rejoin only if")
	backup.ok(dr+"--rejoin --topics orders,l.*", "Left out: 2 topics", "1 topic here will refuse producers")
	backup.fails(dr+"--rejoin --execute", "--rejoin needs --topics")
}

// The store keeps the segments of a rehearsal, whose offsets then belong to the source's records.
func TestRejoinedMirrorServesNoRehearsalFromItsStore(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	main, backup := startSites(t, testnode.Options{}, "weir.remote.storage.url=file://"+testnode.TempDir(t),
		"remote.log.manager.task.interval.ms=50", "log.retention.check.interval.ms=50", "log.initial.task.delay.ms=0")
	main.create("orders")
	backup.ok(dr + "--create --topics orders --source-bootstrap-server " + main.Addr)
	var want []string
	sendLive := func() {
		for range 3 {
			main.send(main.client(), "orders", "live")
			want = append(want, fmt.Sprintf("%d:live", len(want)))
		}
		backup.eventually(dr+"--describe", fmt.Sprintf("orders 0 mirroring %d ", len(want)))
	}
	keepLocally := func(ms string) {
		backup.ok("configs --alter --topic orders --add-config remote.storage.enable=true,local.retention.ms=" + ms)
	}
	awaitOffload := func(end int) {
		keepLocally("1")
		backup.eventually("get-offsets --topic orders --time earliest-local", fmt.Sprintf("orders:0:%d\n", end))
	}
	const rejoin = dr + "--rejoin --topics orders --execute --yes --quiet-period 0s"
	sendLive()
	for _, offloaded := range []bool{true, false} {
		backup.ok(dr + "--failover --execute")
		backup.send(backup.client(), "orders", "trial", "trial")
		if offloaded {
			awaitOffload(len(want) + 2)
			backup.fails(rejoin, "only in remote storage")
			backup.ok(rejoin + " --drop-without-copy")
		} else {
			backup.ok(rejoin)
		}
		sendLive()
		awaitOffload(len(want))
		backup.wantRecords("orders", strings.Join(want, " "))
		keepLocally("3600000")
	}
}
