package batch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/pace"
)

const mib = 1 << 20

// limitedPool is the pool of a node with two cores.
type limitedPool struct {
	Pool
	ordinary, large *limit.Limit
}

func newLimitedPool(budget int64) *limitedPool {
	p, limits := new(limitedPool), limit.NewSet(time.Now, slog.New(slog.DiscardHandler))
	p.Turns = pace.NewTurns(clock.System{}, 2)
	p.Readers.SetBudget(limits, "test", budget)
	p.ordinary = limits.Register(limit.Spec{Name: "test_bytes"})
	p.large = limits.Register(limit.Spec{Name: "test_large_bytes"})
	return p
}

func (p *limitedPool) used() int64 { return p.ordinary.Status().Used + p.large.Status().Used }

// check validates a batch or a message set. All come from one address.
func (p *limitedPool) check(topic string, data []byte, in Inspector) error {
	return p.checkWith(Policy{Topic: topic, Inspector: in}, data)
}

func (p *limitedPool) checkWith(policy Policy, data []byte) error {
	buf := p.GetFor("client")
	defer p.Put(buf)
	policy.BeforeMaxMs, policy.AfterMaxMs = math.MaxInt64, math.MaxInt64
	_, err := UpConvert(bytes.Clone(data), &policy, buf)
	return err
}

// wholeInspector needs whole records, and notes what it sees.
type wholeInspector struct {
	memory  int
	inspect func(*pace.Pacer) // may be nil

	pacer   *pace.Pacer
	sums    []uint32
	reasons []string
}

func (in *wholeInspector) Inspect(_ int32, _, value []byte, _ *SchemaHeaders) {
	if in.inspect != nil {
		in.inspect(in.pacer)
	}
	in.sums = append(in.sums, crc32.ChecksumIEEE(value))
}

func (in *wholeInspector) Reject(_ int32, reason string) { in.reasons = append(in.reasons, reason) }

func (in *wholeInspector) MemoryFor(_, _ []byte, _ *SchemaHeaders) int { return in.memory }
func (in *wholeInspector) SetPacer(p *pace.Pacer)                      { in.pacer = p }
func (*wholeInspector) PassingIDs() *PassingIDs                        { return &PassingIDs{NoID, NoID} }
func (*wholeInspector) NeedsWhole() bool                               { return true }
func (*wholeInspector) Doubt() error                                   { return nil }
func (*wholeInspector) Refusal() error                                 { return nil }

// buildSizes returns a batch with different values of these sizes, and their checksums.
func buildSizes(c Codec, sizes ...int) (b Batch, sums []uint32) {
	o := NewOptions()
	o.Codec = c
	out := NewBuilder(o)
	for i, size := range sizes {
		value := bytes.Repeat(fmt.Appendf(nil, "%7d", i), size/7+1)[:size]
		out.Append(1, nil, value, nil)
		sums = append(sums, crc32.ChecksumIEEE(value))
	}
	return out.Build(), sums
}

