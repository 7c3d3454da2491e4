package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testseed"
)

var errKilled = errors.New("killed")

// mortal fails all changes after some number.
type mortal struct {
	store.Creator
	left atomic.Int32
}

func (m *mortal) Create(ctx context.Context, key string, data []byte) error {
	if m.left.Add(-1) < 0 {
		return errKilled
	}
	return m.Creator.Create(ctx, key, data)
}

func (m *mortal) Delete(ctx context.Context, key string) error {
	if m.left.Add(-1) < 0 {
		return errKilled
	}
	return m.Creator.Delete(ctx, key)
}

// partition is a source of plain records.
type partition struct {
	id         byte
	start, end int64
}

func (r *rig) copyPartition(source partition, random *rand.Rand, rule Retention) error {
	ctx := r.Context()
	w := r.begin()
	topic := Topic{Name: "orders", ID: uuid.UUID{source.id}, Replicas: 1}
	l := w.Restart(Log{}, source.start)
	if w.Previous != nil && w.Previous.Topics[0].ID == topic.ID {
		l = w.Previous.Topics[0].Logs[0]
	}
	l, err := w.Trim(ctx, &topic, l, source.start)
	if err == nil && !l.TrimmedAt.IsZero() && random.IntN(3) == 0 {
		l, err = w.DropTrimmed(ctx, &topic, l)
	}
	for err == nil && l.End < source.end {
		count := min(source.end-l.End, 1+random.Int64N(3))
		l, err = w.Append(ctx, &topic, l, buildEntries(l.End, strings.Repeat(".", int(count))), 0)
		if errors.Is(err, store.ErrExists) {
			l, err = w.Resume(ctx, &topic, l)
		}
	}
	if err != nil {
		return err
	}
	topic.Logs = []Log{l}
	p := &Point{Summary: Summary{Time: r.now}, Topics: []Topic{topic}}
	if err := w.Commit(ctx, p); err != nil {
		return err
	}
	_, err = r.Expire(ctx, p, rule)
	return err
}

// checkPoints reads every point, and returns the keys of their chunks.
func (r *rig) checkPoints(history map[time.Time]partition) map[string]bool {
	listed, err := r.List(r.Context())
	r.ok(err)
	named := map[string]bool{}
	for _, entry := range listed {
		p, err := r.ReadPoint(r.Context(), entry.Number)
		r.ok(err)
		source := history[p.Time]
		topic := &p.Topics[0]
		got, _ := r.read(topic, 0)
		want := strings.Repeat(".", int(source.end-source.start))
		if strings.TrimLeft(got, "_") != want || topic.Logs[0].End != source.end {
			r.Fatalf("point %d has %q, but the source was %+v", p.Number, got, source)
		}
		for number := topic.Logs[0].First; number < topic.Logs[0].Next; number++ {
			named[chunkKey(topic, topic.Logs[0], number)] = true
		}
	}
	return named
}

func TestPointsSurvivePowerCutsAndExpiry(t *testing.T) {
	for seed := range testseed.Scale[uint64](5, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			r := newRig(t)
			r.sealBytes = int64(seed%4) * 400
			source := partition{id: 1}
			history := map[time.Time]partition{}
			for run := range 40 {
				source.end += random.Int64N(8)
				source.start = min(source.end, source.start+random.Int64N(2+int64(seed%5)))
				calm := run >= 32
				if !calm && random.IntN(12) == 0 {
					source = partition{id: source.id + 1}
				}
				objects := &mortal{Creator: store.NewDirectory(r.fs, "/b")}
				objects.left.Store(1000)
				if !calm && random.IntN(2) == 0 {
					objects.left.Store(random.Int32N(9))
				}
				r.o.Store = objects
				r.now = r.now.Add(time.Hour)
				history[r.now] = source
				err := r.copyPartition(source, random, Retention{Keep: 3 * time.Hour, AllowShrink: calm})
				if !errors.Is(err, errKilled) {
					r.ok(err)
				}
				r.fs = r.fs.Crash(random)
				r.o.Store = store.NewDirectory(r.fs, "/b")
				if run%3 == 0 {
					r.freeSpace(3*time.Hour, source.id)
				}
				r.checkPoints(history)
			}
			named := r.checkPoints(history)
			// A small chunk that its own run has merged stays until that run's point is the oldest.
			stored := slices.DeleteFunc(r.listKeys(""), func(key string) bool {
				return strings.Contains(key, ".tail") && !named[key]
			})
			if len(stored) != len(named)+2*4 {
				t.Errorf("want four points and their %d chunks, but the store has %v", len(named), stored)
			}
		})
	}
}

