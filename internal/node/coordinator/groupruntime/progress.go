package groupruntime

import (
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/consumer"
)

// watchProgress looks at the records of a step for groups that skip records, or that stop again and again without
// having moved. The state is that before the step.
func (g *Groups) watchProgress(state *group.State, records []group.Record) {
	var moved *group.OffsetRecord
	for i := range records {
		if id, ok := findEmptied(state, &records[i]); ok && hasOffsets(state, id) {
			notice.Remember(g.o.Logger, notice.GroupEmptied, id)
		}
		o := records[i].Offset
		if o == nil || o.Value == nil {
			continue
		}
		old := state.Offset(o.Key.Group, o.Key.TopicPartition)
		if old == nil || old.Offset == o.Value.Offset {
			continue
		}
		moved = o
		if old.TopicID == o.Value.TopicID || old.TopicID == (uuid.UUID{}) {
			g.skips.addCommit(o.Key, old, o.Value)
		}
	}
	if moved != nil {
		notice.Forget(g.o.Logger, notice.GroupEmptied, moved.Key.Group)
	}
}

// findEmptied returns the classic or consumer group whose last member a record removes.
func findEmptied(state *group.State, r *group.Record) (id string, ok bool) {
	switch {
	case r.Group != nil && r.Group.Value != nil && len(r.Group.Value.Members) == 0:
		old := state.Group(r.Group.ID)
		return r.Group.ID, old != nil && len(old.Members) > 0
	case r.Consumer != nil && r.Consumer.Kind == consumer.KindMember && r.Consumer.Value == nil:
		old := state.Consumer(r.Consumer.Group)
		return r.Consumer.Group, old != nil && old.Size() == 1
	}
	return "", false
}

func hasOffsets(state *group.State, id string) bool {
	for range state.Offsets(id) {
		return true
	}
	return false
}
