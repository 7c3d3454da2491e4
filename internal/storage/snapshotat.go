package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"weir/internal/base/vfs"
	"weir/internal/protocol/batch"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// This file finds the producer state at the base of a segment, which uploads and local deletions need.

// snapshotAt returns the producer snapshot at the base of a segment. A missing or invalid one is derived from the log, and
// stored. If only storing it fails, it is returned together with the error.
func (l *Log) snapshotAt(base int64) ([]byte, error) {
	l.mu.Lock()
	v, cuts, offsets := l.view.Load(), l.mu.cuts, slices.Clone(l.mu.snapshots.offsets)
	l.mu.Unlock()
	if v.gone != nil || v.segments[v.floor(base)].BaseOffset() != base {
		return nil, cmp.Or(v.gone, ErrChanged)
	}
	from, producers, err := l.findSnapshot(offsets, v.segments[0].BaseOffset(), base)
	if err != nil {
		return nil, diskError(l.Dir(), "load producers", err)
	}
	if producers == nil && l.missHeadState(v) {
		return nil, ErrChanged
	}
	if from < base {
		if producers, err = l.deriveProducers(v, producers, from, base); err != nil {
			return nil, err
		}
	} else if producers != nil {
		return producer.Encode(producers), nil
	}
	raw := producer.Encode(producers)
	if err = l.storeSnapshot(base, raw, cuts); errors.Is(err, ErrChanged) {
		return nil, err
	}
	return raw, err
}

// findSnapshot returns the newest valid snapshot between two offsets, or nil at the lower one. It needs no lock.
func (l *Log) findSnapshot(offsets []int64, low, high int64) (int64, []*producer.Producer, error) {
	for _, offset := range slices.Backward(offsets) {
		if offset < low || offset > high {
			continue
		}
		raw, err := vfs.ReadFile(l.fs, snapshotPath(l.Dir(), offset, ""))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, nil, err
		}
		if producers, err := producer.Decode(raw); err == nil {
			return offset, producers, nil
		}
	}
	return low, nil, nil
}

// deriveProducers takes the producers at offset from to offset end, without those that have expired since.
func (l *Log) deriveProducers(v *view, producers []*producer.Producer, from, end int64) ([]*producer.Producer, error) {
	state := producer.New(producer.Config{})
	defer state.Close()
	state.Load(producers, 0)
	defer l.closeAgain(v.segments[v.floor(from) : v.floor(end)+1])()
	w, err := l.walkRange(v, from, end, func(e segment.Entry) error { return replayInto(state, e.Entry) })
	if err != nil && !slices.Contains(l.Segments(), w.seg) {
		return nil, ErrChanged
	}
	if err != nil {
		return nil, w.place("load producers", err)
	}
	live := map[int64]bool{}
	for _, p := range l.ActiveProducers() {
		live[p.ProducerID] = true
	}
	_, suspended := l.producersSuspendedAt()
	return slices.DeleteFunc(state.Sorted(), func(p *producer.Producer) bool { return !suspended && !live[p.ID] && !p.InTxn() }), nil
}

// replayInto skips a batch that contradicts the state, as the log's own replay does.
func replayInto(state *producer.State, e batch.Entry) (err error) {
	if _, _, refused := state.Check(e, producer.Writer{Origin: producer.OriginReplication}); refused == nil {
		err = state.Apply(e, func(producer.Aborted) error { return nil })
	}
	return err
}

// storeSnapshot durably adds a snapshot to a log that has not been truncated since it had that many cuts.
func (l *Log) storeSnapshot(offset int64, raw []byte, cuts uint64) error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.mu.Lock()
	changed := l.mu.cuts != cuts || l.mu.view.gone != nil
	l.mu.Unlock()
	if changed {
		return ErrChanged
	}
	if err := vfs.WriteFileAtomic(l.fs, snapshotPath(l.Dir(), offset, ""), raw); err != nil {
		return diskError(l.Dir(), "write a producer snapshot", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i, found := slices.BinarySearch(l.mu.snapshots.offsets, offset); !found {
		l.mu.snapshots.offsets = slices.Insert(l.mu.snapshots.offsets, i, offset)
	}
	return nil
}
