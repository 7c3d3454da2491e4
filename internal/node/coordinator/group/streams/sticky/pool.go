package sticky

import (
	"cmp"
	"slices"

	"weir/internal/common/base/sorted"
)

// worker is a member and its number of tasks.
type worker struct {
	index    int // in the caller's list
	rank     int // breaks ties
	load     int
	expected int // its previous active tasks, and those that others give up for it
	process  *process
}

type process struct{ workers sorted.Map[*worker, struct{}] }

func (p *process) lightest() *worker {
	w, _, _ := sorted.First(p.workers)
	return w
}

// pool orders the members by load, within each process and across processes.
type pool struct {
	workers []*worker                     // by rank
	heads   sorted.Map[*worker, struct{}] // the lightest member of each process
	draft   sorted.Draft
}

var byLoad = sorted.New[*worker, struct{}](func(a, b *worker) int { return cmp.Or(a.load-b.load, a.rank-b.rank) })

// newPool ranks the first member of every process before any second one, so that ties spread tasks over processes.
func newPool(members []Member) *pool {
	p := &pool{heads: byLoad}
	processes, threads := map[string]*process{}, map[string]int{}
	for i, m := range members {
		if processes[m.Process] == nil {
			processes[m.Process] = &process{workers: byLoad}
		}
		p.workers = append(p.workers, &worker{index: i, rank: threads[m.Process]*len(members) + i, process: processes[m.Process]})
		threads[m.Process]++
	}
	slices.SortFunc(p.workers, func(a, b *worker) int { return a.rank - b.rank })
	for _, w := range p.workers {
		sorted.Put(&p.draft, &w.process.workers, w, struct{}{})
		sorted.Put(&p.draft, &p.heads, w.process.lightest(), struct{}{})
	}
	return p
}

func (p *pool) addLoad(w *worker, n int) {
	sorted.Remove(&p.draft, &p.heads, w.process.lightest())
	sorted.Remove(&p.draft, &w.process.workers, w)
	w.load += n
	sorted.Put(&p.draft, &w.process.workers, w, struct{}{})
	sorted.Put(&p.draft, &p.heads, w.process.lightest(), struct{}{})
}

// lightest returns the member with the fewest tasks in the eligible processes, or nil.
func (p *pool) lightest(eligible func(*process) bool) *worker {
	for w := range sorted.All(p.heads) {
		if eligible(w.process) {
			return w
		}
	}
	return nil
}
