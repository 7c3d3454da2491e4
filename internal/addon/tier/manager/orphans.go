package manager

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/image"
)

// orphanGraces is how long segments without a topic must have been left alone, in units of Grace.
const orphanGraces = 10

// findOrphans looks for segments without a topic. It finishes their deletion if that is recorded as started. It only reports the
// others, because a topic can also be missing after the cluster's metadata was restored from an older copy.
func (m *Manager) findOrphans(ctx context.Context, now time.Time) {
	var due []*feed
	m.mu.Lock()
	img := m.mu.image
	if !now.Before(m.mu.nextOrphans) {
		due, m.mu.nextOrphans = sortedValues(m.mu.feeds), now.Add(m.o.Grace)
	}
	m.mu.Unlock()
	m.forgetDeleted(ctx, img, due)
	before := now.Add(-orphanGraces * m.o.Grace).UnixMilli()
	for _, f := range due {
		for _, p := range f.partitions() {
			if _, exists := img.TopicByID(p.TopicID); exists {
				continue
			}
			switch view := f.view(image.PartitionID{Topic: p.TopicID, Partition: p.Index}); {
			case view == nil || len(view.Segments()) == 0:
			case newestCopy(view) == nil && slices.ContainsFunc(view.Segments(), func(s *tier.Segment) bool { return s.State == tier.DeleteStarted }):
				m.adopt(f, p)
			case !slices.ContainsFunc(view.Segments(), func(s *tier.Segment) bool { return s.EventTime > before }):
				notice.Report(m.o.Logger, notice.RemoteOrphans, fmt.Sprintf("%s-%s", p.Topic, p.TopicID), "partition", p.Index, "segments", len(view.Segments()))
			}
		}
	}
}

// adopt lets the leader of a feed take over a deletion that stands still.
func (m *Manager) adopt(f *feed, name tier.Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	id := image.PartitionID{Topic: name.TopicID, Partition: name.Index}
	if m.leadsLocked(f.id) && m.mu.members[id] == nil && m.mu.image.Partition(id) == nil {
		p := m.addMemberLocked(name)
		p.removed, p.adopted, p.rank = true, true, 1
		m.assignJobLocked(id)
	}
}
