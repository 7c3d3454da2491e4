package cleaner

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
	"weir/test/harness/testseed"
)

var flipSeeds = flag.Int("flips", 450, "how many seeds TestFlippedBits runs")

// history writes the same log for the same seed: interleaved transactions and other records over several segments. Every
// value is unique. With gaps, the first half has been compacted.
func history(t *testing.T, seed uint64, gaps bool) *env {
	random := rand.New(rand.NewPCG(seed, 1))
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.IndexIntervalBytes, c.DeleteRetentionMs = 600, 200, 0 })
	var sequences [4]int32
	var open [4]bool
	for step := range 40 {
		e.clock.Advance(time.Millisecond)
		id := random.IntN(4) // 0 writes without transactions
		if open[id] && random.IntN(2) == 0 {
			e.marker(int64(id+1), 0, random.IntN(2) == 0)
			open[id] = false
		} else {
			var records []kv
			for i := range 1 + random.IntN(2) {
				records = append(records, kv{fmt.Sprint("k", random.IntN(8)), fmt.Sprint("v", step, ".", i)})
			}
			e.produce(spec{id: int64(id + 1), seq: sequences[id], txn: id > 0, recs: records})
			sequences[id], open[id] = sequences[id]+int32(len(records)), id > 0
		}
		if step%20 < 19 {
			continue
		}
		for id := range open {
			if open[id] {
				e.marker(int64(id+1), 0, random.IntN(2) == 0)
			}
		}
		open = [4]bool{}
		if e.roll(); gaps && step < 20 {
			e.clean()
		}
	}
	return e
}

// readCommitted returns the key=value pairs that a read_committed consumer gets from an offset on, up to an error.
func readCommitted(l *storage.Log, from int64, maxBytes int) ([]string, error) {
	var out []string
	for upTo := l.Offsets().LastStable; from < upTo; {
		r, err := l.Read(from, maxBytes, upTo, true)
		if err != nil || r.Size == 0 {
			return out, err
		}
		raw, err := r.Regions[0].AppendTo(nil)
		listed, listErr := l.Local().AbortedInRead(r, from, upTo)
		if r.Release(); err != nil || listErr != nil {
			return out, errors.Join(err, listErr)
		}
		aborting := map[int64]bool{}
		for e, rest, err := batch.NextEntry(raw); err == nil; e, rest, err = batch.NextEntry(rest) {
			b := batch.Batch(e)
			listed = slices.DeleteFunc(listed, func(a storage.AbortedTxn) bool {
				aborting[a.ProducerID] = aborting[a.ProducerID] || a.FirstOffset <= b.BaseOffset()
				return a.FirstOffset <= b.BaseOffset()
			})
			if b.IsControl() {
				if _, abort := producer.IsMarker(b); abort {
					delete(aborting, b.ProducerID())
				}
			} else if !b.IsTransactional() || !aborting[b.ProducerID()] {
				for record, err := range b.Records(nil) {
					if err != nil {
						return out, err
					}
					if record.Offset >= from {
						out = append(out, fmt.Sprintf("%s=%s", record.Key, record.Value))
					}
				}
			}
			from = b.LastOffset() + 1
		}
	}
	return out, nil
}

func (e *env) finalValues() map[string]string {
	e.t.Helper()
	pairs, err := readCommitted(e.log, 0, 1<<20)
	e.check(err)
	out := map[string]string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		out[key] = value
	}
	return out
}

// repairFrom does what the broker's repair does with the suspects, and reports whether there were any.
func (e *env) repairFrom(healthy *env) bool {
	e.t.Helper()
	fetch := func(offset int64) ([]byte, error) {
		r, err := healthy.log.Read(offset, 1<<20, healthy.log.LogEnd(), true)
		e.check(err)
		defer r.Release()
		return r.Regions[0].AppendTo(nil)
	}
	suspects := e.log.Health().TakeSuspects()
	for _, base := range suspects {
		if scan := e.log.NewScan(base); scan != nil {
			d, err := scan.Examine(e.t.Context(), func(*storage.CorruptError) {})
			if e.check(err); d != nil {
				p, err := d.Plan(fetch)
				if err != nil {
					e.t.Fatalf("%v: %v", d, err)
				}
				e.check(p.Apply())
			}
		}
	}
	return len(suspects) > 0
}

// retry repeats an operation that has met damage after the repair, which must find something to do.
func (e *env) retry(healthy *env, operation func() error) {
	e.t.Helper()
	for round := 0; ; round++ {
		err := operation()
		if err == nil {
			return
		}
		if !errors.As(err, new(*storage.CorruptError)) || storage.Unusable(err) || round == 3 || !e.repairFrom(healthy) {
			e.t.Fatalf("round %d: %v", round, err)
		}
	}
}

func (e *env) compact() error {
	if e.cleaner.Step(e.t.Context()) {
		return nil
	}
	if bad := e.cleaner.Uncleanable(); len(bad) > 0 {
		return bad[0].Err
	}
	return fmt.Errorf("nothing was cleaned: %s", &e.lines)
}

func (e *env) restart() {
	e.check(e.log.Close())
	e.point = e.log.RecoveryPoint()
	e.open(true)
	e.log.SetHighWatermark(e.log.LogEnd())
}

func (e *env) flip(path string, bit int) {
	raw, err := vfs.ReadFile(e.disk, path)
	e.check(err)
	f, err := e.disk.Open(path, os.O_RDWR, 0)
	e.check(err)
	_, err = f.WriteAt([]byte{raw[bit/8] ^ 1<<(bit%8)}, int64(bit/8))
	e.check(errors.Join(err, f.Close()))
}

