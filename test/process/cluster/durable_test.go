package cluster

import (
	"slices"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// startDurableTrio starts three nodes with default settings, and gives them a written topic, an empty one and offsets.
func startDurableTrio(t *testing.T) *cast {
	t.Helper()
	s := hire(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Unset:   []string{"min.insync.replicas", "offsets.topic.replication.factor"},
	})
	s.Start(t)
	s.topic(t, "first", 1, -1)
	s.topic(t, "empty", 3, -1)
	s.commitSome(t)
	for _, topic := range []string{"first", "empty", "__consumer_offsets"} {
		s.awaitCopies(t, topic, 3, 3)
	}
	return s
}

// listDoubts returns the log lines that speak of lost records.
func (s *cast) listDoubts(t *testing.T) (lines []string) {
	for line := range strings.Lines(s.allLogs(t)) {
		speaksOfLoss := strings.Contains(line, " lost") && strings.Contains(line, "records")
		if speaksOfLoss && !strings.Contains(line, "level=INFO") {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestPowerCutLosesNothingAndWarnsOfNothingByDefault(t *testing.T) {
	t.Parallel()
	for name, returning := range map[string]int{"two return": 2, "all return": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startDurableTrio(t)
			cutPower(t, s.Nodes...)
			startTogether(t, s.Nodes[:returning]...)
			for _, topic := range []string{"first", "empty", "__consumer_offsets"} {
				s.awaitCopies(t, topic, 3, returning)
			}
			s.must(t, "first", "new")
			if got := s.read(t, "first"); !slices.Equal(got, []string{"x", "new"}) {
				t.Errorf("the topic holds %q", got)
			}
			for _, n := range s.Nodes[:returning] {
				const elections = "kafka_controller_controllerstats_uncleanleaderelections_total"
				if count := s.metric(t, n.ID, elections); count > 0 {
					t.Errorf("node %d counts %v elections that may have lost records", n.ID, count)
				}
			}
			startTogether(t, s.Nodes[returning:]...)
			s.awaitCopies(t, "first", 3, 3)
			if doubts := s.listDoubts(t); doubts != nil {
				t.Errorf("the nodes warn: %q", doubts)
			}
			report := testnode.Weir(t, "", "doctor", "-b", s.Nodes[0].Addr)
			if !strings.Contains(report.Stdout, "broker") || strings.Contains(report.Stdout, "lost") {
				t.Errorf("the doctor says %+v", report)
			}
		})
	}
}

func TestTwoOfThreeRecoverThroughFurtherStops(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startDurableTrio(t)
	cutPower(t, s.Nodes...)
	survivors := s.Nodes[:2]
	for _, n := range survivors { // each finds no quorum, and the operator stops it
		since := mark(t, n)
		n.Launch(t)
		says(t, n, since, "loaded all logs")
		n.Stop(t)
	}
	startTogether(t, survivors...)
	cutPower(t, survivors...)
	startTogether(t, survivors...)
	for _, topic := range []string{"first", "empty", "__consumer_offsets"} {
		s.awaitCopies(t, topic, 3, 2)
	}
	s.must(t, "first", "new")
	if got := s.read(t, "first"); !slices.Equal(got, []string{"x", "new"}) {
		t.Errorf("the topic holds %q", got)
	}
	if doubts := s.listDoubts(t); doubts != nil {
		t.Errorf("the nodes warn: %q", doubts)
	}
}

func TestOnlyAnUnflushedTopicWaitsAfterAPowerCut(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startDurableTrio(t)
	s.topic(t, "fast", 1, -1, "weir.sync.enable=false")
	s.must(t, "fast", "x")
	s.awaitCopies(t, "fast", 3, 3)
	cutPower(t, s.Nodes...)
	startTogether(t, s.Nodes[:2]...)
	s.alter(t, "fast", "weir.sync.enable", "true") // too late for its records
	s.awaitCopies(t, "first", 3, 2)
	partitions, err := s.look(t.Context(), "fast")
	if err != nil || partitions[0].Leader != -1 {
		t.Fatalf("the unflushed topic does not wait: %+v, %v", partitions, err)
	}
	s.Nodes[2].Start(t)
	s.awaitCopies(t, "fast", 3, 3)
	doubts := s.listDoubts(t)
	if len(doubts) != 1 || !strings.Contains(doubts[0], "fast-0") {
		t.Errorf("want one warning, about the unflushed topic: %q", doubts)
	}
}
