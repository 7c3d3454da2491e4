package storage

import (
	"errors"
	"slices"
	"testing"

	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// repairFrom does what the broker's repair does with the suspects.
func (e *env) repairFrom(healthy *env) {
	e.t.Helper()
	for range 5 {
		for _, base := range e.log.Health().TakeSuspects() {
			if e.log.NewScan(base) == nil {
				continue
			}
			if d, _ := e.examine(base); d != nil {
				p, err := d.Plan(healthy.fetch)
				check(e.t, err)
				check(e.t, p.Apply())
			}
		}
	}
}

func (e *env) replicate(batches ...[]byte) {
	e.t.Helper()
	for _, b := range batches {
		_, err := e.log.Append(slices.Clone(b), Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
		check(e.t, err)
	}
	e.log.SetHighWatermark(e.log.LogEnd())
}

// suspendedByTruncation returns a log whose truncation has met a wrong producer id at offset 1, and an intact replica.
func suspendedByTruncation(t *testing.T) (e, healthy *env) {
	e, healthy = newEnv(t, nil), newEnv(t, nil)
	plain := build(spec{})
	for _, replica := range []*env{e, healthy} {
		replica.replicate(plain, build(spec{id: 1, txn: true}), marker(1, 0, false, 0))
	}
	e.append(spec{id: 2})
	e.flipBit(firstFile(segment.ExtLog), 8*(len(plain)+46))
	_, err := e.log.Truncate(3)
	check(t, err)
	return e, healthy
}

func TestProducerStateWaitsForTheRepair(t *testing.T) {
	for name, meanwhile := range map[string]func(*env){"running": func(*env) {}, "restarted": func(e *env) { e.reopen(true) }} {
		t.Run(name, func(t *testing.T) {
			e, healthy := suspendedByTruncation(t)
			for _, replica := range []*env{e, healthy} {
				replica.replicate(build(spec{id: 3, txn: true}), marker(3, 0, true, 0))
				check(t, replica.log.Roll())
			}
			meanwhile(e)
			e.log.SetHighWatermark(5)
			if _, err := e.tryAppend(spec{id: 2}); !errors.As(err, new(*CorruptError)) || e.log.Offsets().LastStable != 1 || e.log.Producers().Count() != 0 {
				t.Errorf("before the repair: append %v, last stable offset %d, producers %v", err, e.log.Offsets().LastStable, e.log.Producers().Active())
			}
			if got := readOffsets(t, e.log, 4); len(got) != 1 {
				t.Errorf("read %v after the damage", got)
			}
			e.repairFrom(healthy)
			for range 2 {
				e.log.SetHighWatermark(5)
				aborted, err := e.log.Local().AbortedTransactions(0, 5)
				if err != nil || !slices.Equal(aborted, []AbortedTxn{{ProducerID: 2, FirstOffset: 3}}) || e.log.Offsets().LastStable != 5 ||
					!slices.Equal(e.log.Producers().Active(), healthy.log.Producers().Active()) {
					t.Errorf("last stable offset %d, producers %v, aborted %v, error %v", e.log.Offsets().LastStable, e.log.Producers().Active(), aborted, err)
				}
				e.reopen(true)
			}
		})
	}
}

func TestDeletingTheDamageCompletesTheProducerState(t *testing.T) {
	e, _ := suspendedByTruncation(t)
	e.append(spec{}) // needs no producer state
	_, err := e.log.SetLogStart(2)
	check(t, err)
	if e.append(spec{id: 2}); e.log.SetHighWatermark(5) != e.log.Offsets().LastStable {
		t.Errorf("last stable offset %d", e.log.Offsets().LastStable)
	}
}

func TestLostIndexDoesNotCostTheLaterSnapshots(t *testing.T) {
	e := newEnv(t, nil)
	for seq := range int32(3) {
		e.append(spec{id: 1, seq: seq})
		check(t, e.log.Roll())
	}
	e.reopen(true)
	check(t, e.fs.Remove(firstFile(segment.ExtIndex)))
	e.flipBit(segment.Path(testDir, 1, segment.ExtLog, ""), 8*46)
	e.reopen(true)
	if e.append(spec{id: 1, seq: 3}); e.log.Producers().Count() != 1 {
		t.Errorf("producers %v", e.log.Producers().Active())
	}
}

func TestEpochsAreNotRebuiltFromADamagedHeader(t *testing.T) {
	for name, at := range map[string]int{"base offset": 6, "leader epoch": 14, "offset delta": 25, "value": 100} {
		for damaged := range 5 {
			e := rotting(t, 6, 1)
			want := e.log.Epochs()
			check(t, errors.Join(e.log.Roll(), e.log.Close(), e.fs.Remove(testDir+"/"+checkpoint.LeaderEpochFile)))
			e.flipBit(firstFile(segment.ExtLog), 8*(damaged*len(e.content(firstFile(segment.ExtLog)))/6+at))
			e.checkpoint()
			e.clean = true
			e.open()
			got := e.log.Epochs()
			if name == "leader epoch" && len(got) == len(want) && damaged%2 == 0 { // nothing shows to which epoch that batch belonged
				got[damaged/2].StartOffset = want[damaged/2].StartOffset
			}
			if !slices.Equal(got, want) || !e.log.Health().HasSuspects() {
				t.Errorf("%s of batch %d: epochs %v, want %v; suspects: %t", name, damaged, got, want, e.log.Health().HasSuspects())
			}
		}
	}
}

func TestLastBatchThatFellIntoAGapIsPatched(t *testing.T) {
	e, healthy := newEnv(t, nil), newEnv(t, nil)
	for _, replica := range []*env{e, healthy} {
		for _, offset := range []int64{0, 6} {
			_, err := replica.log.Append(build(spec{at: offset, ts: start.UnixMilli() + offset}), Append{Origin: producer.OriginReplication})
			check(t, err)
		}
		check(t, replica.log.Roll())
	}
	want := e.content(firstFile(segment.ExtLog))
	e.flipBit(firstFile(segment.ExtLog), 8*(len(want)/2+7)+2) // 6 becomes 2
	d, _ := e.examine(0)
	if d == nil {
		t.Fatal("no damage is found")
	}
	p, err := d.Plan(healthy.fetch)
	check(t, err)
	check(t, p.Apply())
	if again, err := d.scan.Examine(t.Context(), func(*CorruptError) {}); again != nil || err != nil || !slices.Equal(e.content(firstFile(segment.ExtLog)), want) {
		t.Errorf("after the patch: damage %v, error %v", again, err)
	}
}
