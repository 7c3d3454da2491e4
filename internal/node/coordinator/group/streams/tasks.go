package streams

import (
	"cmp"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// role is the kind of a task's copy. Warm-up tasks are never assigned, but the records and the protocol have them.
type role uint8

const (
	active role = iota
	standby
	warmup
)

// task is a copy of a task.
type task struct {
	subtopology string
	partition   int32
	role        role
	granted     int32 // the epoch at which a member got an active task; not part of its identity
}

func compareTasks(a, b task) int {
	return cmp.Or(cmp.Compare(a.role, b.role), cmp.Compare(a.subtopology, b.subtopology), cmp.Compare(a.partition, b.partition))
}

// tasks is an immutable set in the order of compareTasks.
type tasks []task

// newTasks sorts list in place.
func newTasks(list []task) tasks {
	slices.SortFunc(list, compareTasks)
	return slices.CompactFunc(list, func(a, b task) bool { return compareTasks(a, b) == 0 })
}

func (s tasks) find(t task) (task, bool) {
	if i, ok := slices.BinarySearchFunc(s, t, compareTasks); ok {
		return s[i], true
	}
	return task{}, false
}

func (s tasks) has(t task) bool {
	_, ok := s.find(t)
	return ok
}

// split returns the tasks that are in other, and the rest.
func (s tasks) split(other tasks) (in, out tasks) {
	for _, t := range s {
		if other.has(t) {
			in = append(in, t)
		} else {
			out = append(out, t)
		}
	}
	return in, out
}

// bySubtopology yields the tasks of a role, one subtopology at a time.
func (s tasks) bySubtopology(r role) iter.Seq2[string, tasks] {
	return func(yield func(string, tasks) bool) {
		for start, end := 0, 0; start < len(s); start = end {
			for end < len(s) && s[end].role == s[start].role && s[end].subtopology == s[start].subtopology {
				end++
			}
			if s[start].role == r && !yield(s[start].subtopology, s[start:end]) {
				return
			}
		}
	}
}

func (s tasks) partitions() []int32 {
	out := make([]int32, len(s))
	for i, t := range s {
		out[i] = t.partition
	}
	return out
}

// rows returns the tasks of a role for a response, in which nil would mean "unchanged".
func (s tasks) rows(r role) []kmsg.TaskIDs {
	out := []kmsg.TaskIDs{}
	for id, run := range s.bySubtopology(r) {
		out = append(out, kmsg.TaskIDs{SubtopologyID: id, Partitions: run.partitions()})
	}
	return out
}

// report is the tasks that a heartbeat lists as owned, by role. Nil lists mean that it does not say.
type report [3][]kmsg.TaskIDs

func reportOf(q *kmsg.StreamsGroupHeartbeatRequest) report {
	return report{active: q.ActiveTasks, standby: q.StandbyTasks, warmup: q.WarmupTasks}
}

// mayOwn reports whether the sender may own a task that matches.
func (r report) mayOwn(matches func(task) bool) bool {
	for as, rows := range r {
		for _, row := range rows {
			for _, p := range row.Partitions {
				if matches(task{subtopology: row.SubtopologyID, partition: p, role: role(as)}) {
					return true
				}
			}
		}
	}
	return r[active] == nil
}

// within reports whether the sender is known to own nothing but s.
func (r report) within(s tasks) bool { return !r.mayOwn(func(t task) bool { return !s.has(t) }) }

// contradicts reports whether the sender lists its tasks, and they are not s.
func (r report) contradicts(s tasks) bool {
	listed := 0
	for _, rows := range r {
		for _, row := range rows {
			listed += len(row.Partitions)
		}
	}
	return r[active] != nil && (listed != len(s) || !r.within(s))
}
