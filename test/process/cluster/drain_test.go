package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/metadata/drain"
	"weir/test/harness/drains"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

func TestDrainOfTheActiveController(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := hire(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props: map[string]string{
			"min.insync.replicas":              "2",
			"offsets.topic.num.partitions":     "3",
			"offsets.topic.replication.factor": "3",
			"replica.lag.time.max.ms":          "600000", // so only the drain can explain a smaller ISR
		},
	})
	s.Start(t)
	for _, topic := range []string{"all", "one"} {
		s.place(t, topic, [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}})
	}
	all := s.burdenOn(t, "all", 3)
	writer := load.Writer{Plain: true, Options: acksOne}
	one := s.startLoad(t, load.Config{Topic: "one", Partitions: 3, Writers: []load.Writer{writer}})
	n := s.Node(s.WaitLeader(t, testnode.Patience, -1).Leader)
	other := s.Node(n.ID%3 + 1)
	group := all.Follow(load.View{Group: s.findGroupAt(t, n.ID)}, kgo.AutoCommitInterval(100*time.Millisecond))
	awaitAll := func(what string, ok func(kadm.PartitionDetail) bool) {
		t.Helper()
		for _, topic := range []string{"all", "one", "__consumer_offsets"} {
			s.until(t, testnode.Patience, topic, what, ok)
		}
		all.AwaitProgress(t, testnode.Patience)
		group.AwaitAcked(t)
	}
	isSpared := func(p kadm.PartitionDetail) bool {
		return p.Leader > 0 && p.Leader != n.ID && len(p.ISR) == 2 && !slices.Contains(p.ISR, n.ID)
	}
	isWhole := func(p kadm.PartitionDetail) bool { return len(p.ISR) == 3 && p.Leader == p.Replicas[0] }
	awaitAll("all in sync", isWhole)
	one.AwaitProgress(t, testnode.Patience)

	if err := drains.Begin(t.Context(), s.client.Broker(int(n.ID)), n.ID); err != nil {
		t.Fatal(err)
	}
	awaitAll("the drained broker neither leads nor is in sync", isSpared)
	s.WaitLeader(t, testnode.Patience, n.ID)
	awaitCopying(t, other, n)
	one.AwaitProgress(t, testnode.Patience)

	n.Restart(t)
	awaitCopying(t, other, n)
	awaitAll("the restarted broker stays out", isSpared)
	report, err := drains.Read(t.Context(), s.Client(t), n.ID)
	if err != nil || report.Drained[n.ID] != drain.Manual {
		t.Fatalf("after its restart the broker reports %+v, %v", report, err)
	}

	other.Kill(t)
	awaitAll("the drained broker rejoins the ISRs", func(p kadm.PartitionDetail) bool {
		return p.Leader > 0 && slices.Contains(p.ISR, n.ID) && !slices.Contains(p.ISR, other.ID)
	})
	other.Start(t)
	awaitAll("the drained broker leaves again", isSpared)

	if err := drains.End(t.Context(), s.Client(t).Broker(int(n.ID)), n.ID); err != nil {
		t.Fatal(err)
	}
	awaitAll("the broker has its leaderships back", isWhole)
	all.end(t)
	one.end(t)
	group.AwaitAcked(t)
}

// findGroupAt returns the name of a group that a broker coordinates.
func (s *cast) findGroupAt(t *testing.T, broker int32) (name string) {
	t.Helper()
	tries := 0
	testnode.Until(t, testnode.Patience, fmt.Sprintf("a group at broker %d", broker), func() error {
		tries++
		name = fmt.Sprint("group-", tries)
		found := s.admin.FindGroupCoordinators(t.Context(), name)[name]
		if found.Err != nil || found.NodeID != broker {
			return fmt.Errorf("found %+v", found)
		}
		return nil
	})
	return name
}

// awaitCopying waits until a broker has records of each partition that another one did not have at the call.
func awaitCopying(t *testing.T, from, to *testnode.Node) {
	t.Helper()
	for partition := range int32(3) {
		before, err := batches(from, "all", partition)
		if err != nil {
			t.Fatal(err)
		}
		what := fmt.Sprintf("broker %d copies partition %d", to.ID, partition)
		testnode.Until(t, testnode.Patience, what, func() error {
			copied, err := batches(to, "all", partition)
			if err == nil && len(copied) <= len(before) {
				return fmt.Errorf("it has %d bytes, and broker %d had %d", len(copied), from.ID, len(before))
			}
			return err
		})
	}
}
