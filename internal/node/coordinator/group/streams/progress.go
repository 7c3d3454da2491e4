package streams

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/streams/topology"
)

// The changelog offsets that members report for the state on their disks. They are hints for the assignor, and are not stored.

const (
	// positionsPerTask bounds what a group remembers. All threads of a process may report the same task.
	positionsPerTask = 32
	positionBytes    = 32
)

// position is the sum of a task's changelog offsets.
type position struct {
	subtopology string // shared with the topology
	partition   int32
	offset      int64
}

// progress is a member's last report. Its lists are sorted and never changed.
type progress struct{ offsets, ends []position }

func (p progress) size() int { return len(p.offsets) + len(p.ends) }

// Progress is what the members of a group have reported, by member id.
type Progress map[string]progress

// Progress returns a copy that any goroutine may read. s may be nil.
func (s *Soft) Progress() Progress {
	if s == nil {
		return nil
	}
	return maps.Clone(s.progress)
}

// Bytes estimates the memory of the reported offsets. s may be nil.
func (s *Soft) Bytes() int64 {
	if s == nil {
		return 0
	}
	return int64(s.positions) * positionBytes
}

func (s *Soft) setProgress(member string, p progress) {
	s.positions += p.size() - s.progress[member].size()
	if p.size() == 0 {
		delete(s.progress, member)
		return
	}
	if s.progress == nil {
		s.progress = Progress{}
	}
	s.progress[member] = p
}

// noteProgress remembers the offsets in a heartbeat, as far as their tasks exist and the group has room. Nil means unchanged.
func (d *draft) noteProgress(q *request, layout *resolution) {
	if q.TaskOffsets == nil && q.TaskEndOffsets == nil {
		return
	}
	soft := d.s.Soft
	p := soft.progress[q.MemberID]
	room := positionsPerTask*layout.taskCount - soft.positions
	update := func(old []position, rows []kmsg.TaskOffset) []position {
		if rows == nil {
			return old
		}
		room += len(old)
		list := d.positions(rows, layout.Tasks)
		list = slices.Clone(list[:max(0, min(len(list), room))])
		room -= len(list)
		return list
	}
	p.offsets = update(p.offsets, q.TaskOffsets)
	p.ends = update(p.ends, q.TaskEndOffsets)
	soft.setProgress(q.MemberID, p)
}

// positions returns the rows of existing tasks. counts is nil if there are no tasks.
func (g *Group) positions(rows []kmsg.TaskOffset, counts []int32) (out []position) {
	for _, row := range rows {
		if i, ok := g.findTask(row.SubtopologyID, row.Partition, counts); ok {
			out = append(out, position{g.topology.Subtopologies[i].SubtopologyID, row.Partition, row.Offset})
		}
	}
	slices.SortFunc(out, func(a, b position) int {
		return cmp.Or(cmp.Compare(a.subtopology, b.subtopology), cmp.Compare(a.partition, b.partition))
	})
	return out
}

func describePositions(list []position) (rows []kmsg.TaskOffset) {
	for _, p := range list {
		rows = append(rows, kmsg.TaskOffset{SubtopologyID: p.subtopology, Partition: p.partition, Offset: p.offset})
	}
	return rows
}

// checkOffsets refuses a list that has a task twice, or more tasks than a topology can have.
func checkOffsets(rows []kmsg.TaskOffset) *Error {
	if len(rows) > topology.MaxTasks {
		return refuse(kerr.InvalidRequest, "Task offsets exceed the limit of %d tasks.", topology.MaxTasks)
	}
	seen := make(map[task]bool, len(rows))
	for _, row := range rows {
		t := task{subtopology: row.SubtopologyID, partition: row.Partition}
		if seen[t] {
			return refuse(kerr.InvalidRequest,
				"Task offsets contain a duplicate entry for subtopology %s and partition %d.", row.SubtopologyID, row.Partition)
		}
		seen[t] = true
	}
	return nil
}
