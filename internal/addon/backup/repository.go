package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
)

// Options say where a backup is, and how new objects are written.
type Options struct {
	Store    store.Creator
	Prefix   string // precedes every key
	Name     string // for messages
	Compress bool
	Keys     *layout.Keyring // nil: no encryption
	Clock    clock.Clock
	// Patience is how long a failing request is repeated. With 0, each gets one attempt.
	Patience time.Duration
	// OnRetry is told now and then of a request that keeps failing. It may be nil.
	OnRetry func(error)
	// OnNotAtomic is called if a writer finds that the store may let it replace an object. It may be nil.
	OnNotAtomic func(reason error)
}

// Repository is a backup. It is safe for concurrent use, and changes the store only through a Writer.
type Repository struct {
	o       Options
	zstd    layout.Zstd
	buffers sync.Pool
	spare   chan []byte           // for reading ahead; each is allocated on its first use
	fence   atomic.Pointer[fence] // set while a writer needs one

	mu         sync.Mutex
	reportedAt time.Time // of the last call of OnRetry
}

// New returns a repository without contacting its store.
func New(o Options) *Repository {
	r := &Repository{o: o, spare: make(chan []byte, MaxReadAhead)}
	for range MaxReadAhead {
		r.spare <- nil
	}
	return r
}

// String names the backup and holds no secret.
func (r *Repository) String() string { return r.o.Name }

// Encrypts reports whether new objects are encrypted.
func (r *Repository) Encrypts() bool { return r.o.Keys != nil }

const (
	pointsFolder = "points/"
	// parallelRequests bounds the small requests that are sent to the store at a time.
	parallelRequests = 16
)

// pointKeys returns the two objects that each hold a whole point, because no chunk is of use without one.
func pointKeys(number int64) [2]string {
	stem := fmt.Sprintf("%s%010d", pointsFolder, number)
	return [2]string{stem + ".point", stem + ".spare"}
}

// listNumbers returns the numbers of the points, the oldest first.
func (r *Repository) listNumbers(ctx context.Context) ([]int64, error) {
	var numbers []int64
	visit := func(o store.Object) error {
		key := strings.TrimPrefix(o.Key, r.o.Prefix)
		stem, _, _ := strings.Cut(strings.TrimPrefix(key, pointsFolder), ".")
		number, err := strconv.ParseInt(stem, 10, 64)
		keys := pointKeys(number)
		if err == nil && number > 0 && slices.Contains(keys[:], key) {
			numbers = append(numbers, number)
		}
		return nil
	}
	err := r.retry(ctx, func() error { return r.o.Store.List(ctx, r.o.Prefix+pointsFolder, visit) })
	slices.Sort(numbers)
	return slices.Compact(numbers), err
}

// Listed is an entry of the list of points.
type Listed struct {
	Summary
	// Damage is set if the point cannot be read. The summary then has only its Number.
	Damage *Damage
}

func (l Listed) isUnreadable() bool { return l.Damage != nil && l.Damage.Unreadable }

// List returns all points, the oldest first.
func (r *Repository) List(ctx context.Context) ([]Listed, error) {
	numbers, err := r.listNumbers(ctx)
	if err != nil {
		return nil, err
	}
	return r.readSummaries(ctx, numbers)
}

func (r *Repository) readSummaries(ctx context.Context, numbers []int64) ([]Listed, error) {
	listed := make([]Listed, len(numbers))
	err := r.runParallel(ctx, len(numbers), func(ctx context.Context, i int) (err error) {
		listed[i], err = r.readSummary(ctx, numbers[i])
		return err
	})
	return listed, err
}

// runParallel calls f for each number below n, until one call fails.
func (r *Repository) runParallel(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	clock.All(r.o.Clock, n, parallelRequests, func(i int) {
		if ctx.Err() != nil {
			return
		}
		if err := f(ctx, i); err != nil {
			cancel(err)
		}
	})
	return context.Cause(ctx)
}

func (r *Repository) readSummary(ctx context.Context, number int64) (Listed, error) {
	h, err := readEither(ctx, number, r.readHeader)
	if damage := AsDamage(err); damage != nil {
		return Listed{Summary: Summary{Number: number}, Damage: damage}, nil
	}
	h.Point.Number = number
	return Listed{Summary: h.Point}, err
}

// readEither reads a point's first object or, if that is damaged, its spare.
func readEither[T any](ctx context.Context, number int64, read func(context.Context, string) (T, error)) (T, error) {
	keys := pointKeys(number)
	value, err := read(ctx, keys[0])
	if AsDamage(err) == nil {
		return value, err
	}
	value, spareErr := read(ctx, keys[1])
	if AsDamage(spareErr) == nil {
		return value, spareErr
	}
	if AsDamage(spareErr).Unreadable { // callers see the first, and must know that the point may be intact
		err, spareErr = spareErr, err
	}
	return value, fmt.Errorf("%w, and %w", err, spareErr)
}

// ReadPoint returns a point.
func (r *Repository) ReadPoint(ctx context.Context, number int64) (*Point, error) {
	return readEither(ctx, number, r.readPointObject)
}

// CheckPoint returns the damage to the point's own two objects. One of them suffices for a restore. A missing spare
// is no damage, because a run may be killed before it writes that.
func (r *Repository) CheckPoint(ctx context.Context, number int64) ([]*Damage, error) {
	var found []*Damage
	for i, key := range pointKeys(number) {
		_, err := r.readPointObject(ctx, key)
		damage := AsDamage(err)
		if damage == nil && err != nil {
			return nil, err
		}
		if damage != nil && (i == 0 || !damage.Missing) {
			found = append(found, damage)
		}
	}
	return found, nil
}

func (r *Repository) readPointObject(ctx context.Context, key string) (*Point, error) {
	_, body, err := r.readObject(ctx, key, new(Buffer))
	if err != nil {
		return nil, err
	}
	p, err := parsePoint(body)
	if err != nil {
		return nil, &Damage{Key: key, Reason: err.Error()}
	}
	for i := range p.Topics {
		p.Topics[i].point = p.Number
	}
	return p, nil
}

func parsePoint(text []byte) (*Point, error) {
	p := new(Point)
	if err := json.Unmarshal(text, p); err != nil {
		return nil, err
	}
	return p, p.check()
}

// ErrNoPoint means that a backup has no point, or none that is old enough.
var ErrNoPoint = errors.New("no point")

// Choose returns the newest point that is not later than a time, in whole seconds as they are printed. The zero time
// chooses the newest of all. If a damaged point may be the one, the error names it.
func Choose(listed []Listed, at time.Time) (Summary, error) {
	var damaged *Listed
	for _, l := range slices.Backward(listed) {
		switch {
		case l.Damage != nil:
			damaged = &l
		case l.isAfter(at):
			damaged = nil
		case damaged == nil:
			return l.Summary, nil
		default:
			return Summary{}, fmt.Errorf("%w; the last readable point before it is number %d", damaged.Damage, l.Number)
		}
	}
	if damaged != nil {
		return Summary{}, damaged.Damage
	}
	return Summary{}, ErrNoPoint
}
