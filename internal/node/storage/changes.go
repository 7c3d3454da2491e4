package storage

import (
	"sync"
	"sync/atomic"
)

// Chore is periodic work on logs that needs to visit only those that have changed.
type Chore uint8

const (
	// Upkeep is Tick, SettlePrefix and the look for suspects.
	Upkeep Chore = iota
	// HighWatermarks is their checkpoint, with the leader epochs below them.
	HighWatermarks
	// RecoveryPoints is their checkpoint.
	RecoveryPoints
	// Stalls is the look at CleanupStall.
	Stalls
	numChores
)

// Changes queues the logs that have changed since a chore last took them. Its lock comes after all others.
type Changes struct {
	chore Chore
	mu    sync.Mutex
	logs  []*Log
}

// watchers links a log to the queue of each chore.
type watchers [numChores]struct {
	changes atomic.Pointer[Changes]
	queued  atomic.Bool // written under the lock of changes
}

// NewChanges returns an empty queue. A log belongs to at most one queue for each chore.
func NewChanges(chore Chore) *Changes { return &Changes{chore: chore} }

// Add queues a log now, and again after each later change.
func (c *Changes) Add(l *Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := &l.watchers[c.chore]
	if before, queued := w.changes.Swap(c), w.queued.Swap(true); before != c || !queued {
		c.logs = append(c.logs, l)
	}
}

// Take empties the queue. The caller reads the logs afterwards, so it either sees a concurrent change or gets the log again.
func (c *Changes) Take() []*Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	logs := c.logs
	c.logs = nil
	for _, l := range logs {
		l.watchers[c.chore].queued.Store(false)
	}
	return logs
}

// Has reports whether a log is queued.
func (c *Changes) Has(l *Log) bool {
	w := &l.watchers[c.chore]
	return w.changes.Load() == c && w.queued.Load()
}

// noteChange follows every change of what a chore reads. It takes no lock while the log is queued.
func (l *Log) noteChange() {
	for i := range l.watchers {
		w := &l.watchers[i]
		if c := w.changes.Load(); c != nil && !w.queued.Load() {
			c.Add(l)
		}
	}
}

// NeedsUpkeep reports whether Upkeep has work, now or later, even if the log does not change again.
func (l *Log) NeedsUpkeep() bool {
	return l.view.Load().gone == nil &&
		(l.flushDue(never) > l.RecoveryPoint() || l.deleter.dueMs.Load() != never || l.health.HasSuspects() ||
			l.AwaitsFlush() || l.prefix.mode() == unsettled || l.prefix.awaitsStore.Load())
}
