package storage

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// crashAfterFlush opens the log as after a power cut, with all closed segments below the recovery point.
func (e *env) crashAfterFlush(meanwhile func()) {
	check(e.t, e.log.Flush(-1))
	e.checkpoint()
	e.log.Abandon()
	meanwhile()
	e.clean = false
	e.open()
}

func TestRecoveryOpensNoFileOfOlderSegments(t *testing.T) {
	countOpens := func(segments int) (opens int) {
		e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 1 })
		for range segments {
			e.append(spec{})
			e.append(spec{})
			check(t, e.log.Roll())
		}
		e.crashAfterFlush(func() { e.fs = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Open, Before: func() { opens++ }}) })
		return opens
	}
	if few, many := countOpens(5), countOpens(50); many > few {
		t.Errorf("recovery opens %d files with 5 segments, and %d with 50", few, many)
	}
}

// queryAll returns what clients can learn through the indexes. It repeats a failed query after the repair.
func (e *env) queryAll() (results []string) {
	ask := func(query func() (any, error)) {
		result, err := query()
		if errors.As(err, new(*CorruptError)) {
			for _, base := range e.log.Health().TakeSuspects() {
				e.examine(base)
			}
			result, err = query()
		}
		results = append(results, fmt.Sprint(result, err))
	}
	for offset := range e.log.LogEnd() {
		ask(func() (any, error) {
			found, _, err := e.log.Local().OffsetForTimestamp(start.UnixMilli() + offset)
			return found, err
		})
		ask(func() (any, error) {
			r, err := e.log.Read(offset, 1, e.log.LogEnd(), true)
			if err != nil {
				return nil, err
			}
			defer r.Release()
			aborted, err := e.log.Local().AbortedInRead(r, offset, offset+1)
			hides := func(t AbortedTxn) bool { return offset == 2*t.ProducerID } // each producer has one record
			return []any{r.FirstBatchOffset, r.Size, slices.ContainsFunc(aborted, hides)}, err
		})
	}
	return results
}

func TestDamagedIndexOfAClosedSegmentGivesNoWrongResultAfterACrash(t *testing.T) {
	prepare := func() *env {
		e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 100 })
		for i := range int64(3) {
			data := build(spec{id: i + 1, txn: true, ts: start.UnixMilli() + 2*i})
			for _, b := range [][]byte{data, marker(i+1, 0, i == 1, 0)} {
				_, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
				check(t, err)
			}
			e.log.SetHighWatermark(e.log.LogEnd())
		}
		check(t, errors.Join(e.log.Roll(), e.log.Flush(-1)))
		return e
	}
	intact := prepare()
	want := intact.queryAll()
	for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex} {
		for bit := range 8 * len(intact.content(firstFile(ext))) {
			e := prepare()
			e.crashAfterFlush(func() { e.flipBit(firstFile(ext), bit) })
			if got := e.queryAll(); !slices.Equal(got, want) {
				t.Fatalf("%s, bit %d: got %q, want %q", ext, bit, got, want)
			}
			e.examine(0)
			if d, rebuilt := e.examine(0); d != nil || rebuilt != nil {
				t.Fatalf("%s, bit %d: after the repair, damage %v, rebuilt %v", ext, bit, d, rebuilt)
			}
		}
	}
}

func (e *env) giveUpEnd(base int64) (lost LostEnd, ok bool) {
	e.t.Helper()
	d, _ := e.examine(base)
	if d == nil {
		e.t.Fatal("the examination has found no damage")
	}
	lost, ok, err := d.LostEnd()
	check(e.t, err)
	if ok {
		check(e.t, d.GiveUpEnd(e.t.Context()))
	}
	return lost, ok
}

func TestIndexThatPointsIntoAGapIsRebuilt(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 1 })
	for _, offset := range []int64{0, 2, 16} {
		if offset == 16 {
			check(t, e.log.Roll())
		}
		_, err := e.log.Append(build(spec{at: offset}), Append{Origin: producer.OriginReplication})
		check(t, err)
		if offset == 2 { // the next segment begins after a gap
			e.log.draft.logEnd = 16
		}
	}
	e.crashAfterFlush(func() { e.flipBit(firstFile(segment.ExtIndex), 8*3) })
	if lost, ok := e.giveUpEnd(0); !ok || lost != (LostEnd{3, 16}) {
		t.Fatalf("lost %v, %t", lost, ok)
	}
	e.reopen(true)
	if got := e.offsets(); !slices.Equal(got, []int64{0, 2, 16}) {
		t.Errorf("offsets %v", got)
	}
}

func TestEmptiedSegmentIsSkippedUnlessAbortedRecordsWouldShow(t *testing.T) {
	plain, data, abort := build(spec{}), build(spec{id: 1, txn: true}), marker(1, 0, true, 0)
	for name, c := range map[string]struct {
		first, second []byte
		skipped       bool
	}{
		"the whole transaction is lost": {plain, data, true},
		"only its marker is lost":       {data, plain, false},
	} {
		e := transactional(t, [][]byte{slices.Clone(c.first)}, [][]byte{slices.Clone(c.second), slices.Clone(abort)},
			[][]byte{build(spec{})})
		e.crashAfterFlush(func() { e.cutFile(segment.Name(1, segment.ExtLog, ""), 0) })
		if lost, ok := e.giveUpEnd(1); ok != c.skipped || lost != (LostEnd{1, 3}) {
			t.Fatalf("%s: lost %v, %t", name, lost, ok)
		}
		if c.skipped && !slices.Equal(e.offsets(), []int64{0, 3}) {
			t.Errorf("%s: offsets %v", name, e.offsets())
		}
	}
}

func TestDamagedBatchIsNoLostEnd(t *testing.T) {
	e := transactional(t, [][]byte{build(spec{}), build(spec{})})
	e.flipBit(firstFile(segment.ExtLog), 8*len(e.content(firstFile(segment.ExtLog)))-1)
	if lost, ok := e.giveUpEnd(0); ok {
		t.Errorf("%v was given up", lost)
	}
}
