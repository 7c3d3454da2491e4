package groups

import "weir/internal/coordinator/group"

// watchProgress looks at the records of a step for groups that skip records. The state is that before the step.
func (g *Groups) watchProgress(state *group.State, records []group.Record) {
	for i := range records {
		o := records[i].Offset
		if o == nil || o.Value == nil {
			continue
		}
		if old := state.Offset(o.Key.Group, o.Key.TopicPartition); old != nil && old.TopicID == o.Value.TopicID {
			g.skips.addCommit(o.Key, old, o.Value)
		}
	}
}
