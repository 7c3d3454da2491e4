package streams

import (
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/streams/sticky"
)

// updateTargets computes the targets if they are behind the group epoch. It returns the name of a setting that delays that.
func (d *draft) updateTargets(layout *resolution) (delay string) {
	now := d.s.Now.UnixMilli()
	_, initial := d.s.Timers.Get(Timer{InitialDelay, d.ID, ""})
	switch age := now - d.assignedAtMs; {
	case initial:
		return "initial rebalance delay"
	case d.assignmentEpoch >= d.meta.Epoch:
		return ""
	case d.assignedAtMs != 0 && age >= 0 && age < d.s.Settings.AssignmentInterval.Milliseconds():
		return "assignment interval"
	}
	ids := sorted.Keys(d.members)
	for i, target := range d.assign(ids, layout.Tasks) {
		if old, stored := d.targets.Get(ids[i]); !stored || !slices.Equal(old, target) {
			d.write(KindTargetMember, ids[i], targetValue(target))
		}
	}
	d.write(KindTarget, "", &records.StreamsGroupTargetAssignmentMetadataValue{AssignmentEpoch: d.meta.Epoch, AssignmentTimestamp: now})
	return ""
}

// findTask returns the index of a task's subtopology, and whether the task exists. counts is nil if there are no tasks.
func (g *Group) findTask(subtopology string, partition int32, counts []int32) (int, bool) {
	i, ok := g.topology.Index(subtopology)
	return i, ok && counts != nil && partition >= 0 && partition < counts[i]
}

// assign returns the target of each member. counts has the number of tasks of each subtopology, and is nil if there are none.
func (d *draft) assign(ids []string, counts []int32) []tasks {
	var numbered []task
	var stateful []bool
	first := make([]int, len(counts))
	for i, n := range counts {
		first[i] = len(numbered)
		for p := range n {
			numbered = append(numbered, task{subtopology: d.topology.Subtopologies[i].SubtopologyID, partition: p})
			stateful = append(stateful, len(d.topology.Subtopologies[i].StateChangelogTopics) > 0)
		}
	}
	number := func(subtopology string, partition int32) (int, bool) {
		i, ok := d.findTask(subtopology, partition, counts)
		if !ok {
			return 0, false
		}
		return first[i] + int(partition), true
	}
	numbers := func(s tasks, r role) (out []int) {
		for _, t := range s {
			if n, ok := number(t.subtopology, t.partition); ok && t.role == r {
				out = append(out, n)
			}
		}
		slices.Sort(out)
		return out
	}
	previous := make([]sticky.Member, len(ids))
	for i, id := range ids {
		old := d.target(id)
		previous[i] = sticky.Member{Process: d.member(id).meta.ProcessID, Active: numbers(old, active), Standby: numbers(old, standby)}
		for _, p := range d.s.Soft.progress[id].offsets {
			if n, ok := number(p.subtopology, p.partition); ok && p.offset >= 0 {
				previous[i].State = append(previous[i].State, sticky.State{Task: n, Offset: p.offset})
			}
		}
	}
	targets := make([]tasks, len(ids))
	for i, m := range sticky.Assign(previous, stateful, d.s.Settings.Standbys) {
		var list []task
		for r, assigned := range [][]int{active: m.Active, standby: m.Standby} {
			for _, n := range assigned {
				list = append(list, task{subtopology: numbered[n].subtopology, partition: numbered[n].partition, role: role(r)})
			}
		}
		targets[i] = newTasks(list)
	}
	return targets
}
