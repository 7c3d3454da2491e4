package groupruntime

import (
	"cmp"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
)

// minCreated is how many creations of topics are remembered at least.
const minCreated = 1024

// topicView is an image with the history that lets groups skip work. It is immutable. A new image costs nothing per
// group: each compares the offsets here at its next heartbeat.
type topicView struct {
	image *image.Image
	// changedAt changes with topics, their replicas and the brokers' racks, but not with leaders or the ISR.
	changedAt int64
	createdAt int64 // the offset of the newest image in which a topic may have been created
	// created lists the topics that were created after the offset createdSince, oldest first.
	created      []createdTopic
	createdSince int64
	grown        []group.Growth // oldest first
}

type createdTopic struct {
	name   string
	offset int64
}

func newTopicView(img *image.Image) *topicView {
	return &topicView{image: img, changedAt: img.Offset, createdAt: img.Offset, createdSince: img.Offset}
}

// topics returns the cluster as groups see it.
func (g *Groups) topics() *topicView {
	if v := g.seen.Load(); v != nil {
		return v
	}
	return newTopicView(g.o.Image())
}

func (g *Groups) image() *image.Image { return g.topics().image }

// next returns the view of the following image. v may be nil.
func (v *topicView) next(img *image.Image, d *image.Delta) *topicView {
	if v == nil {
		return newTopicView(img)
	}
	n := *v
	n.image = img
	changed := len(d.DeletedTopics()) > 0 || slices.ContainsFunc(d.ChangedBrokers(), func(id int32) bool {
		return rackOf(d.Base(), id) != rackOf(img, id)
	})
	for _, id := range d.ChangedTopics() {
		_, existed := d.Base().TopicByID(id)
		if t, exists := img.TopicByID(id); exists && !existed {
			n.created, n.createdAt, changed = append(n.created, createdTopic{t.Name, img.Offset}), img.Offset, true
		}
		changed = changed || replicasChanged(img, d, id)
	}
	if changed {
		n.changedAt = max(img.Offset, v.changedAt+1)
	}
	n.grown = append(n.grown, slices.DeleteFunc(findGrowths(img, d), isCreation)...)
	n.grown = n.grown[max(len(n.grown)-maxGrowths, 0):]
	if keep := max(minCreated, img.NumTopics()); len(n.created) > 2*keep {
		drop := len(n.created) - keep
		n.createdSince, n.created = n.created[drop-1].offset, slices.Clone(n.created[drop:])
	}
	return &n
}

func rackOf(img *image.Image, broker int32) string {
	if b, ok := img.Broker(broker); ok && b.Rack != nil {
		return *b.Rack
	}
	return ""
}

func replicasChanged(img *image.Image, d *image.Delta, topic uuid.UUID) bool {
	return slices.ContainsFunc(d.ChangedPartitions(topic), func(p int32) bool {
		id := image.PartitionID{Topic: topic, Partition: p}
		old, now := d.Base().Partition(id), img.Partition(id)
		return old == nil || now == nil || !slices.Equal(old.Replicas, now.Replicas)
	})
}

// createdAfter returns the sorted names of the topics that were created after an offset, if these are known.
func (v *topicView) createdAfter(offset int64) (names []string, known bool) {
	if offset < v.createdSince {
		return nil, false
	}
	first, _ := slices.BinarySearchFunc(v.created, offset+1, func(t createdTopic, at int64) int { return cmp.Compare(t.offset, at) })
	for _, t := range v.created[first:] {
		names = append(names, t.name)
	}
	slices.Sort(names)
	return names, true
}
