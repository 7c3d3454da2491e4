package manager

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/base/notice"
	"weir/internal/metadata/image"
	"weir/internal/tier"
)

// orphanGraces is how long segments without a topic must have been left alone, in units of Grace.
const orphanGraces = 10

// reportOrphans logs segments whose topic was deleted without this broker seeing it. It does not delete them, because a
// topic can also be missing after the cluster's metadata was restored from an older copy.
func (m *Manager) reportOrphans(now time.Time) {
	m.mu.Lock()
	img, feeds := m.mu.image, sortedValues(m.mu.feeds)
	m.mu.Unlock()
	before := now.Add(-orphanGraces * m.o.Grace).UnixMilli()
	for _, f := range feeds {
		for _, p := range f.partitions() {
			if _, exists := img.TopicByID(p.TopicID); exists {
				continue
			}
			view := f.view(image.PartitionID{Topic: p.TopicID, Partition: p.Index})
			if view != nil && len(view.Segments()) > 0 && !slices.ContainsFunc(view.Segments(), func(s *tier.Segment) bool { return s.EventTime > before }) {
				notice.Report(m.o.Logger, notice.RemoteOrphans, fmt.Sprintf("%s-%s", p.Topic, p.TopicID), "partition", p.Index, "segments", len(view.Segments()))
			}
		}
	}
}
