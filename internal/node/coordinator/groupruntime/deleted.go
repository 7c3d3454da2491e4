package groupruntime

import (
	"fmt"

	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
)

// Apply is quorum.Subscriber's: offsets of deleted topics are forgotten, and groups see the new image.
func (g *Groups) Apply(img *image.Image, d *image.Delta) {
	var gone, goneAfterLoad []group.DeletedTopic
	for _, t := range d.DeletedTopics() {
		gone = append(gone, group.DeletedTopic{Name: t.Name, ID: t.ID})
		// If the name is in use again, a loading partition's previous coordinator may have taken commits for the new topic.
		_, reused := img.Topic(t.Name)
		goneAfterLoad = append(goneAfterLoad, group.DeletedTopic{Name: t.Name, ID: t.ID, OnlyByID: reused})
	}
	g.applyGrowths(img, d)
	g.seen.Store(g.seen.Load().next(img, d))
	g.reconciler.Apply(img, d)
	if len(gone) > 0 {
		g.rt.SubmitAll(deleteOffsetsWrite, g.deleteOffsetsOf(gone), g.deleteOffsetsOf(goneAfterLoad))
	}
	// The image may now show an election, or enough replicas for a write that was refused.
	if t, ok := img.Topic(OffsetsTopic); ok && len(d.ChangedPartitions(t.ID)) > 0 {
		g.rt.SubmitAll(deleteOffsetsWrite, g.deleteOrphans, g.deleteOrphans)
	}
}

const deleteOffsetsWrite = "delete the offsets of deleted topics"

func (g *Groups) deleteOffsetsOf(topics []group.DeletedTopic) coordinator.Write[*member, *group.State, group.Record] {
	return func(m *member, v groupView) (groupResult, error) {
		r, err := g.decide(m, v, func(s group.Step) group.Result { return m.core.TopicsDeleted(s, topics) })
		done := r.Done
		r.Done = func(failed error) {
			m.swept = m.swept && failed == nil
			done(failed)
		}
		return r, err
	}
}

// deleteOrphans catches up on topics that were deleted while the partition had no coordinator or too few replicas.
func (g *Groups) deleteOrphans(m *member, v groupView) (groupResult, error) {
	img, _ := g.imageSince(m.partition, v.Epoch)
	if m.swept || img == nil {
		return groupResult{}, nil
	}
	m.swept = true
	missing := v.State.MissingTopics(img)
	if len(missing) == 0 {
		return groupResult{}, nil
	}
	g.o.Logger.Info("group coordinator: deleting the offsets of topics that no longer exist",
		"partition", fmt.Sprintf("%s-%d", OffsetsTopic, m.partition), "topics", len(missing))
	return g.deleteOffsetsOf(missing)(m, v)
}

// imageSince returns the image if it includes this broker's election for a partition. It then includes every topic that
// an earlier coordinator stored offsets of, so a missing one has been deleted. behind says that it shows an earlier epoch.
func (g *Groups) imageSince(partition, epoch int32) (img *image.Image, behind bool) {
	img = g.image()
	t, ok := img.Topic(OffsetsTopic)
	if !ok {
		return nil, false
	}
	if p, ok := t.Partition(partition); !ok || p.LeaderEpoch < epoch {
		return nil, true
	}
	return img, false
}