// harm damages one file of a closed segment, and returns what it has done. movesBatch means that a base offset has changed.
func (e *env) harm(random *rand.Rand) (what string, movesBatch bool) {
	for {
		segments := e.log.Local().Segments()
		seg := segments[random.IntN(len(segments)-1)]
		ext := []string{segment.ExtLog, segment.ExtLog, segment.ExtTxnIndex, segment.ExtTxnIndex, segment.ExtIndex, segment.ExtSnapshot}[random.IntN(6)]
		path := segment.Path(testDir, seg.BaseOffset(), ext, "")
		raw, err := vfs.ReadFile(e.disk, path)
		if err != nil || len(raw) == 0 {
			continue
		}
		at := random.IntN(len(raw))
		switch {
		case ext == segment.ExtTxnIndex && random.IntN(8) == 0:
			e.check(errors.Join(e.log.Local().CloseIdle(), e.disk.Remove(path)))
			return "removed " + path, false
		case ext == segment.ExtTxnIndex && random.IntN(4) > 0: // the low byte of a field, where the result is plausible
			at = at/34*34 + 9 + 8*random.IntN(4)
		case ext == segment.ExtLog:
			var starts []int
			e.check(seg.Headers(0, seg.Size(), func(_ batch.Entry, pos, _ int64) { starts = append(starts, int(pos)) }))
			field := []int{7, 7, 11, 15, 22, 26, 50, random.IntN(batch.HeaderLen), random.IntN(batch.HeaderLen)}[random.IntN(9)]
			if field += random.IntN(2) * random.IntN(2) * random.IntN(2) * batch.HeaderLen; field < batch.HeaderLen {
				at = starts[random.IntN(len(starts))] + field
			}
			movesBatch = slices.ContainsFunc(starts, func(pos int) bool { return at >= pos && at < pos+8 })
		}
		bit := random.IntN(1 + random.IntN(8))
		e.flip(path, 8*at+bit)
		return fmt.Sprintf("bit %d of byte %d of %s", bit, at, path), movesBatch
	}
}

// TestFlippedBits damages a log and then reads, compacts or truncates it. The result must be that of an intact replica, at
// once or after the repair that the operation asks for.
func TestFlippedBits(t *testing.T) {
	for seed := range uint64(testseed.Scale(*flipSeeds/5, *flipSeeds)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 2))
			gaps := random.IntN(2) == 0
			e, healthy := history(t, seed, gaps), history(t, seed, gaps)
			what, movesBatch := e.harm(random)
			if t.Log(what); random.IntN(3) > 0 {
				e.restart()
			}
			switch mayBeInAGap := movesBatch && gaps; {
			case seed%3 == 0 || mayBeInAGap: // nothing shows such a move, but it must not cost a value
				e.retry(healthy, e.compact)
			case seed%3 == 1:
				compareReads(e, healthy, random)
			default:
				compareTruncation(e, healthy, history(t, seed, gaps), random)
				return
			}
			e.retry(healthy, func() error { _, err := readCommitted(e.log, 0, 1<<20); return err })
			if got, want := e.finalValues(), healthy.finalValues(); !maps.Equal(got, want) {
				t.Errorf("final values %v, want %v", got, want)
			}
		})
	}
}

func compareReads(e, healthy *env, random *rand.Rand) {
	for range 6 {
		from, maxBytes := random.Int64N(e.log.LogEnd()), 1+random.IntN(400)
		want, err := readCommitted(healthy.log, from, maxBytes)
		e.check(err)
		e.retry(healthy, func() error {
			got, err := readCommitted(e.log, from, maxBytes)
			if len(got) > len(want) || !slices.Equal(got, want[:len(got)]) || err == nil && len(got) < len(want) {
				e.t.Fatalf("from offset %d in reads of %d bytes: %v, error %v; want %v", from, maxBytes, got, err, want)
			}
			return err
		})
	}
}

// compareTruncation cuts e and twin at the same batch.
func compareTruncation(e, healthy, twin *env, random *rand.Rand) {
	var bases []int64
	e.check(entries(twin.log, func(b batch.Entry) error {
		bases = append(bases, batch.Batch(b).BaseOffset())
		return nil
	}))
	end := bases[len(bases)-1-random.IntN(20)]
	_, err := twin.log.Truncate(end)
	e.check(err)
	e.retry(healthy, func() error { _, err := e.log.Truncate(end); return err })
	if got, want := e.log.Offsets().LastStable, twin.log.Offsets().LastStable; got > want {
		e.t.Errorf("cut at %d: last stable offset %d before the repair, want at most %d", end, got, want)
	}
	e.repairFrom(healthy)
	if got, want := e.log.Producers().Active(), twin.log.Producers().Active(); !slices.Equal(got, want) || e.log.Size() != twin.log.Size() {
		e.t.Errorf("cut at %d: producers %v and %d bytes, want %v and %d", end, got, e.log.Size(), want, twin.log.Size())
	}
	want, err := readCommitted(twin.log, 0, 1<<20)
	e.check(err)
	e.retry(healthy, func() error {
		got, err := readCommitted(e.log, 0, 1<<20)
		if err == nil && !slices.Equal(got, want) {
			e.t.Errorf("cut at %d: read %v, want %v", end, got, want)
		}
		return err
	})
}
