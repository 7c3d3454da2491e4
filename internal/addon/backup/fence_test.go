package backup

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
)

var errIgnored = errors.New("the condition is ignored")

// laxBucket is one writer's connection to a bucket in which a slow Create replaces an object.
type laxBucket struct {
	store.Creator
	probeErr error
	upload   time.Duration
	isCut    atomic.Bool // reads fail
	creates  atomic.Int64
}

func (b *laxBucket) ProbeCondition(context.Context, string, []byte) error { return b.probeErr }

func (b *laxBucket) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	if b.isCut.Load() {
		return nil, store.ErrUnreachable
	}
	return b.Creator.Get(ctx, key, offset, length, buf)
}

func (b *laxBucket) Create(ctx context.Context, key string, data []byte) error {
	b.creates.Add(1)
	if _, err := b.Creator.Get(ctx, key, 0, 1, nil); err == nil {
		return store.ErrExists
	}
	clock.Sleep(ctx, clock.System{}, b.upload)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	_, err := b.Put(ctx, key, bytes.NewReader(data))
	return err
}

// connect returns another writer of the rig's backup.
func (r *rig) connect(upload time.Duration) (*Repository, *laxBucket) {
	b := &laxBucket{Creator: r.o.Store, probeErr: errIgnored, upload: upload}
	o := r.o
	o.Store = b
	return New(o), b
}

func (r *rig) expectObject(key, want string) {
	r.Helper()
	got, err := r.get(r.Context(), key, 100, nil)
	if string(got) != want {
		r.Errorf("%s holds %q, want %q: %v", key, got, want, err)
	}
}

func TestLateWriteReplacesNothing(t *testing.T) {
	runPatiently(t, "a successor writes the same key", func(r *rig) {
		first, link := r.connect(LeaseTerm + 2*settleTime)
		second, _ := r.connect(0)
		err := first.WithLock(r.Context(), "first", nil, func(ctx context.Context) error {
			link.isCut.Store(true)
			ended := make(chan error)
			go func() { ended <- first.create(ctx, "k", []byte("first")) }()
			r.ok(second.WithLock(r.Context(), "second", func(string) {}, func(ctx context.Context) error {
				return second.create(ctx, "k", []byte("second"))
			}))
			return <-ended
		})
		if !errors.Is(err, errUnconfirmed) || link.creates.Load() != 1 {
			r.Errorf("the first writer got %v after %d requests", err, link.creates.Load())
		}
		r.expectObject("k", "second")
	})
}

func TestFenceLetsTheHolderWrite(t *testing.T) {
	runPatiently(t, "a slow upload while others ask for the lease", func(r *rig) {
		holder, link := r.connect(10 * LeaseTerm)
		var reasons []error
		holder.o.OnNotAtomic = func(reason error) { reasons = append(reasons, reason) }
		r.ok(holder.WithLock(r.Context(), "holder", nil, func(ctx context.Context) error {
			ended := make(chan error)
			go func() { ended <- holder.create(ctx, "k", []byte("slow")) }()
			for range 3 {
				clock.Sleep(ctx, r.o.Clock, LeaseTerm+time.Second)
				other, _ := r.connect(0)
				if err := other.WithLock(ctx, "other", func(string) {}, nil); !errors.Is(err, ErrLocked) {
					r.Errorf("another writer got %v", err)
				}
			}
			return <-ended
		}))
		r.expectObject("k", "slow")
		if link.creates.Load() != 1 || len(reasons) != 1 || reasons[0] != errIgnored {
			r.Errorf("%d requests, and the warnings %v", link.creates.Load(), reasons)
		}
	})
	runPatiently(t, "after an outage", func(r *rig) {
		holder, link := r.connect(0)
		r.ok(holder.WithLock(r.Context(), "holder", nil, func(ctx context.Context) error {
			link.isCut.Store(true)
			clock.Sleep(ctx, r.o.Clock, time.Hour)
			link.isCut.Store(false)
			return holder.create(ctx, "k", []byte("later"))
		}))
		r.expectObject("k", "later")
	})
	runPatiently(t, "an atomic store needs no fence", func(r *rig) {
		holder, link := r.connect(2 * LeaseTerm)
		link.probeErr = nil
		holder.o.OnNotAtomic = func(reason error) { r.Errorf("warned of %v", reason) }
		r.ok(holder.WithLock(r.Context(), "holder", nil, func(ctx context.Context) error {
			link.isCut.Store(true)
			return holder.create(ctx, "k", nil)
		}))
	})
}

func TestChallengedLeaseDoesNotOpenTheFence(t *testing.T) {
	runPatiently(t, "the response cannot be stored", func(r *rig) {
		s := r.intercept()
		s.fail = func(method, _ string) error {
			if method == "put" && s.puts.Load() > 2 { // after the lease and its challenge
				return store.ErrFull
			}
			return nil
		}
		holder, _ := r.connect(LeaseTerm)
		err := holder.WithLock(r.Context(), "holder", nil, func(ctx context.Context) error {
			r.ok(r.writeLease(ctx, "holder", challenge))
			return holder.create(ctx, "k", nil)
		})
		if !errors.Is(err, errUnconfirmed) {
			r.Errorf("the write returned %v", err)
		}
	})
}

func TestOneOfTwoSimultaneousWritersStarts(t *testing.T) {
	runPatiently(t, "the other's lease arrives a second later", func(r *rig) {
		loser, _ := r.connect(0)
		time.AfterFunc(time.Second, func() {
			if _, err := r.o.Store.Put(r.Context(), lockKey, strings.NewReader(formatLease("other", 0))); err != nil {
				r.Error(err)
			}
		})
		err := loser.WithLock(r.Context(), "loser", nil, func(context.Context) error { return nil })
		if !errors.Is(err, ErrLocked) {
			r.Errorf("got %v", err)
		}
	})
}
