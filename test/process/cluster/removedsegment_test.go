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
	testnode.SkipIfShort(t)
	t.Parallel()
	checkRemovedOldestSegment(t, (*testnode.Node).Kill, func(file string) error {
		return os.Rename(file, file+".deleted")
	})
}

func checkRemovedOldestSegment(t *testing.T, end func(*testnode.Node, testing.TB), remove func(file string) error) {
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	brokers := s.brokers()
	removedFrom := map[string][]*testnode.Node{"all": brokers, "most": brokers[:2]}
	for topic := range removedFrom {
		s.placeTwoSegments(t, topic, "min.insync.replicas=3")
	}
	for _, n := range brokers {
		end(n, t)
	}
	for topic, nodes := range removedFrom {
		for _, n := range nodes {
			noError(t, remove(firstSegment(n, topic, 0)))
		}
	}
	for _, n := range brokers { // the intact replica comes last
		n.Start(t)
	}

	for _, n := range brokers {
		awaitFile(t, firstSegment(n, "most", 0))
	}
	s.full(t, "most")
	s.expectValues(t, "most", "old", "new")
	s.full(t, "all")
	s.must(t, "all", "later")
	s.expectFirstValues(t, "all", "new", "later")
	for _, n := range brokers {
		strays, err := filepath.Glob(filepath.Join(n.LogDirs[0], "all-0.*-stray"))
		if err != nil || len(strays) > 0 {
			t.Errorf("a second copy takes space: %v, %v", strays, err)
		}
	}
}

func TestRemovedOldestSegmentsStopNothing(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	freed, lagging := s.brokers()[:2], s.brokers()[2]
	s.place(t, "untouched", [][]int32{{2, 3, 4}}, "min.insync.replicas=2")
	s.placeTwoSegments(t, "freed", "min.insync.replicas=2")
	lagging.Stop(t)
	s.must(t, "freed", "newest")
	for _, n := range freed {
		n.Stop(t)
		noError(t, os.Remove(firstSegment(n, "freed", 0)))
	}
	for _, n := range freed {
		n.Start(t)
	}
	s.must(t, "untouched", "later")
	s.must(t, "freed", "later")
	lagging.Start(t)
	s.full(t, "freed")
	s.expectFirstValues(t, "freed", "new", "newest", "later")
}

func TestSegmentThatWasEmptiedOnAllReplicasIsSkipped(t *testing.T) {
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	s.placeTwoSegments(t, "t", "min.insync.replicas=2")
	for _, n := range s.brokers() {
		n.Stop(t)
		noError(t, os.Truncate(firstSegment(n, "t", 0), 0))
	}
	startTogether(t, s.brokers()...)
	s.expectFirstValues(t, "t", "new")
	s.must(t, "t", "later")
	s.full(t, "t")
}

// placeTwoSegments creates a topic whose first segment holds "old", and whose second holds "new".
func (s *cast) placeTwoSegments(t *testing.T, topic, minISR string) {
	s.place(t, topic, [][]int32{{2, 3, 4}}, minISR, "segment.ms=3600000")
	old := &kgo.Record{Topic: topic, Value: []byte("old"), Timestamp: time.Now().Add(-2 * time.Hour)}
	noError(t, s.Client(t).ProduceSync(t.Context(), old).FirstErr())
	s.must(t, topic, "new")
	for _, n := range s.brokers() { // the first segment's flush writes this file
		awaitFile(t, filepath.Join(filepath.Dir(firstSegment(n, topic, 0)), "leader-epoch-checkpoint"))
	}
}

func awaitFile(t *testing.T, path string) {
	testnode.Until(t, testnode.Patience, path, func() error {
		_, err := os.Stat(path)
		return err
	})
}

func (s *cast) expectFirstValues(t *testing.T, topic string, values ...string) {
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	consumer := s.Client(t, kgo.ConsumeTopics(topic))
	for _, want := range values {
		fetches := consumer.PollRecords(ctx, 1)
		if got := fetches.Records(); len(got) != 1 || string(got[0].Value) != want {
			t.Fatalf("got %v, %v; want %q", got, fetches.Err(), want)
		}
	}
}

func TestIntactLogWinsATieAfterAPowerCut(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	s.placeTwoSegments(t, "t", "min.insync.replicas=2")
	cutPower(t, s.brokers()...)
	for _, n := range s.brokers()[:2] {
		noError(t, os.Remove(firstSegment(n, "t", 0)))
	}
	startTogether(t, s.brokers()...)
	for _, n := range s.brokers() {
		awaitFile(t, firstSegment(n, "t", 0))
	}
	s.full(t, "t")
	s.expectValues(t, "t", "old", "new")
}
