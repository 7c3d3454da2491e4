package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// This file finds the producer state at the base of a segment, which uploads and local deletions need.
//
// The base snapshot, at a tiered log's first segment, is the only trace of the producers and open transactions of its remote
// prefix. Without it the log would store duplicates and show aborted records, and its uploads would pass that on. Audit reports
// the loss, so that the replica is fetched again or repaired. Meanwhile no snapshot is written, so that the next start finds the same.

// snapshotAt returns the producer snapshot at the base of a segment. A missing or invalid one is derived from the log, and
// stored. If only storing it fails, it is returned together with the error.
func (ps *Producers) snapshotAt(base int64) ([]byte, error) {
	ps.mu.Lock()
	v, offsets := ps.view.Load(), slices.Clone(ps.snapshots.offsets)
	ps.mu.Unlock()
	if v.gone != nil || v.segments[v.floor(base)].BaseOffset() != base {
		return nil, cmp.Or(v.gone, ErrChanged)
	}
	from, producers, err := ps.findSnapshot(offsets, v.segments[0].BaseOffset(), base)
	if err != nil {
		return nil, diskError(ps.dir.Path(), "load producers", err)
	}
	if producers == nil && ps.noteMissingBase(v) {
		return nil, ErrChanged
	}
	if from < base {
		if producers, err = ps.derive(v, producers, from, base); err != nil {
			return nil, err
		}
	} else if producers != nil {
		return producer.Encode(producers), nil
	}
	raw := producer.Encode(producers)
	if err = ps.storeSnapshot(base, raw, v); errors.Is(err, ErrChanged) {
		return nil, err
	}
	return raw, err
}

// findSnapshot returns the newest valid snapshot between two offsets, or nil at the lower one. It needs no lock.
func (ps *Producers) findSnapshot(offsets []int64, low, high int64) (int64, []*producer.Producer, error) {
	for _, offset := range slices.Backward(offsets) {
		if offset < low || offset > high {
			continue
		}
		raw, err := vfs.ReadFile(ps.fs, snapshotPath(ps.dir.Path(), offset, ""))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, nil, err
		}
		if producers, err := producer.Decode(raw); err == nil {
			return offset, producers, nil
		}
	}
	return low, nil, nil
}

// derive takes the producers at offset from to offset end, without those that have expired since.
func (ps *Producers) derive(v *view, producers []*producer.Producer, from, end int64) ([]*producer.Producer, error) {
	state := producer.New(producer.Config{})
	defer state.Close()
	state.Load(producers, 0)
	defer ps.local.closeAgain(v.segments[v.floor(from) : v.floor(end)+1])()
	w, err := ps.local.walkRange(v, from, end, func(e segment.Entry) error { return replayInto(state, e.Entry) })
	if err != nil && !slices.Contains(ps.local.Segments(), w.seg) {
		return nil, ErrChanged
	}
	if err != nil {
		return nil, w.place("load producers", err)
	}
	live := map[int64]bool{}
	for _, p := range ps.Active() {
		live[p.ProducerID] = true
	}
	_, suspended := ps.health.producersSuspendedAt()
	return slices.DeleteFunc(state.Sorted(), func(p *producer.Producer) bool { return !suspended && !live[p.ID] && !p.InTxn() }), nil
}

// replayInto skips a batch that contradicts the state, as the log's own replay does.
func replayInto(state *producer.State, e batch.Entry) (err error) {
	if _, _, refused := state.Check(e, producer.Writer{Origin: producer.OriginReplication}); refused == nil {
		err = state.Apply(e, func(producer.Aborted) error { return nil })
	}
	return err
}

// storeSnapshot durably adds a snapshot to a log that has not been truncated since view v.
func (ps *Producers) storeSnapshot(offset int64, raw []byte, v *view) error {
	ps.flushMu.Lock()
	defer ps.flushMu.Unlock()
	if now := ps.view.Load(); now.truncations != v.truncations || now.gone != nil {
		return ErrChanged
	}
	if err := vfs.WriteFileAtomic(ps.fs, snapshotPath(ps.dir.Path(), offset, ""), raw); err != nil {
		return diskError(ps.dir.Path(), "write a producer snapshot", err)
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if i, found := slices.BinarySearch(ps.snapshots.offsets, offset); !found {
		ps.snapshots.offsets = slices.Insert(ps.snapshots.offsets, i, offset)
	}
	return nil
}

// openAtLocalStart returns the first offsets, by producer, of the transactions that began in the prefix and are open at the first segment.
func (ps *Producers) openAtLocalStart(v *view) (map[int64]int64, error) {
	first := v.segments[0].BaseOffset()
	if first <= v.logStart {
		return nil, nil
	}
	_, producers, err := ps.findSnapshot([]int64{first}, first, first)
	if err == nil && producers == nil && ps.noteMissingBase(v) {
		return nil, ErrChanged
	}
	open := map[int64]int64{}
	for _, p := range producers {
		if p.InTxn() {
			open[p.ID] = p.TxnStart
		}
	}
	return open, err
}

// noteMissingBaseLocked notes that no snapshot was found at or after the first segment, and reports whether that is a loss.
func (ps *Producers) noteMissingBaseLocked(logStart, first int64) bool {
	if first <= logStart {
		return false
	}
	ps.baseLost.Store(true)
	ps.onBaseLost()
	return true
}

// noteMissingBase is noteMissingBaseLocked for a log that is in use. It also returns true if the first segment of the view that was
// searched is gone, because its snapshot goes with it.
func (ps *Producers) noteMissingBase(searched *view) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	v := ps.view.Load()
	return v.segments[0] != searched.segments[0] || v.gone == nil && ps.noteMissingBaseLocked(v.logStart, v.segments[0].BaseOffset())
}

// acceptLostBase stores that the prefix has no known producers but those whose aborts the transaction indexes list.
func (ps *Producers) acceptLostBase() error {
	if !ps.baseLost.Swap(false) {
		return nil
	}
	v := ps.view.Load()
	first := v.segments[0].BaseOffset()
	txns, err := ps.local.abortedIn(v, first, first)
	if err != nil {
		ps.logger.Error("transactions that were aborted across the local start may count as committed", "partition", ps.name, "err", err)
	}
	return ps.storeSnapshot(first, AbortedSnapshot(txns), v)
}

// AbortedSnapshot returns a producer snapshot that has only these transactions open. It stands in for a snapshot that is not to
// be had: with it, their markers still get entries in the transaction indexes.
func AbortedSnapshot(txns []AbortedTxn) []byte {
	producers := make([]*producer.Producer, len(txns))
	for i, t := range txns {
		producers[i] = producer.InTxnSince(t.ProducerID, t.FirstOffset)
	}
	return producer.Encode(producers)
}
