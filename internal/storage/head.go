package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/base/vfs"
	"weir/internal/protocol/batch"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/epoch"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// Head is what a log needs in place of the records that it leaves to remote storage.
type Head struct {
	LogStart  int64
	End       int64 // the first offset that will be local
	Epochs    epoch.History
	Producers []byte // the snapshot at End
}

// NewHead returns the head that ends with a remote segment, given that segment's leader epoch checkpoint and producer snapshot.
func NewHead(logStart, end int64, epochs, producers []byte) (Head, error) {
	entries, err := checkpoint.DecodeEpochs(epochs)
	if err != nil {
		return Head{}, err
	}
	list := make([]epoch.Entry, len(entries))
	for i, e := range entries {
		list[i] = epoch.Entry(e)
	}
	h := Head{LogStart: logStart, End: end, Epochs: epoch.Build(list).Below(end), Producers: producers}
	if len(h.Epochs) == 0 || !ascending(list) {
		return Head{}, errors.New("the leader epochs are missing or out of order")
	}
	_, err = producer.Decode(producers)
	return h, err
}

// Head returns the head of a log whose local start is above its log start.
func (l *Log) Head() (Head, error) {
	t := l.Tiers()
	producers, err := l.snapshotAt(t.LocalStart)
	if producers == nil {
		return Head{}, err
	}
	return Head{LogStart: t.LogStart, End: t.LocalStart, Epochs: t.Epochs.Below(t.LocalStart), Producers: producers}, nil
}

// RestartAfter is RestartAt for a tiered log: the next record gets offset h.End, and the offsets below it are remote.
// A crash or an error leaves the old log, an empty one at h.LogStart, or the new one with its epochs and producers.
func (l *Log) RestartAfter(h Head) error {
	producers, err := producer.Decode(h.Producers)
	switch {
	case err != nil:
		return err
	case !l.Tiered():
		return fmt.Errorf("%s does not use tiered storage on this broker", l.name)
	}
	if err := l.RestartAt(h.LogStart); err != nil || h.LogStart >= h.End {
		return err
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	defer l.beginCritical()()
	if err := l.saveCutHeld(); err != nil {
		return err
	}
	h.Epochs = h.Epochs.From(h.LogStart - 1)
	if err := l.storeHeadHeld(h); err != nil {
		return diskError(l.Dir(), "restart", err)
	}
	// The empty segment must be gone before the new one exists: together they would pass for a log with a gap.
	l.mu.Lock()
	err = l.doomLocked(l.mu.view.segments, noSnapshot)
	l.mu.Unlock()
	if err == nil {
		err = syncError(l.fs.SyncDir(l.Dir()))
	}
	if err := l.enterHead(h, producers, err); err != nil {
		return err
	}
	return l.flushHeld(h.End, false)
}

// storeHeadHeld writes the files of a head. While the log ends below it, Open discards them. flushMu is held.
func (l *Log) storeHeadHeld(h Head) error {
	l.epochs.Replace(nil) // after a failure the next flush overwrites the file
	path := snapshotPath(l.Dir(), h.End, "")
	err := vfs.WriteFileAtomic(l.fs, path, h.Producers)
	if err == nil {
		err = checkpoint.WriteEpochs(l.fs, filepath.Join(l.Dir(), checkpoint.LeaderEpochFile), epochLines(h.Epochs))
	}
	if err != nil {
		return errors.Join(err, ignoreMissing(l.fs.Remove(path)))
	}
	return nil
}

// enterHead gives a log whose only segment was removed the one after its head. An earlier error makes the log unusable.
func (l *Log) enterHead(h Head, producers []*producer.Producer, earlier error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.mu.view
	if v.gone != nil {
		return v.gone
	}
	if earlier != nil {
		return l.failLocked("restart", earlier)
	}
	fresh, err := l.createSegment(h.End)
	if err != nil {
		return l.failLocked("restart", err)
	}
	v.segments, v.hw, v.logEnd = []*segment.Segment{fresh}, h.End, h.End
	if v.tiering == localOnly { // it was turned off meanwhile
		v.logStart = h.End
	}
	l.epochs.Replace(h.Epochs)
	l.mu.producers.Load(producers, l.producerExpiryMs(0))
	l.mu.snapshots.offsets, l.mu.snapshots.loaded = []int64{h.End}, h.End
	l.updateUnstableLocked()
	l.publishLocked()
	l.wakeTickLocked()
	return nil
}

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
	if producers == nil && l.missHeadState() {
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

// replayInto passes over a batch that contradicts the state, as the log's own replay does.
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

// openInHead returns the first offsets, by producer, of the transactions that began in the head and are open at the first segment.
func (l *Log) openInHead(v *view) (map[int64]int64, error) {
	first := v.segments[0].BaseOffset()
	if first <= v.logStart {
		return nil, nil
	}
	_, producers, err := l.findSnapshot([]int64{first}, first, first)
	if err == nil && producers == nil && l.missHeadState() {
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
