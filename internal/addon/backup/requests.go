package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
)

const (
	// DefaultPatience is the Patience of the commands.
	DefaultPatience = 2 * time.Minute
	// minAttempts keeps one request that hangs from using up the patience.
	minAttempts = 5
	// maxWitnesses is how many other objects are tried to see whether the store works.
	maxWitnesses = 8
)

// ErrNotStored marks the errors of writes, after which deleting objects may help.
var ErrNotStored = errors.New("an object could not be stored")

var (
	errGaveUp     = errors.New("the request kept failing")
	errEndListing = errors.New("the rest of the listing is not needed")
)

func isAny(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// isFinal reports whether repeating a request would give the same error.
func isFinal(err error) bool {
	return AsDamage(err) != nil || isAny(err, errGaveUp, ErrLocked) ||
		isAny(err, store.ErrExists, store.ErrFull, fs.ErrPermission, syscall.ENOTDIR, syscall.EROFS)
}

// retry repeats a request to the store until it has failed for the repository's Patience.
func (r *Repository) retry(ctx context.Context, request func() error) error {
	err := request()
	if err == nil || r.o.Patience == 0 {
		return err
	}
	began := r.o.Clock.Now()
	var delay backoff.Delay[time.Duration]
	for attempts := 1; err != nil && !isFinal(err) && ctx.Err() == nil; attempts++ {
		// A refusal passes only if credentials were just being replaced.
		isHopeless := errors.Is(err, store.ErrDenied) || r.o.Clock.Now().Sub(began) >= r.o.Patience
		if attempts >= minAttempts && isHopeless {
			return store.WithCause(err, errGaveUp)
		}
		if attempts >= minAttempts {
			r.reportRetry(err)
		}
		clock.Sleep(ctx, r.o.Clock, delay.Next(r.o.Patience/1000, r.o.Patience/30))
		err = request()
	}
	return err
}

// reportRetry calls OnRetry seldom, because an outage fails many requests at once.
func (r *Repository) reportRetry(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.o.Clock.Now()
	if r.o.OnRetry != nil && now.Sub(r.reportedAt) >= r.o.Patience/4 {
		r.reportedAt = now
		r.o.OnRetry(err)
	}
}

// Probe checks that the store exists and accepts the credentials. It gives up soon, because the URL may be mistyped.
func (r *Repository) Probe(ctx context.Context) error {
	deadline := r.o.Clock.Now().Add(r.o.Patience / 20)
	return r.retry(ctx, func() error {
		err := r.o.Store.Probe(ctx)
		if err != nil && (!errors.Is(err, store.ErrUnreachable) || r.o.Clock.Now().After(deadline)) {
			return store.WithCause(err, errGaveUp)
		}
		return err
	})
}

// get returns the beginning of an object. The error is a Damage only if the store blames this object: it is
// missing or archived, or it keeps failing while others can be read.
func (r *Repository) get(ctx context.Context, key string, length int, buf []byte) (data []byte, err error) {
	var aloneSince time.Time // since when every attempt has failed while the store worked
	err = r.retry(ctx, func() error {
		data, err = r.o.Store.Get(ctx, r.o.Prefix+key, 0, int64(length), buf)
		switch {
		case err == nil:
		case ctx.Err() != nil && isAny(err, store.ErrNotFound, store.ErrArchived), AsDamage(err) != nil:
			return context.Canceled // the error may be that of another object, which ended ctx
		case errors.Is(err, store.ErrNotFound):
			return &Damage{Key: key, Missing: true}
		case errors.Is(err, store.ErrArchived):
			return &Damage{Key: key, Unreadable: true, Reason: store.ErrArchived.Error()}
		case !errors.Is(err, store.ErrInternal) || !r.canReadOther(ctx, key):
			aloneSince = time.Time{}
		case aloneSince.IsZero():
			aloneSince = r.o.Clock.Now()
		case r.o.Clock.Now().Sub(aloneSince) >= r.chooseDoubt(err):
			return &Damage{Key: key, Unreadable: true, Reason: err.Error()}
		}
		return err
	})
	return data, err
}

// chooseDoubt returns how long one object must fail before it counts as damaged. A server gets longer than a disk,
// because only a part of it may be down.
func (r *Repository) chooseDoubt(err error) time.Duration {
	if errors.Is(err, store.ErrUnreachable) {
		return r.o.Patience * 3 / 4
	}
	return r.o.Patience / 4
}

// canReadOther reports whether the store serves another object. It prefers those of the same kind, because a store may
// keep small objects elsewhere than large ones.
func (r *Repository) canReadOther(ctx context.Context, key string) bool {
	kind, _, _ := strings.Cut(key, "/")
	others, err := r.listOthers(ctx, kind+"/", key)
	if err == nil && len(others) == 0 {
		others, err = r.listOthers(ctx, pointsFolder, key)
	}
	if err != nil {
		return false
	}
	for _, other := range slices.Backward(others) {
		_, err := r.o.Store.Get(ctx, other, 0, 1, nil)
		if !isAny(err, store.ErrInternal, store.ErrArchived, store.ErrNotFound, store.ErrDenied) {
			return err == nil
		}
	}
	return false
}

// listOthers returns the full keys of a few objects with a prefix, with one attempt.
func (r *Repository) listOthers(ctx context.Context, prefix, except string) (keys []string, err error) {
	err = r.o.Store.List(ctx, r.o.Prefix+prefix, func(o store.Object) error {
		if o.Key != r.o.Prefix+except {
			keys = append(keys, o.Key)
		}
		if len(keys) == maxWitnesses {
			return errEndListing
		}
		return nil
	})
	if errors.Is(err, errEndListing) {
		return keys, nil
	}
	return keys, err
}

// checkPresent fails if the point from which a topic was read is gone, so that its missing chunks are no damage.
func (r *Repository) checkPresent(ctx context.Context, t *Topic) error {
	if t.point == 0 {
		return nil
	}
	var keys []string
	err := r.retry(ctx, func() (err error) {
		keys, err = r.listOthers(ctx, strings.TrimSuffix(pointKeys(t.point)[0], "point"), "")
		return err
	})
	if err == nil && len(keys) == 0 {
		return fmt.Errorf("point %d of %s has expired meanwhile, or its volume is no longer mounted", t.point, r)
	}
	return err
}

func (r *Repository) create(ctx context.Context, key string, data []byte) error {
	write := func(ctx context.Context) error { return r.o.Store.Create(ctx, r.o.Prefix+key, data) }
	err := r.retry(ctx, func() error {
		if f := r.fence.Load(); f != nil {
			return f.run(ctx, write)
		}
		return write(ctx)
	})
	if err != nil {
		return store.WithCause(err, ErrNotStored)
	}
	return nil
}

func (r *Repository) delete(ctx context.Context, key string) error {
	remove := r.o.Store.Delete
	if discarder, ok := r.o.Store.(store.Discarder); ok {
		remove = discarder.Discard
	}
	return r.retry(ctx, func() error { return remove(ctx, r.o.Prefix+key) })
}
