package backup

import (
	"context"
	"errors"
	"sync"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
)

const (
	// fenceTerm is how long writes go on after a read that found the lease unchallenged. A successor waits for
	// LeaseTerm after its challenge, and the difference lets the store finish what it has received.
	fenceTerm = LeaseTerm - 5*time.Second
	// settleTime lets another writer, which found the lease free at the same moment, finish writing it.
	settleTime = 2 * time.Second
)

var errUnconfirmed = errors.New("writes are paused until the store confirms this writer's lease")

// fence stops a writer before its lease can pass to another. A store whose Create is not atomic needs one, because a
// late write would replace the successor's object.
type fence struct {
	clock clock.Clock

	mu        sync.Mutex
	openUntil time.Time
}

// extend takes the time at which a read began that found the lease held and unchallenged.
func (f *fence) extend(readAt time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.openUntil = readAt.Add(fenceTerm)
}

func (f *fence) timeLeft() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.openUntil.Sub(f.clock.Now())
}

// run calls write if the fence is open, and cancels it when the fence closes.
func (f *fence) run(ctx context.Context, write func(context.Context) error) error {
	if f.timeLeft() <= 0 {
		return errUnconfirmed
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	clock.Go(f.clock, func() {
		for left := f.timeLeft(); left > 0 && ctx.Err() == nil; left = f.timeLeft() {
			clock.Sleep(ctx, f.clock, left)
		}
		cancel(errUnconfirmed)
	})
	return write(ctx)
}

// fenceIfNeeded sets up a fence unless the store proves that Create is atomic. The holder has just written the lease.
func (r *Repository) fenceIfNeeded(ctx context.Context, holder string) error {
	prober, ok := r.o.Store.(store.ConditionProber)
	if !ok {
		return nil
	}
	limited, cancel := clock.WithTimeout(ctx, r.o.Clock, checkEvery) // as in replaceLease
	reason := prober.ProbeCondition(limited, r.o.Prefix+lockKey, []byte(formatLease(holder, 0)))
	cancel()
	if reason == nil {
		return nil
	}
	r.fence.Store(&fence{clock: r.o.Clock})
	clock.Sleep(ctx, r.o.Clock, settleTime)
	if r.o.OnNotAtomic != nil && ctx.Err() == nil {
		r.o.OnNotAtomic(reason)
	}
	return r.checkLease(ctx, holder, 0)
}
