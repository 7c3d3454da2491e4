package groups

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/limit"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/share"
	"weir/internal/metadata/image"
)

// Every broker remembers the latest growths of topics, in case it takes over from a coordinator that has missed them.
const (
	maxGrowths   = 1024
	maxGrowthAge = time.Hour
)

// findGrowths returns the existing topics to which a delta adds partitions.
func findGrowths(img *image.Image, d *image.Delta) []group.Growth {
	var found []group.Growth
	for _, id := range d.ChangedTopics() {
		old, existed := d.Base().TopicByID(id)
		now, exists := img.TopicByID(id)
		if !existed || !exists {
			continue
		}
		from, to := int32(old.NumPartitions()), int32(now.NumPartitions())
		if 0 < from && from < to {
			found = append(found, group.Growth{Topic: id, From: from, To: to, AfterMs: d.Base().TimestampMs})
		}
	}
	return found
}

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

func (g *Groups) reviewStart(m *member, v groupView) (groupResult, error) {
	m.newest = v.State
	admit := func(id string, bytes int64) error {
		return m.ledger.Admit(limit.Client{ID: "group coordinator"}, id, bytes, v.Now)
	}
	room := group.Room{Admit: admit, IsScarce: g.o.Pool.IsAbove(scarcePercent)}
	return g.decide(m, v, func(s group.Step) group.Result {
		r := m.core.ReviewStart(s, room)
		if id := r.StartShareGroup; id != "" {
			clock.Go(g.o.Clock, func() { g.startShareGroup(id) })
		}
		return r
	})
}

// startShareGroup gives a stopped share group state in added partitions. After a failure, the next review repeats it.
func (g *Groups) startShareGroup(id string) {
	g.stepShare(id, group.ShareExisting, nil, (*share.Step).InitializeAdded, func(c *committedChange, _ *share.Error) {
		g.initialize(id, c)
	})
}

// fillStarts completes fetched offsets with the starts of new partitions that are not stored.
func (g *Groups) fillStarts(ctx context.Context, res *kmsg.OffsetFetchResponseGroup) *kerr.Error {
	type row = kmsg.OffsetFetchResponseGroupTopicPartition
	incomplete := slices.ContainsFunc(res.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p row) bool { return p.Offset < 0 })
	})
	topics := g.topics()
	if !incomplete || len(topics.grown) == 0 && !topics.hasDeleted {
		return nil
	}
	rows, err := read(ctx, g, g.Partition(res.Group), func(c *group.Core, s group.Step) []*row {
		return c.FindStarts(s, res)
	})
	for _, p := range rows {
		p.Offset = 0
	}
	return err
}
