package groupruntime

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/metadata/image"
)

func (g *Groups) reviewStarts(m *member, v groupView) (groupResult, error) {
	m.newest = v.State
	admit := func(id string, bytes int64) error {
		return m.ledger.Admit(limit.Client{ID: "group coordinator"}, id, bytes, v.Now)
	}
	room := group.Room{Admit: admit, IsScarce: g.o.Pool.IsAbove(scarcePercent)}
	return g.decide(m, v, func(s group.Step) group.Result {
		r := m.core.ReviewStarts(s, room)
		if id := r.StartShareGroup; id != "" {
			clock.Go(g.o.Clock, func() { g.startShareGroup(id) })
		}
		if r.Survey != nil {
			g.survey(m.partition, r.Survey)
		}
		return r
	})
}

// survey carries a survey out. Its results can be refused only if the partition is lost, and the starts with it.
func (g *Groups) survey(partition int32, sv *group.Survey) {
	g.surveyor.ask(sv.Partitions, func(results map[image.PartitionID]int64) {
		g.rt.Submit(partition, "note empty partitions", func(m *member, v groupView) (groupResult, error) {
			m.core.FinishSurvey(g.step(v), sv, results)
			return groupResult{}, nil
		}, func(any, error) {})
	})
}

// startShareGroup gives a stopped share group state in added partitions. After a failure, the next review repeats it.
func (g *Groups) startShareGroup(id string) {
	g.stepShare(id, group.ShareExisting, nil, (*share.Step).InitializeAdded, func(c *committedChange, _ *share.Error) {
		g.initialize(id, c)
	})
}

// fillStarts completes fetched offsets with the starts that are not stored.
func (g *Groups) fillStarts(ctx context.Context, res *kmsg.OffsetFetchResponseGroup) *kerr.Error {
	type row = kmsg.OffsetFetchResponseGroupTopicPartition
	incomplete := slices.ContainsFunc(res.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p row) bool { return p.Offset < 0 })
	})
	if !incomplete {
		return nil
	}
	starts, err := read(ctx, g, g.Partition(res.Group), func(c *group.Core, s group.Step) []group.FoundStart {
		return c.FindStarts(s, res)
	})
	for _, st := range starts {
		st.Row.Offset = st.Offset
	}
	return err
}
