package restore

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

func testLiveRunningGroup(t *testing.T, f *liveFixture) {
	unread := f.newTopic("unread", 5)
	f.addRecords(unread, 0, 5, 6)
	f.commit(backup.Point{Topics: []backup.Topic{unread}, Groups: []backup.Group{groupAt("running", "unread", 6)}})
	member := f.node.Client(t)
	heartbeat := func(epoch int32) {
		testnode.Until(t, testnode.Patience, "the heartbeat", func() error {
			return sendHeartbeat(t.Context(), member, "running", epoch, "unread", "awaited")
		})
	}
	heartbeat(join)
	f.restore(0, "--topic unread", "would refuse", `"running"`)
	f.restore(1, "--topic unread --execute", "nothing was changed", `"running"`)
	f.restore(1, "--topic unread --as awaited --execute", "nothing was changed", `"running"`)
	f.restore(0, "--topic unread --as renamed --execute")
	f.restore(0, "--topic unread --as awaited --exclude-group running --execute")
	f.run(1, "topic describe unread")
	heartbeat(leave)

	// A member that came too early has left a position that would be out of range.
	putBack := f.hideChunk("unread", 0)
	f.restore(1, "--topic unread --execute", "unfinished")
	if report := f.awaitDoctor("take no writes: unread"); strings.Contains(report, "group running") {
		t.Errorf("the doctor would move a group that waits for its records: %s", report)
	}
	putBack()
	check(t, f.admin.CommitAllOffsets(t.Context(), "running", kadm.Offsets{"unread": {0: {LeaderEpoch: -1}}}))
	f.restore(0, "--topic unread --execute")
	f.expectPosition("running", "unread", 6, "old")
}

func testLiveFaults(_ *testing.T, f *liveFixture) {
	denied := f.newTopic("denied", 0)
	denied.Faults = []string{"denied may not be read"}
	f.commit(backup.Point{Topics: []backup.Topic{denied, f.newTopic("healthy", 0)}, Faults: denied.Faults})
	f.restore(1, "--topic denied --execute", "may not be read", "--allow-gaps")
	f.restore(0, "--topic healthy --execute")
}

func testLiveTombstones(t *testing.T, f *liveFixture) {
	users := f.newTopic("users", 0)
	users.Configs = map[string]string{
		"cleanup.policy": "compact", "delete.retention.ms": "0", "segment.ms": "1", "min.cleanable.dirty.ratio": "0",
	}
	builder := batch.NewBuilder(batch.NewOptions())
	builder.Append(1, []byte("erased"), nil, nil)
	var err error
	users.Logs[0], err = f.writer.Append(t.Context(), &users, users.Logs[0], builder.Build(), 0)
	check(t, err)
	f.commit(backup.Point{Topics: []backup.Topic{users}})
	f.restore(0, "--topic users --execute", "--finish")

	producer := f.node.Client(t)
	write := func(value string) {
		r := &kgo.Record{Topic: "users", Key: []byte("k"), Value: []byte(value)}
		check(t, producer.ProduceSync(t.Context(), r).FirstErr())
	}
	compactAway := func(text string) {
		testnode.Until(t, testnode.Patience, "compaction", func() error {
			write("filler")
			if strings.Contains(f.run(0, "consume users -K :"), text) {
				return fmt.Errorf("%s is still there", text)
			}
			return nil
		})
	}
	for range 3 { // two runs of the cleaner remove a tombstone
		write("replaced")
		compactAway("replaced")
	}
	f.run(0, "consume users -K :", "erased")
	f.finish(0, "--topic users --execute", "tombstones of topic users expire")
	compactAway("erased")
}

func TestARestoreLeavesSpaceForClients(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}}, Faulty: true, Props: liveProps(),
	}).Node(1)
	n.Start(t)
	f := newLiveFixture(t, n)
	orders := f.newTopic("orders", 0)
	f.addRecords(orders, 0, 0, 1)
	f.commit(backup.Point{Topics: []backup.Topic{orders}})
	const noSpace = "free * ENOSPC"
	n.Faults(t, noSpace)
	f.restore(0, "--topic orders", "would refuse", "too little free space")
	f.restore(1, "--topic orders --execute", "nothing was changed", "too little free space")
	f.expectNoLink()

	// The disk fills after the topic was created.
	n.Faults(t)
	putBack := f.hideChunk("orders", 1)
	f.restore(1, "--topic orders --execute", "unfinished")
	putBack()
	n.Faults(t, noSpace)
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, testnode.Binary(t),
		"restore", "--from", f.dir, "-b", n.Addr, "--topic", "orders", "--execute", "--yes")
	stderr, err := cmd.StderrPipe()
	check(t, err, cmd.Start())
	for lines := bufio.NewScanner(stderr); !strings.Contains(lines.Text(), "The copy is paused"); {
		if more := lines.Scan(); !more {
			t.Fatalf("the command has ended without a pause: %v", cmd.Wait())
		}
	}
	n.Faults(t)
	check(t, cmd.Wait())
	f.expectRecords("orders", 1, "0@0", "0@1")
}