func TestEmptiedClusterKeepsItsLastGoodPoint(t *testing.T) {
	r := newRig(t)
	r.ok(r.o.Store.Create(t.Context(), "logs/notes/of.1.the.operator/1.txt", nil))
	expire := func(p *Point, allowShrink bool, wantHeld bool, wantPoints ...int64) Expiry {
		t.Helper()
		result, err := r.Expire(t.Context(), p, Retention{Keep: time.Hour, AllowShrink: allowShrink})
		r.ok(err)
		numbers, err := r.listNumbers(t.Context())
		if err != nil || !slices.Equal(numbers, wantPoints) || (len(result.Held) > 0) != wantHeld {
			t.Fatalf("the points are %v (%v) and held is %v, want %v", numbers, err, result.Held, wantPoints)
		}
		return result
	}
	r.commit("orders", strings.Repeat(".", 100))
	r.commit("orders", strings.Repeat(".", 20))
	good := r.commit("orders", strings.Repeat(".", 20))
	expire(good, false, false, 2, 3) // a fifth is left, which is ordinary

	r.now = r.now.Add(1000 * time.Hour) // a pause of the backup does not age the point before it
	expire(r.commit("junk", "."), false, true, 2, 3, 4)
	expire(r.commit("junk"), false, true, 3, 4, 5)
	newest := r.commit("junk")
	expire(newest, false, true, 3, 5, 6)
	if got, gaps := r.read(&good.Topics[0], 0); len(got) != 20 || gaps != nil {
		t.Errorf("the held point has %q, with the gaps %v", got, gaps)
	}
	if result := expire(newest, true, false, 5, 6); !slices.Equal(result.Topics, []string{"orders"}) {
		t.Errorf("the last copies of %v went, want orders", result.Topics)
	}
	if left := r.listKeys("logs/"); len(left) != 1 {
		t.Errorf("want only the operator's file, but the store has %v", left)
	}
}

// checkExpiry keeps points for an hour. It expects the remaining and the held ones, as in "[1 3 4] [1]".
func (r *rig) checkExpiry(newest *Point, allowShrink bool, want string) {
	r.Helper()
	result, err := r.Expire(r.Context(), newest, Retention{Keep: time.Hour, AllowShrink: allowShrink})
	r.ok(err)
	numbers, err := r.listNumbers(r.Context())
	r.ok(err)
	if got := fmt.Sprint(numbers, result.Held); got != want {
		r.Fatalf("the remaining and the held points are %s, want %s", got, want)
	}
}

func (r *rig) damagePoint(number int64) {
	for _, key := range pointKeys(number) {
		r.flipLastBit(key)
	}
}

func TestRefilledClusterKeepsItsLastGoodPoint(t *testing.T) {
	r := newRig(t)
	r.commit("orders", "....")
	r.checkExpiry(r.commit("new", "..."), false, "[1 2] [1]")
	r.checkExpiry(r.commit("again", "....."), false, "[1 2 3] [1]")
	r.checkExpiry(r.commit("again", "....."), false, "[1 3 4] [1]")
	r.checkExpiry(r.commit("again", "....."), true, "[4 5] []")
	if p := r.commit("again", "....."); p.EmptiedAfter != 0 {
		t.Errorf("the mark still names point %d, which has expired", p.EmptiedAfter)
	}
}

func TestRetentionHoldsAPointOnlyUntilRecordsReturn(t *testing.T) {
	r := newRig(t)
	r.commit("orders", "....")
	r.checkExpiry(r.commit("orders"), false, "[1 2] []")
	r.checkExpiry(r.commit("orders"), false, "[1 2 3] [1]")
	r.checkExpiry(r.commit("orders", "...."), false, "[3 4] []")
}

func TestEarlierPointStaysInPlaceOfADamagedOne(t *testing.T) {
	for topic, want := range map[string]string{"orders": "[4 5] []", "new": "[2 4 5] [2]"} {
		for _, isDamagedEarly := range []bool{false, true} {
			r := newRig(t)
			for range 3 {
				r.commit("orders", ".")
			}
			if isDamagedEarly {
				r.damagePoint(3)
			}
			newest := r.commit(topic, ".")
			if !isDamagedEarly {
				r.damagePoint(3)
			}
			result, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour})
			if err != nil || result.Points != 1 {
				t.Fatalf("%d points expired (%v), want only the first", result.Points, err)
			}
			r.checkExpiry(r.commit(topic, "."), false, want)
		}
	}
}

func TestOtherClusterIsRefused(t *testing.T) {
	r := newRig(t)
	r.commit("orders")
	if _, err := r.Begin(t.Context(), "other"); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("got %v, want a refusal", err)
	}
}

// bucket hides a directory's locks.
type bucket struct{ store.Creator }

func TestOneWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		waits := 0
		lock := func(holder string, work func(context.Context) error) error {
			return r.WithLock(t.Context(), holder, func(string) { waits++ }, work)
		}
		idle := func(context.Context) error { return nil }
		for _, r.o.Store = range []store.Creator{r.o.Store, bucket{r.o.Store}} {
			r.ok(lock("first", func(ctx context.Context) error {
				time.Sleep(time.Minute)
				if err := lock("second", idle); !errors.Is(err, ErrLocked) {
					t.Errorf("a second writer got %v, want a refusal", err)
				}
				return ctx.Err()
			}))
			waits = 0
			if err := lock("next", idle); err != nil || waits > 0 {
				t.Errorf("after a release the next writer waited %d times, and got %v", waits, err)
			}
		}
		r.ok(r.writeLease(t.Context(), "killed", 7))
		err := lock("next", func(ctx context.Context) error {
			r.ok(r.writeLease(ctx, "usurper", 0))
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), "usurper") {
			t.Errorf("got %v, want the lease to be taken from the killed writer and then lost", err)
		}
	})
}
