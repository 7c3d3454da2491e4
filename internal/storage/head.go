package storage

import (
	"errors"
	"fmt"
	"path/filepath"

	"weir/internal/base/vfs"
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
	fresh, err := l.createOnlySegmentLocked(h.End)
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
