package cutover

import (
	"testing"

	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
)

func TestFailoverReportsADivergedPartitionWithoutACount(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.adjust = func(t *mirror.Topic, _ string, p *survey.Partition) {
			if p.Status.SourceEnd = 20; t.State == mirror.Mirroring { // a later leader does not know the stop
				p.Status.Stop.Cause = mirror.Diverged
			}
		}
		report, err := m.run(t.Context(), Options{Goal: Failover})
		if p := report.Topics[0].Partitions[0]; err != nil || p.Stop.Cause != mirror.Diverged || p.Missing() != -1 {
			t.Errorf("%v, %+v", err, p)
		}
	})
}

func TestFailoverOfAPausedMirrorHasNoCount(t *testing.T) {
	for paused, want := range map[string][2]int64{"nothing": {0, 0}, "topic": {-1, 0}, "link": {-1, -1}} {
		inBubble(t, paused, func(t *testing.T, m *model) {
			link := m.state.Link("dr").Next()
			link.Paused = paused == "link"
			m.state = m.state.With(link.Edits()...)
			if paused == "topic" {
				m.set(m.topic("a").Next(mirror.Paused))
			}
			report, err := m.run(t.Context(), Options{Goal: Failover})
			got := [2]int64{report.Topics[0].Partitions[0].Missing(), report.Topics[1].Partitions[0].Missing()}
			if err != nil || got != want {
				t.Errorf("missing %v, want %v: %v", got, want, err)
			}
		})
	}
}

func TestPromotionOfAPausedMirrorHasACount(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.set(m.topic("a").Next(mirror.Paused))
		report, err := m.run(t.Context(), Options{Goal: Promote})
		if p := report.Topics[0].Partitions[0]; err != nil || p.Missing() != 0 {
			t.Errorf("%v, %+v", err, p)
		}
	})
}
