package partition

import (
	"container/heap"
	"sync/atomic"
)

// CommitGroup lets one goroutine wait for the commits of several appends. The zero value is ready.
type CommitGroup struct {
	Owner any // see FailWaitsOf

	// undecided is the number of commits without an outcome, less one after Seal: only then can it become negative.
	undecided atomic.Int32
	done      chan struct{} // nil until the first commit is added
}

// Seal returns a channel that is closed when all commits have an outcome, or nil if there are none.
// Call it once, after the last append.
func (g *CommitGroup) Seal() <-chan struct{} {
	if g.done != nil {
		g.countDown()
	}
	return g.done
}

func (g *CommitGroup) countDown() {
	if g.undecided.Add(-1) < 0 {
		close(g.done)
	}
}

// addWait returns nil if the records of a are committed already. The caller holds role, and leads in a's epoch.
func (r *Replica) addWait(g *CommitGroup, a Appended) *Commit {
	r.mu.Lock()
	defer r.mu.Unlock()
	isPassed := r.mu.leader.HighWatermark() > a.LastOffset
	if isPassed && r.mu.leader.Enough() {
		return nil
	}
	if g.done == nil {
		g.done = make(chan struct{})
	}
	g.undecided.Add(1)
	c := &Commit{until: a.LastOffset + 1, epoch: a.LeaderEpoch, group: g}
	if isPassed {
		c.decide(r.notEnoughLocked(true))
	} else {
		heap.Push(&r.mu.waits, c)
	}
	return c
}

// Commit is the wait of one append for the high watermark.
type Commit struct {
	until   int64 // the offset after its records
	epoch   int32 // the leader epoch of the append
	index   int
	group   *CommitGroup
	decided atomic.Bool
	err     error
}

func (c *Commit) decide(err error) {
	c.err = err
	c.decided.Store(true)
	c.group.countDown()
}

// Done is closed when the outcomes of all commits of its group are known.
func (c *Commit) Done() <-chan struct{} { return c.group.done }

// Decided reports whether the outcome is known.
func (c *Commit) Decided() bool { return c.decided.Load() }

// Err is the outcome, valid once it is decided: nil, *NotLeaderError,
// *NotEnoughReplicasError or the error of a failed sync.
func (c *Commit) Err() error { return c.err }

// WaitCommitted returns nil when the records of a are committed already, else
// what to wait for. The caller gives up with Forget.
func (r *Replica) WaitCommitted(a Appended) (*Commit, error) {
	r.role.RLock()
	defer r.role.RUnlock()
	if err := r.leadsIn(a.LeaderEpoch); err != nil {
		return nil, err
	}
	g := new(CommitGroup)
	defer g.Seal()
	c := r.addWait(g, a)
	if c != nil && c.Decided() {
		return nil, c.Err()
	}
	return c, nil
}

// Forget ends a wait early (the producer's timeout has passed).
func (r *Replica) Forget(c *Commit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.waits.remove(c)
	r.mu.former.remove(c)
}

// commitQueue is a heap by offset.
type commitQueue []*Commit

func (q commitQueue) Len() int           { return len(q) }
func (q commitQueue) Less(i, j int) bool { return q[i].until < q[j].until }
func (q commitQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

// Push is heap.Interface's.
func (q *commitQueue) Push(x any) {
	c := x.(*Commit)
	c.index = len(*q)
	*q = append(*q, c)
}

// Pop is heap.Interface's.
func (q *commitQueue) Pop() any {
	old := *q
	c := old[len(old)-1]
	old[len(old)-1] = nil
	*q = old[:len(old)-1]
	c.index = -1
	return c
}

func (q *commitQueue) pop() *Commit { return heap.Pop(q).(*Commit) }

func (q *commitQueue) remove(c *Commit) {
	if c.index >= 0 && c.index < len(*q) && (*q)[c.index] == c {
		heap.Remove(q, c.index)
	}
}

func (q *commitQueue) failAll(err error) {
	for _, c := range *q {
		c.decide(err)
	}
	*q = nil
}
