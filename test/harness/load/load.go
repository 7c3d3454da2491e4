package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// Load is the running writers of one topic. Its Config must not be changed.
type Load struct {
	Config

	t        testing.TB
	stopping context.Context
	stop     context.CancelFunc

	mu        sync.Mutex // also guards the checkers
	history   *history
	writing   int   // writers that have not returned
	failed    bool  // a violation was reported
	tolerated error // the last error of a writer that may fail
}

// Start starts the writers, which run until Stop or the end of the test. A violation fails the test as soon as it is seen.
func Start(t testing.TB, c Config) *Load {
	l := &Load{Config: c.withDefaults(), t: t}
	l.history, l.writing = newHistory(&l.Config), len(l.Writers)
	l.stopping, l.stop = context.WithCancel(t.Context())
	for i, w := range l.Writers {
		l.spawn(func() {
			(&producer{Writer: w, load: l, id: i}).run()
			l.withLock(func() { l.writing-- })
		})
	}
	return l
}

// spawn runs work that ends with the test's context.
func (l *Load) spawn(work func()) {
	var done sync.WaitGroup
	done.Go(work)
	l.t.Cleanup(done.Wait)
}

func (l *Load) withLock(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// failOn reports only the first error, because later ones mostly follow from it.
func (l *Load) failOn(err error) {
	if err == nil || l.t.Context().Err() != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.failed {
		l.t.Errorf("the load on %s, at %s: %v", l.Topic, time.Now().Format(time.TimeOnly), err)
	}
	l.failed = true
	l.stop()
}

// await polls a condition under the lock. It ends the test after the limit, or once the load has failed.
func (l *Load) await(t testing.TB, limit time.Duration, what string, ready func() error) {
	t.Helper()
	testnode.Until(t, limit, l.Topic+": "+what, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.failed {
			t.FailNow()
		}
		err := ready()
		if err != nil && l.tolerated != nil {
			return fmt.Errorf("%w; the last error was that of %w", err, l.tolerated)
		}
		return err
	})
}

// Sent returns how many records the rounds so far have.
func (l *Load) Sent() (sent Counts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, offsets := range l.history.offsets {
		sent = append(sent, int64(len(offsets)))
	}
	return sent
}

// Acked returns one past the last acknowledged numbers. A record in a transaction counts when that is committed.
func (l *Load) Acked() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.history.acked)
}

// NumAcked returns how many records are acknowledged.
func (l *Load) NumAcked() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(l.history.numAcked.Sum())
}

// AwaitProgress waits until every partition has acknowledged, to every writer, a record that was sent after the call.
func (l *Load) AwaitProgress(t testing.TB, limit time.Duration) {
	t.Helper()
	want := l.Sent()
	for i := range want {
		want[i]++
	}
	l.await(t, limit, "progress in every partition", func() error { return l.history.acked.Reaches(want) })
}

// AwaitAcks waits until every writer has so many more records acknowledged.
func (l *Load) AwaitAcks(t testing.TB, limit time.Duration, more int) {
	t.Helper()
	var before Counts
	l.withLock(func() { before = slices.Clone(l.history.numAcked) })
	l.await(t, limit, "acknowledgements", func() error {
		for i, n := range l.history.numAcked {
			if got := int(n - before[i]); got < more {
				return fmt.Errorf("writer %d has %d of %d", i, got, more)
			}
		}
		return nil
	})
}

// Stop lets the writers finish their rounds, and waits for the result of every record.
func (l *Load) Stop(t testing.TB) {
	t.Helper()
	l.stop()
	l.await(t, l.Patience, "the end of the writers", func() error {
		if l.writing > 0 {
			return errors.New("records are in flight")
		}
		return nil
	})
}
