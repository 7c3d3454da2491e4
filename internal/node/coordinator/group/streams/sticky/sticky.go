// Package sticky assigns the tasks of a streams group to its members. Tasks are numbered from 0, with those of one
// subtopology next to each other.
//
// Every assignment has these properties:
//
//   - Each task is active on one member, and the members' numbers of active tasks differ by at most one.
//   - No more active tasks move than that requires. One that moves prefers a process that has its state: first one that
//     had a copy, then the one that reports the highest offset.
//   - Each stateful task has the requested number of standbys, or one in every other process if there are too few.
//   - No process has two copies of a task.
//
// A standby moves only to a member that has at least two tasks fewer. The cost is O(n log m) for n copies and m members.
package sticky

import (
	"cmp"
	"slices"
)

// Name is the name under which Kafka's keys and tools know this assignor.
const Name = "sticky"

// Member is a stream thread and its tasks, in ascending order.
type Member struct {
	Process string
	Active  []int
	Standby []int
	State   []State // only read
}

// State says how far a member's disk has a task's changelog, whether or not the member runs the task.
type State struct {
	Task   int
	Offset int64
}

// maxSweeps keeps the cost of balancing standbys linear. Random groups settle in a few sweeps.
const maxSweeps = 16

// plan is an assignment under construction.
type plan struct {
	*pool
	tasks []task
	// Each member gets share active tasks, and spare members get one more.
	share int
	spare int
}

type task struct {
	active     *worker
	standbys   []*worker
	wasActive  *worker
	wasStandby []*worker
	stored     []store // by descending offset
}

type store struct {
	*worker
	offset int64
}

// Assign returns the members with their new tasks. stateful has an element for each task. The members' previous tasks
// must exist, but may overlap.
func Assign(previous []Member, stateful []bool, standbys int) []Member {
	if len(previous) == 0 {
		return nil
	}
	n := len(stateful)
	p := plan{pool: newPool(previous), tasks: make([]task, n), share: n / len(previous), spare: n % len(previous)}
	p.readState(previous, stateful)
	p.keepActive(previous)
	p.placeActive()
	if standbys = min(standbys, p.heads.Len()-1); standbys > 0 {
		p.placeStandbys(stateful, standbys)
		for sweep := 0; sweep < maxSweeps && p.balanceStandbys(); {
			sweep++
		}
	}
	out := make([]Member, len(previous))
	for i := range out {
		out[i].Process = previous[i].Process
	}
	for id, t := range p.tasks {
		out[t.active.index].Active = append(out[t.active.index].Active, id)
		for _, w := range t.standbys {
			out[w.index].Standby = append(out[w.index].Standby, id)
		}
	}
	return out
}

// readState notes who has the state of each task.
func (p *plan) readState(previous []Member, stateful []bool) {
	for _, w := range p.workers {
		w.expected = len(previous[w.index].Active)
		for _, id := range previous[w.index].Standby {
			p.tasks[id].wasStandby = append(p.tasks[id].wasStandby, w)
		}
		for _, s := range previous[w.index].State {
			if stateful[s.Task] {
				p.tasks[s.Task].stored = append(p.tasks[s.Task].stored, store{w, s.Offset})
			}
		}
	}
	for i := range p.tasks {
		slices.SortStableFunc(p.tasks[i].stored, func(a, b store) int { return cmp.Compare(b.offset, a.offset) })
	}
}

// keepActive lets each member keep as many of its active tasks as its share allows. It first gives up those that a member
// with too few tasks has on its disk, so a restarted instance gets its own tasks back.
func (p *plan) keepActive(previous []Member) {
	for _, w := range p.workers {
		had := slices.DeleteFunc(slices.Clone(previous[w.index].Active), func(id int) bool { return p.tasks[id].wasActive != nil })
		keep := min(len(had), p.share+min(p.spare, 1))
		var rest []int
		for i, id := range had {
			p.tasks[id].wasActive = w
			if len(rest)+len(had)-i == keep || !p.findTaker(&p.tasks[id]) {
				rest = append(rest, id)
			}
		}
		for i, id := range rest {
			// Evenly spaced, so that every subtopology gives some up. The first stays, as in Kafka.
			if i*keep%len(rest) < keep {
				p.activate(&p.tasks[id], w)
			}
		}
	}
}

// findTaker reports whether a member below its share has the task's state, and counts the task as that member's.
func (p *plan) findTaker(t *task) bool {
	for _, s := range t.stored {
		if s.expected < p.share {
			s.expected++
			return true
		}
	}
	return false
}

// keepers returns first, followed by the members that report the task's state.
func (t *task) keepers(first ...*worker) []*worker {
	first = slices.Clip(first)
	for _, s := range t.stored {
		first = append(first, s.worker)
	}
	return first
}

func (p *plan) hasRoom(w *worker) bool { return w.load < p.share+min(p.spare, 1) }

func (p *plan) activate(t *task, w *worker) {
	if w.load == p.share {
		p.spare--
	}
	t.active = w
	p.addLoad(w, 1)
}

// placeActive places the remaining active tasks: first those that can stay near their state, then the others.
func (p *plan) placeActive() {
	for i := range p.tasks {
		if t := &p.tasks[i]; t.active == nil {
			if w := p.nearState(t); w != nil {
				p.activate(t, w)
			}
		}
	}
	for i := range p.tasks {
		if t := &p.tasks[i]; t.active == nil {
			p.activate(t, p.lightest(func(*process) bool { return true }))
		}
	}
}

// nearState returns a member with room in a process that has the task's state, or nil.
func (p *plan) nearState(t *task) *worker {
	for _, w := range t.keepers(slices.Concat([]*worker{t.wasActive}, t.wasStandby)...) {
		switch {
		case w == nil:
		case p.hasRoom(w):
			return w
		case p.hasRoom(w.process.lightest()):
			return w.process.lightest()
		}
	}
	return nil
}

// absentFrom reports whether a process has no copy of the task.
func (t *task) absentFrom(in *process) bool {
	return t.active.process != in && !slices.ContainsFunc(t.standbys, func(w *worker) bool { return w.process == in })
}

// placeStandbys gives each stateful task n standbys: first on members that have its state, then on the lightest ones.
func (p *plan) placeStandbys(stateful []bool, n int) {
	add := func(t *task, w *worker) {
		t.standbys = append(t.standbys, w)
		p.addLoad(w, 1)
	}
	for i := range p.tasks {
		t := &p.tasks[i]
		for _, w := range t.keepers(append(t.wasStandby, t.wasActive)...) {
			if stateful[i] && w != nil && len(t.standbys) < n && t.absentFrom(w.process) {
				add(t, w)
			}
		}
	}
	for i := range p.tasks {
		for t := &p.tasks[i]; stateful[i] && len(t.standbys) < n; {
			add(t, p.lightest(t.absentFrom))
		}
	}
}

// balanceStandbys moves each standby for which there is a clearly lighter member, and reports whether any moved.
func (p *plan) balanceStandbys() (moved bool) {
	for i := range p.tasks {
		t := &p.tasks[i]
		slices.SortFunc(t.standbys, func(a, b *worker) int { return cmp.Or(b.load-a.load, a.rank-b.rank) })
		for j, from := range t.standbys {
			to := from.process.lightest() // has the state already
			if to.load+2 > from.load {
				to = p.lightest(t.absentFrom)
			}
			if to != nil && to.load+2 <= from.load {
				t.standbys[j], moved = to, true
				p.addLoad(from, -1)
				p.addLoad(to, 1)
			}
		}
	}
	return moved
}
