package cluster

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestRemovedOldestSegmentIsGivenUpOnlyIfNoReplicaHasIt(t *testing.T) {
	t.Parallel()
	checkRemovedOldestSegment(t, (*testnode.Node).Stop, os.Remove)
}

// Compaction leaves the segment's former file behind for a minute, which must not pass for a deletion.
func TestRemovedOldestSegmentIsNoticedBesideALeftover(t *testing.T) {
	t.Parallel()
	checkRemovedOldestSegment(t, (*testnode.Node).Kill, func(file string) error {
		return os.Rename(file, file+".deleted")
	})
}

func checkRemovedOldestSegment(t *testing.T, end func(*testnode.Node, testing.TB), remove func(file string) error) {
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	brokers := s.brokers()
	removedFrom := map[string][]*testnode.Node{"all": brokers, "most": brokers[:2]}
	client := s.Client(t)
	for topic := range removedFrom {
		s.place(t, topic, [][]int32{{2, 3, 4}}, "min.insync.replicas=3", "segment.ms=3600000")
		old := &kgo.Record{Topic: topic, Value: []byte("old"), Timestamp: time.Now().Add(-2 * time.Hour)}
		noError(t, client.ProduceSync(t.Context(), old).FirstErr())
		s.must(t, topic, "new") // begins the second segment
	}
	for _, n := range brokers {
		for topic := range removedFrom {
			testnode.Until(t, testnode.Patience, "the first segment's flush", func() error {
				_, err := os.Stat(filepath.Join(filepath.Dir(firstSegment(n, topic, 0)), "leader-epoch-checkpoint"))
				return err
			})
		}
	}
	for _, n := range brokers {
		end(n, t)
	}
	for topic, nodes := range removedFrom {
		for _, n := range nodes {
			noError(t, remove(firstSegment(n, topic, 0)))
		}
	}
	for _, n := range brokers {
		n.Start(t)
	}

	s.full(t, "most")
	s.expectValues(t, "most", "old", "new")
	s.full(t, "all")
	s.must(t, "all", "later")
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	consumer := s.Client(t, kgo.ConsumeTopics("all"))
	for _, want := range []string{"new", "later"} {
		fetches := consumer.PollRecords(ctx, 1)
		if got := fetches.Records(); len(got) != 1 || string(got[0].Value) != want {
			t.Fatalf("got %v, %v; want %q", got, fetches.Err(), want)
		}
	}
	for _, n := range brokers {
		strays, err := filepath.Glob(filepath.Join(n.LogDirs[0], "all-0.*-stray"))
		if err != nil || len(strays) > 0 {
			t.Errorf("a second copy takes space: %v, %v", strays, err)
		}
	}
}
