package storage

import (
	"errors"
	"fmt"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// PrefixState is what a log needs in place of the records that it leaves to remote storage.
type PrefixState struct {
	LogStart  int64
	End       int64 // the first offset that will be local
	Epochs    epoch.History
	Producers []byte // the snapshot at End
}

// NewPrefixState returns the prefix that ends with a remote segment, given that segment's leader epoch checkpoint and producer snapshot.
func NewPrefixState(logStart int64, s RemoteSegment, epochs, producers []byte) (PrefixState, error) {
	entries, err := checkpoint.DecodeEpochs(epochs)
	if err != nil {
		return PrefixState{}, err
	}
	p := PrefixState{LogStart: logStart, End: s.End, Epochs: epoch.Build(entries).Below(s.End), Producers: producers}
	if len(p.Epochs) == 0 || !ascending(entries) {
		return PrefixState{}, errors.New("the leader epochs are missing or out of order")
	}
	if last, _ := p.Epochs.Last(); last.Epoch != s.LastEpoch() {
		return PrefixState{}, fmt.Errorf("its leader epochs end with %d, its metadata with %d", last.Epoch, s.LastEpoch())
	}
	_, err = producer.Decode(producers)
	return p, err
}

// State returns the prefix of a log whose local start is above its log start.
func (rp *RemotePrefix) State() (PrefixState, error) {
	t := rp.Tiers()
	producers, err := rp.producers.snapshotAt(t.LocalStart)
	if producers == nil {
		return PrefixState{}, err
	}
	return PrefixState{LogStart: t.LogStart, End: t.LocalStart, Epochs: t.Epochs.Below(t.LocalStart), Producers: producers}, nil
}

// RestartAfter is RestartAt for a tiered log: the next record gets offset p.End, and the offsets below it are remote.
// A crash or an error leaves the old log, an empty one at p.LogStart, or the new one with its epochs and producers.
func (l *Log) RestartAfter(p PrefixState) error {
	producers, err := producer.Decode(p.Producers)
	switch {
	case err != nil:
		return err
	case !l.prefix.Tiered():
		return fmt.Errorf("%s does not use tiered storage on this broker", l.name)
	}
	if err := l.RestartAt(p.LogStart); err != nil || p.LogStart >= p.End {
		return err
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	defer l.beginCritical()()
	if err := l.syncTruncationHeld(); err != nil {
		return err
	}
	p.Epochs = p.Epochs.From(p.LogStart - 1)
	if err := l.storePrefixHeld(p); err != nil {
		return diskError(l.Dir(), "restart", err)
	}
	// The empty segment must be gone before the new one exists: together they would pass for a log with a gap.
	l.mu.Lock()
	err = l.deleter.scheduleDeletionLocked(l.draft.segments, noSnapshot)
	l.mu.Unlock()
	if err == nil {
		err = syncError(l.fs.SyncDir(l.Dir()))
	}
	if err := l.enterPrefix(p, producers, err); err != nil {
		return err
	}
	return l.flusher.flushHeld(p.End, upToOffset)
}

// storePrefixHeld writes the files of a prefix. While the log ends below it, Open discards them.
func (l *Log) storePrefixHeld(p PrefixState) error {
	l.epochs.Replace(nil) // after a failure the next flush overwrites the file
	path := snapshotPath(l.Dir(), p.End, "")
	err := vfs.WriteFileAtomic(l.fs, path, p.Producers)
	if err == nil {
		err = writeEpochs(l.fs, l.Dir(), p.Epochs)
	}
	if err != nil {
		return errors.Join(err, vfs.IgnoreMissing(l.fs.Remove(path)))
	}
	return nil
}

// enterPrefix gives a log whose only segment was removed the one after its prefix. An earlier error makes the log unusable.
func (l *Log) enterPrefix(p PrefixState, producers []*producer.Producer, earlier error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	if v.gone != nil {
		return v.gone
	}
	if earlier != nil {
		return l.failLocked("restart", earlier)
	}
	fresh, err := l.createOnlySegmentLocked(p.End)
	if err != nil {
		return l.failLocked("restart", err)
	}
	v.segments, v.hw, v.logEnd = []*segment.Segment{fresh}, p.End, p.End
	l.epochs.Replace(p.Epochs)
	l.producers.loadLocked(producers, p.End)
	l.producers.snapshots.offsets = []int64{p.End}
	if !l.prefix.Tiered() { // it was turned off meanwhile
		l.raiseLogStartLocked(p.End)
	}
	l.publishLocked()
	return nil
}
