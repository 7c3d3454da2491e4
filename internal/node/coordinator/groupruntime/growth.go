package groupruntime

import (
	"time"

	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
)

// Every broker remembers the latest growths of topics, in case it takes over from a coordinator that has missed them.
const (
	maxGrowths   = 1024
	maxGrowthAge = time.Hour
)

// findGrowths returns the topics to which a delta adds partitions, including those that it creates.
func findGrowths(img *image.Image, d *image.Delta) []group.Growth {
	var found []group.Growth
	for _, id := range d.ChangedTopics() {
		added := group.Growth{Topic: id, AfterMs: d.Base().TimestampMs}
		if old, existed := d.Base().TopicByID(id); existed {
			added.From = int32(old.NumPartitions())
		}
		if now, exists := img.TopicByID(id); exists {
			added.To = int32(now.NumPartitions())
		}
		if added.From < added.To {
			found = append(found, added)
		}
	}
	return found
}

// isCreation is true for the growths that are of no use to a coordinator that has missed them. Nothing that a group
// has stored shows that it had subscribed before.
func isCreation(added group.Growth) bool { return added.From == 0 }

// recentGrowths returns the growths that a new coordinator checks.
func (v *topicView) recentGrowths() []group.Growth {
	var recent []group.Growth
	for _, past := range v.grown {
		if v.image.TimestampMs-past.AfterMs <= maxGrowthAge.Milliseconds() {
			recent = append(recent, past)
		}
	}
	return recent
}

// applyGrowths passes a delta's growths to all partitions. It must precede the steps that see the new image, which may
// assign the added partitions.
func (g *Groups) applyGrowths(img *image.Image, d *image.Delta) {
	growths := findGrowths(img, d)
	if len(growths) == 0 {
		return
	}
	base := d.Base()
	addStarts := func(m *member, v groupView, witnessed bool) (groupResult, error) {
		s := g.step(v)
		s.Image = img
		m.core.AddStarts(s, growths, witnessed)
		return groupResult{}, nil
	}
	g.rt.SubmitAll("start added partitions", func(m *member, v groupView) (groupResult, error) {
		// A delta that also holds this coordinator's election may reach far into the past.
		return addStarts(m, v, showsEpoch(base, m.partition, v.Epoch))
	}, func(m *member, v groupView) (groupResult, error) {
		return addStarts(m, v, false)
	})
}

func showsEpoch(img *image.Image, partition, epoch int32) bool {
	t, ok := img.Topic(OffsetsTopic)
	if !ok {
		return false
	}
	p, ok := t.Partition(partition)
	return ok && p.LeaderEpoch == epoch
}