func toMessageSet(t *testing.T, b Batch) []byte {
	set, err := DownConvert(nil, b, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestFloodHoldsUpOnlyItsTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const producers = 40
		pool, proceed := newLimitedPool(32*mib), make(chan struct{})
		costly, _ := buildSizes(Gzip, mib+1, mib+1)
		var all sync.WaitGroup
		for range producers {
			all.Go(func() {
				in := &wholeInspector{inspect: func(*pace.Pacer) { <-proceed }}
				if err := pool.check("flood", costly, in); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if used := pool.used(); used < 2*2*mib || used > 2*4*mib {
			t.Errorf("the flood holds %d bytes, where two checks should hold their records", used)
		}
		// A wait would be a deadlock.
		small, _ := buildSizes(Gzip, 10)
		plain, _ := buildSizes(None, 10)
		err := errors.Join(pool.check("neighbour", small, nil), pool.check("neighbour", costly, new(wholeInspector)),
			pool.check("flood", plain, nil))
		if err != nil {
			t.Error(err)
		}
		close(proceed)
		all.Wait()
		if pool.used() != 0 {
			t.Errorf("%d bytes were not given back", pool.used())
		}
	})
}

func TestEveryLongCheckWaitsForItsTurn(t *testing.T) {
	plain, _ := buildSizes(None, 10)
	compressed, _ := buildSizes(Lz4, 10)
	for name, c := range map[string]struct {
		policy Policy
		data   []byte
		want   error
	}{
		"plain":         {Policy{}, plain, nil},
		"compressed":    {Policy{}, compressed, context.Canceled},
		"recompressed":  {Policy{Target: Target{Recompress: true, Codec: Lz4}}, plain, context.Canceled},
		"fully checked": {Policy{Inspector: new(wholeInspector)}, plain, context.Canceled},
		"an old format": {Policy{}, toMessageSet(t, compressed), context.Canceled},
	} {
		synctest.Test(t, func(t *testing.T) {
			pool := newLimitedPool(32 * mib)
			for range 2 {
				if err := new(pace.Turn).Take(t.Context(), pool.Turns, ""); err != nil {
					t.Fatal(err)
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Minute, cancel)
			c.policy.Wanted = ctx
			if err := pool.checkWith(c.policy, c.data); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}

func TestWorkWithoutASchemaIsCounted(t *testing.T) {
	const size = 4 * mib
	plain, _ := buildSizes(None, size)
	compressed, _ := buildSizes(Lz4, size)
	for _, c := range []struct {
		b      Batch
		target Target
	}{{compressed, Target{}}, {plain, Target{Recompress: true, Codec: Lz4, Level: LevelDefault}}} {
		buf := new(Buffers)
		_, err := Validate(c.b, &Policy{BeforeMaxMs: math.MaxInt64, AfterMaxMs: math.MaxInt64, Target: c.target}, buf)
		if err != nil || buf.turn.Spent() < size/pace.BytesPerStep {
			t.Errorf("%+v: %d steps; %v", c.target, buf.turn.Spent(), err)
		}
	}
}

func TestWaitForMemoryHoldsNone(t *testing.T) {
	sizes := []int{10, 3 * windowLen, 20_000, 5 * mib, 10, 9 * mib, 10}
	for codec := None; codec <= Zstd; codec++ {
		b, sums := buildSizes(codec, sizes...)
		inputs := [][]byte{b}
		if codec != Zstd {
			inputs = append(inputs, toMessageSet(t, b))
		}
		for i, data := range inputs {
			for _, memory := range []int{0, 6 * mib} {
				synctest.Test(t, func(t *testing.T) {
					const budget = 32 * mib
					pool, in := newLimitedPool(budget), &wholeInspector{memory: memory}
					pool.large.Add("other", budget)
					done := make(chan error, 1)
					go func() { done <- pool.check("t", data, in) }()
					synctest.Wait()
					needsNone := codec == None && memory == 0
					if pool.used() != budget || (len(done) == 1) != needsNone {
						t.Errorf("%v, input %d, %d bytes: %d results, and %d bytes are held",
							codec, i, memory, len(done), pool.used()-budget)
					}
					pool.large.Release("other", budget)
					if err := <-done; err != nil || !slices.Equal(in.sums, sums) || pool.used() != 0 {
						t.Errorf("%v, input %d, %d bytes: saw %v, want %v; %d bytes are held; %v",
							codec, i, memory, in.sums, sums, pool.used(), err)
					}
				})
			}
		}
	}
}

func TestReadersOfLargeRecordsShareTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := buildSizes(Gzip, 7*mib)
		pool, holding := newLimitedPool(20*mib), make(chan chan struct{}, 4)
		for i := range cap(holding) {
			go func() {
				buf := pool.GetFor(fmt.Sprint(i))
				defer pool.Put(buf)
				for _, err := range b.Records(buf) {
					if err != nil {
						t.Error(err)
					}
					proceed := make(chan struct{})
					holding <- proceed
					<-proceed
				}
			}()
		}
		for range 2 {
			synctest.Wait()
			if len(holding) != 2 {
				t.Fatalf("%d hold their record, want 2", len(holding))
			}
			first, second := <-holding, <-holding
			close(first)
			close(second)
		}
	})
}

func TestOnlyACostlyBatchGivesWayBetweenRecords(t *testing.T) {
	for _, codec := range []Codec{None, Gzip} {
		for steps, want := range map[int]string{0: "aaab", pace.CostlySteps: "abaa"} {
			synctest.Test(t, func(t *testing.T) {
				pool, order := newLimitedPool(8*mib), ""
				start := func(all *sync.WaitGroup, topic string, sizes ...int) {
					b, sums := buildSizes(codec, sizes...)
					in := &wholeInspector{memory: 6 * mib, inspect: func(p *pace.Pacer) {
						order += topic
						p.Spend(steps)
						time.Sleep(time.Second)
					}}
					all.Go(func() {
						if err := pool.check(topic, b, in); err != nil || !slices.Equal(in.sums, sums) {
							t.Errorf("%v: saw %v, want %v; %v", codec, in.sums, sums, err)
						}
					})
					synctest.Wait()
				}
				var all sync.WaitGroup
				start(&all, "a", 100_000, 100_000, 100_000)
				start(&all, "b", 100_000)
				all.Wait()
				if order != want {
					t.Errorf("%v with %d steps: the order is %s, want %s", codec, steps, order, want)
				}
			})
		}
	}
}

func TestOnlyARecordBeyondTheMemoryIsRejected(t *testing.T) {
	for name, c := range map[string]struct {
		codec        Codec
		size, memory int
		isRejected   bool
	}{
		"it fits, although not rounded up": {Gzip, 9 * mib, 0, false},
		"it fits with its check":           {Gzip, 5 * mib, 5 * mib, false},
		"it is in the request already":     {None, 13 * mib, 10 * mib, false},
		"it is too large":                  {Gzip, 13 * mib, 0, true},
		"it is too large with its check":   {Gzip, 5 * mib, 7 * mib, true},
		"its check is too large":           {None, mib, 13 * mib, true},
	} {
		pool, in := newLimitedPool(8*mib), &wholeInspector{memory: c.memory}
		pool.MaxCheckBytes = 12 * mib
		in.inspect = func(*pace.Pacer) {
			if used := pool.used(); used > 12*mib || len(in.sums) == 1 && !c.isRejected && used < int64(c.memory) {
				t.Errorf("%s: %d bytes are held", name, used)
			}
		}
		b, want := buildSizes(c.codec, 10, c.size, 10)
		if c.isRejected {
			want = slices.Delete(want, 1, 2)
		}
		err := pool.check("t", b, in)
		isExplained := len(in.reasons) == 1 && strings.Contains(in.reasons[0], "this broker has 12 MiB")
		if err != nil || !slices.Equal(in.sums, want) || isExplained != c.isRejected {
			t.Errorf("%s: saw %v, want %v; %q; %v", name, in.sums, want, in.reasons, err)
		}
	}
}

func TestLimitOfChecksSparesOtherReaders(t *testing.T) {
	pool := newLimitedPool(8 * mib)
	pool.MaxCheckBytes = 4 * mib
	b, _ := buildSizes(Gzip, 5*mib)
	if err := pool.check("t", b, nil); err != nil {
		t.Errorf("without a schema: %v", err)
	}
	for _, err := range b.Records(pool.Get()) {
		if err != nil {
			t.Errorf("a stored record: %v", err)
		}
	}
	if err := pool.check("t", toMessageSet(t, b), nil); !errors.Is(err, ErrNoMemory) {
		t.Errorf("an old format, which must be held whole: %v", err)
	}
}

func TestLargeRecordsLeaveNoGarbage(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	pool := newLimitedPool(8 * mib)
	b, _ := buildSizes(Gzip, 30*mib)
	lying := rawBatch(Gzip, 1, 1, append(appendVarint(nil, MaxRecord), make([]byte, 1000)...))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 4 {
		if err := pool.check("t", b, new(wholeInspector)); err != nil {
			t.Fatal(err)
		}
	}
	if err := pool.check("t", lying, new(wholeInspector)); err == nil {
		t.Error("a record that lacks its bytes has passed")
	}
	runtime.ReadMemStats(&after)
	if allocated := (after.TotalAlloc - before.TotalAlloc) / mib; allocated > 48 {
		t.Errorf("%d MiB were allocated for records that fit into one buffer of 32 MiB", allocated)
	}
}

func TestGrowingRecordsNearTheLimitAreInflatedOnce(t *testing.T) {
	pool, in := newLimitedPool(8*mib), new(wholeInspector)
	pool.MaxCheckBytes = 3 * mib
	var sizes []int
	for i := range 20 {
		sizes = append(sizes, mib+1+i)
	}
	b, want := buildSizes(Gzip, sizes...)
	err := pool.check("t", b, in)
	inflated := in.pacer.Spent() * pace.BytesPerStep
	if err != nil || !slices.Equal(in.sums, want) || inflated > 2*len(sizes)*mib {
		t.Errorf("inflated %d MiB for %d records: %v", inflated/mib, len(in.sums), err)
	}
}
