package storage

import (
	"errors"
	"math"
	"testing"

	"weir/internal/node/storage/segment"
)

// loseEnd shortens the second segment of a log to its first batches, and returns the damage that a scan finds.
func loseEnd(t *testing.T, first, kept, lost [][]byte) (*env, *Damage) {
	e := transactional(t, first, append(kept, lost...), [][]byte{build(spec{})})
	base, size := int64(len(first)), 0
	for _, b := range kept {
		size += len(b)
	}
	e.crashAfterFlush(func() { e.cutFile(segment.Name(base, segment.ExtLog, ""), int64(size)) })
	d, _ := e.examine(base)
	if d == nil {
		t.Fatal("the examination has found no damage")
	}
	return e, d
}

func plainBatches(count int) (batches [][]byte) {
	for range count {
		batches = append(batches, build(spec{}))
	}
	return batches
}

func TestLostEndLeavesOutDeletedRecords(t *testing.T) {
	data, abort := build(spec{id: 1, txn: true}), marker(1, 0, true, 0)
	e, d := loseEnd(t, [][]byte{data}, nil, append(plainBatches(2), abort))
	e.log.SetHighWatermark(e.log.LogEnd())
	_, err := e.log.SetLogStart(2)
	check(t, err)
	if lost, ok, err := d.LostEnd(); err != nil || !ok || lost != (LostEnd{2, 4}) {
		t.Errorf("lost %v, may be given up: %t, %v", lost, ok, err)
	}
}

func TestGivingUpAnEndDropsOnlyItsAbortedTransactions(t *testing.T) {
	aborted := func(id int64) [][]byte { return [][]byte{build(spec{id: id, txn: true}), marker(id, 0, true, 0)} }
	e, d := loseEnd(t, plainBatches(1), aborted(1), aborted(2))
	check(t, d.GiveUpEnd(t.Context()))
	txns, _, err := e.log.Local().Segments()[1].Aborted(0, math.MaxInt64)
	if err != nil || len(txns) != 1 || txns[0].LastOffset != 2 {
		t.Errorf("aborted transactions %+v, %v", txns, err)
	}
}

func TestEndOfAChangedSegmentIsNotGivenUp(t *testing.T) {
	e, d := loseEnd(t, plainBatches(1), plainBatches(2), plainBatches(2))
	_, err := e.log.Truncate(2)
	check(t, err)
	if err := d.GiveUpEnd(t.Context()); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v", err)
	}
}
