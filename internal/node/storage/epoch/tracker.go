package epoch

import (
	"slices"
	"sync/atomic"
)

// Tracker holds the current History of a log, and knows whether the file has it. It is safe for concurrent use and takes no lock.
type Tracker struct {
	current atomic.Pointer[revision]
}

type revision struct {
	history History
	stored  atomic.Bool
}

// NewTracker returns a tracker whose history was read from the file.
func NewTracker(stored History) *Tracker {
	t, r := &Tracker{}, &revision{history: stored}
	r.stored.Store(true)
	t.current.Store(r)
	return t
}

// History returns the current history.
func (t *Tracker) History() History { return t.current.Load().history }

// Update replaces the history with what change makes of it. It calls change again if another update was faster.
func (t *Tracker) Update(change func(History) History) {
	for {
		old := t.current.Load()
		h := change(old.history)
		if slices.Equal(h, old.history) || t.current.CompareAndSwap(old, &revision{history: h}) {
			return
		}
	}
}

// Replace sets a history that must be written even if it equals the current one, because the file may be damaged or missing.
func (t *Tracker) Replace(h History) { t.current.Store(&revision{history: h}) }

// Write is a pending replacement of the file.
type Write struct {
	History History
	of      *revision
}

// PendingWrite returns what the file should hold once the log is durable up to offset end, or nil if it needs no write.
// The file must not be ahead of the records, but it may name a new leader's epoch that has none yet.
func (t *Tracker) PendingWrite(end int64) *Write {
	r := t.current.Load()
	if r.stored.Load() {
		return nil
	}
	return &Write{History: r.history.upTo(end), of: r}
}

// Done records that the write is durable. Another one stays pending if this one left epochs out or the history has changed since.
func (w *Write) Done() {
	if len(w.History) == len(w.of.history) {
		w.of.stored.Store(true)
	}
}
