package groups

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/limit"
	"weir/internal/coordinator/group"
	"weir/internal/metadata/image"
)

// Every broker remembers the latest growths of topics, in case it takes over from a coordinator that has missed them.
const (
	maxGrowths   = 1024
	maxGrowthAge = time.Hour
)

type pastGrowth struct {
	group.Growth
	afterMs int64 // the time of the last image without it
}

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
			found = append(found, group.Growth{Topic: id, From: from, To: to})
		}
	}
	return found
}

// recentGrowths returns the growths that a new coordinator checks.
func (v *topicView) recentGrowths() []group.Growth {
	var recent []group.Growth
	for _, past := range v.grown {
		if v.image.TimestampMs-past.afterMs <= maxGrowthAge.Milliseconds() {
			recent = append(recent, past.Growth)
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
	return g.decide(m, v, func(s group.Step) group.Result { return m.core.ReviewStart(s, admit) })
}

// fillStarts completes fetched offsets with the starts of added partitions that are not stored.
func (g *Groups) fillStarts(ctx context.Context, res *kmsg.OffsetFetchResponseGroup) *kerr.Error {
	type row = kmsg.OffsetFetchResponseGroupTopicPartition
	incomplete := slices.ContainsFunc(res.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p row) bool { return p.Offset < 0 })
	})
	if !incomplete || len(g.topics().grown) == 0 {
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
