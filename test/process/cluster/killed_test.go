package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// killTogether ends the nodes so that none sees another die. The page cache survives.
func killTogether(t *testing.T, nodes ...*testnode.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Pause(t)
	}
	for _, n := range nodes {
		n.Kill(t)
	}
}

func TestKilledLastReplicaLeadsWithoutTheOthers(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours)
	s.place(t, "t", [][]int32{{2, 3}})
	s.Node(3).Stop(t)
	var want []string
	for _, value := range []string{"one", "two"} {
		s.must(t, "t", value)
		want = append(want, value)
		s.Node(2).Kill(t)
		s.Node(2).Start(t)
		s.expectValues(t, "t", want...)
	}
}

func TestKilledClusterServesWithTwoOfThree(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startTrio(t, false)
	s.place(t, "t", [][]int32{{3, 1, 2}}, "min.insync.replicas=2")
	s.must(t, "t", "one")
	killTogether(t, s.Nodes...)
	noError(t, os.Truncate(firstSegment(s.Node(3), "t", 0), 0))
	startTogether(t, s.Node(1), s.Node(2))
	s.until(t, testnode.Patience, "t", "the two are in sync", func(p kadm.PartitionDetail) bool { return p.Leader != 3 && len(p.ISR) == 2 })
	s.must(t, "t", "two")
	s.back(t, 3, "t")
	s.expectValues(t, "t", "one", "two")
}

func TestKilledReplicaThatShrankDoesNotLead(t *testing.T) {
	t.Parallel()
	for name, shrink := range map[string]func(t *testing.T, n *testnode.Node, backup map[string][]byte){
		"segment cut": func(t *testing.T, n *testnode.Node, backup map[string][]byte) {
			path := firstSegment(n, "t", 0)
			noError(t, os.Truncate(path, int64(len(backup[path]))))
			for _, journal := range filesOf(t, n, ".weir-journal-*") { // which would restore the record
				noError(t, os.Remove(journal))
			}
		},
		"backup copied over it": func(t *testing.T, _ *testnode.Node, backup map[string][]byte) {
			for path, content := range backup {
				noError(t, os.WriteFile(path, content, 0o644))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startBrokers(t, testnode.Ours, testnode.Ours)
			s.place(t, "t", [][]int32{{2, 3}})
			s.must(t, "t", "one")
			n, backup := s.Node(2), map[string][]byte{}
			for _, pattern := range []string{"t-0/*.log", ".weir-journal-*", ".weir-flushed", "*-checkpoint"} {
				for _, path := range filesOf(t, n, pattern) {
					backup[path] = readWhole(t, path)
				}
			}
			s.must(t, "t", "two")
			s.Node(3).Stop(t)
			n.Kill(t)
			shrink(t, n, backup)
			startTogether(t, n, s.Node(3))
			s.full(t, "t")
			s.expectValues(t, "t", "one", "two")
			if strings.Contains(s.Node(1).LogText(t), "unclean leader election") {
				t.Error("the controller warns, although it has compared every replica")
			}
		})
	}
}

func TestReplicaWithoutAMiddleSegmentDoesNotWinATie(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours)
	s.place(t, "t", [][]int32{{2, 3}}, "segment.bytes=1048576")
	const segments = 3
	for range segments {
		s.must(t, "t", strings.Repeat("x", 600_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	s.Node(3).Stop(t)
	n := s.Node(2)
	n.Restart(t) // flushes the segments
	s.until(t, testnode.Patience, "t", "broker 2 leads", func(p kadm.PartitionDetail) bool { return p.Leader == 2 })
	n.Kill(t)
	for _, path := range filesOf(t, n, fmt.Sprintf("t-0/%020d.*", 1)) {
		noError(t, os.Remove(path))
	}
	n.Start(t)
	n.Kill(t) // the loss is remembered
	startTogether(t, n, s.Node(3))
	says(t, s.Node(1), 0, "unclean recovery", "t-0")
	if strings.Contains(s.Node(1).LogText(t), "elects broker 2") {
		t.Fatal("the damaged replica was elected")
	}
	// The damaged replica might hold a tail that no other has, so the decision is the operator's.
	n.Stop(t)
	noError(t, os.RemoveAll(filepath.Join(n.LogDirs[0], "t-0")))
	s.back(t, 2, "t")
	if got := len(s.read(t, "t")); got != segments {
		t.Errorf("%d of %d records are served", got, segments)
	}
}

func filesOf(t *testing.T, n *testnode.Node, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.LogDirs[0], pattern))
	noError(t, err)
	return paths
}
