package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
)

// ErrLocked means that another process writes to the backup.
var ErrLocked = errors.New("another weir backup writes to this URL")

var (
	// ErrLeaseRefused means that a bucket does not even store the lease, and may be full.
	ErrLeaseRefused = errors.New("the store refuses the lease")
	// ErrMayBeLocked means that the lease cannot be read, or that its holder cannot be asked.
	ErrMayBeLocked = errors.New("another weir backup may write to this URL; if none does, delete " + lockKey)
)

const (
	lockKey    = "writer.lock"
	checkEvery = 10 * time.Second
	// challenge takes the place of the renewal's number, to ask whether the holder still runs.
	challenge = -1
	// onRequest follows that number. Without it, a holder on release 0.9 would not recognize a challenge.
	onRequest = " on request\n"
	// LeaseTerm is how long a holder has to respond before another writer takes its lease. No clocks are compared.
	LeaseTerm = 3 * checkEvery
)

// locker is a store with locks that end with their process.
type locker interface {
	Lock(ctx context.Context, key string) (io.Closer, error)
}

// WithLock calls work as the backup's only writer. The holder is one line that names this process and no other.
//
// A bucket has no locks, so there the writer holds a lease, and work's context ends if another takes that over.
// onWait is called before waiting to see whether the holder still runs. Two writers can overlap briefly, which is
// safe if neither can replace the other's objects. In other stores a fence prevents the overlap.
func (r *Repository) WithLock(ctx context.Context, holder string, onWait func(other string),
	work func(context.Context) error,
) error {
	locks, ok := r.o.Store.(locker)
	if !ok {
		return r.withLease(ctx, holder, onWait, work)
	}
	lock, err := locks.Lock(ctx, r.o.Prefix+lockKey)
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%s: %w", r, ErrLocked)
	}
	if err != nil {
		return err
	}
	err = work(ctx)
	return errors.Join(err, lock.Close())
}

func (r *Repository) withLease(ctx context.Context, holder string, onWait func(string),
	work func(context.Context) error,
) error {
	if err := r.awaitLease(ctx, onWait); err != nil {
		return err
	}
	if err := r.writeLease(ctx, holder, 0); err != nil {
		return err
	}
	defer r.fence.Store(nil)
	if err := r.fenceIfNeeded(ctx, holder); err != nil {
		return err
	}
	held, cancel := context.WithCancelCause(ctx)
	stopped := make(chan struct{})
	clock.Go(r.o.Clock, func() {
		defer close(stopped)
		cancel(r.renewLease(held, holder))
	})
	err := work(held)
	cancel(nil)
	clock.Wait(context.WithoutCancel(ctx), r.o.Clock, stopped)
	if lost := context.Cause(held); errors.Is(lost, ErrLocked) {
		return lost
	}
	r.releaseLease(ctx, holder)
	return err
}

// lease is the content of the lock's object. Its holder is empty if it is free.
type lease struct{ holder, renewal string }

func (l lease) isChallenged() bool { return l.renewal == fmt.Sprint(challenge, onRequest) }

func (r *Repository) readLease(ctx context.Context) (lease, error) {
	text, err := r.get(ctx, lockKey, 1<<10, nil)
	if damage := AsDamage(err); damage != nil {
		if damage.Missing {
			return lease{}, nil
		}
		return lease{}, errors.Join(err, ErrMayBeLocked)
	}
	holder, renewal, _ := strings.Cut(string(text), "\n")
	return lease{holder: holder, renewal: renewal}, err
}

func formatLease(holder string, renewal int) string {
	return fmt.Sprintf("%s\n%d%s", holder, renewal, onRequest)
}

func (r *Repository) writeLease(ctx context.Context, holder string, renewal int) error {
	text := formatLease(holder, renewal)
	err := r.retry(ctx, func() error {
		_, err := r.o.Store.Put(ctx, r.o.Prefix+lockKey, strings.NewReader(text))
		return err
	})
	if isAny(err, store.ErrFull, store.ErrDenied) { // some stores deny access when they are full
		return store.WithCause(err, ErrLeaseRefused)
	}
	return err
}

// replaceLease gives up soon, because a late write could replace the lease of a successor.
func (r *Repository) replaceLease(ctx context.Context, holder string, renewal int) error {
	ctx, cancel := clock.WithTimeout(ctx, r.o.Clock, checkEvery)
	defer cancel()
	return r.writeLease(ctx, holder, renewal)
}

func (r *Repository) refuse(other lease) error {
	return fmt.Errorf("%s: %w: %.200q", r, ErrLocked, other.holder)
}

// checkNoWriter fails if a writer holds the lease, or has added a point after the given one.
func (r *Repository) checkNoWriter(ctx context.Context, newest int64) error {
	current, err := r.readLease(ctx)
	if err != nil {
		return err
	}
	if current.holder != "" {
		return r.refuse(current)
	}
	numbers, err := r.listNumbers(ctx)
	if err == nil && len(numbers) > 0 && numbers[len(numbers)-1] > newest {
		return fmt.Errorf("%s: %w", r, ErrLocked)
	}
	return err
}

// awaitLease returns nil once the lease is free or has expired.
func (r *Repository) awaitLease(ctx context.Context, onWait func(string)) error {
	first, err := r.readLease(ctx)
	if err != nil || first.holder == "" {
		return err
	}
	if err := r.replaceLease(ctx, first.holder, challenge); err != nil {
		return errors.Join(err, ErrMayBeLocked)
	}
	onWait(first.holder)
	for range LeaseTerm / time.Second {
		clock.Sleep(ctx, r.o.Clock, time.Second)
		current, err := r.readLease(ctx)
		if err != nil || current.holder == "" {
			return err
		}
		if current.holder != first.holder || !current.isChallenged() {
			return r.refuse(current)
		}
	}
	return nil
}

// renewLease returns when ctx ends or the lease is lost.
func (r *Repository) renewLease(ctx context.Context, holder string) error {
	for renewal := 1; ; renewal++ {
		clock.Sleep(ctx, r.o.Clock, checkEvery)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := r.checkLease(ctx, holder, renewal); err != nil {
			return err
		}
	}
}

// checkLease fails only if the lease is lost. It writes only when it must, because a bucket may keep every version of
// an object.
func (r *Repository) checkLease(ctx context.Context, holder string, renewal int) error {
	readAt := r.o.Clock.Now()
	current, err := r.readLease(ctx)
	if err != nil {
		return nil // an outage of the store must not end the writer, whose runs report it
	}
	if current.holder != holder && current.holder != "" {
		return r.refuse(current)
	}
	if current.holder != holder || current.isChallenged() {
		_ = r.replaceLease(ctx, holder, renewal)
		return nil
	}
	if f := r.fence.Load(); f != nil {
		f.extend(readAt)
	}
	return nil
}

// releaseLease only saves the next writer its wait, so a failure is no error.
func (r *Repository) releaseLease(ctx context.Context, holder string) {
	ctx, cancel := clock.WithTimeout(context.WithoutCancel(ctx), r.o.Clock, 5*time.Second)
	defer cancel()
	current, err := r.readLease(ctx)
	if err != nil || current.holder != holder {
		return
	}
	if err := r.writeLease(ctx, "", 0); errors.Is(err, ErrLeaseRefused) {
		_ = r.delete(ctx, lockKey)
	}
}
