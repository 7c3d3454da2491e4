package cutover

import (
	"testing"

	"weir/internal/metadata/mirror"
	"weir/internal/mirror/survey"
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
