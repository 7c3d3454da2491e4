package partition

import (
	"container/heap"
	"sync/atomic"

	"weir/internal/common/base/invariant"
)

// CommitGroup lets one goroutine wait for the commits of several appends. The zero value is ready.
type CommitGroup struct {
	// Owner identifies the connection that waits, so that FailWaitsOf can end all its waits. It may be nil.
	Owner any

	// undecided is the number of commits without an outcome, and Seal subtracts one more. The call that makes it
	// negative closes done. So an early commit cannot close it while the request is still appending.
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

// addWait adds a wait for the records of an append to a group. It returns nil if they are committed already, and a
// Commit that has failed if the ISR has become too small since. The caller holds role, and the replica leads in the
// append's epoch.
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
	// A second outcome would count twice in the group, whose response would then leave before its other commits.
	invariant.Check(!c.decided.Load(), "a write is decided twice")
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

// WaitCommitted returns a Commit to wait for, or nil if the records of an append are committed already. It does not
// block. A caller that stops waiting must call Forget.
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

// Forget drops a Commit whose caller has stopped waiting, as after a timeout. Its records stay in the log.
func (r *Replica) Forget(c *Commit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.waits.remove(c)
	r.mu.former.remove(c)
}

// commitQueue is a heap of commits with the lowest offset first. They do not arrive in that order, because appends run
// concurrently and a retry waits for the offset of its original.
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
