package storage

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"weir/internal/config"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/audit"
	"weir/internal/storage/epoch"
)

// A tiered log starts below its first segment: the offsets from the log start to the local start, its head, are only in remote
// storage. The log keeps their leader epochs, and a producer snapshot at the local start.
//
// Open cannot know that a log is tiered, so it takes a head for segments that are missing (inferredStart). SetConfig gives the
// head back, and SettleHead later compares it with the remote segments. Until then the log is served, but deletes nothing.

// Remote knows the remote segments of all partitions. View and Wake must not block, and may be called with a log's locks held.
type Remote interface {
	// View returns the remote segments of a partition, and whether their metadata has been read to its end.
	View(topicID uuid.UUID, partition int32) (view RemoteView, loaded bool)
	// Wake is called when a log has a new closed segment below its last stable offset, a new log start, or a settled head.
	Wake(topicID uuid.UUID, partition int32)
	// ReadState returns the leader epoch checkpoint and the producer snapshot of a segment. It may block until ctx ends.
	ReadState(ctx context.Context, topicID uuid.UUID, partition int32, s RemoteSegment) (epochs, producers []byte, err error)
	// DeletionDelay is how long the record of a deletion that a leader has decided on may take to reach the metadata.
	DeletionDelay() time.Duration
}

// RemoteView is an immutable set of the finished copies of one partition's segments.
type RemoteView interface {
	// Covered returns the end of the unbroken run, from an offset on, of copies that fit a history as a whole.
	Covered(h epoch.History, from int64) int64
	// Ranges yields, by base offset, the part of each copy that fits a history, unless that ends at or below from.
	Ranges(h epoch.History, from int64) iter.Seq2[int64, int64]
	// Copies returns a new list of all copies by base offset, whatever their epochs.
	Copies() []RemoteSegment
}

// RemoteSegment is a finished copy of the offsets from Base up to, but without, End.
type RemoteSegment struct {
	ID        uuid.UUID
	Base, End int64
	Epochs    epoch.History
}

// tiering is whether a log is tiered, and whether its head has been compared with the remote segments.
type tiering uint8

const (
	localOnly tiering = iota
	headUnsettled
	headSettled
)

// Tiers is one consistent picture of a log's two tiers.
type Tiers struct {
	Offsets
	// LocalStart is the first offset that can be read locally. It is the log start unless the log is tiered.
	LocalStart int64
	// Epochs is the whole history, which may begin one offset below the log start.
	Epochs epoch.History
	Tiered bool
	// Settled is false while LogStart and Epochs wait for the remote metadata. Nothing may be concluded from them then.
	Settled bool
}

// Tiers takes no lock.
func (l *Log) Tiers() Tiers {
	for {
		v := l.view.Load()
		t := Tiers{
			Offsets: v.offsets(), LocalStart: v.localStart(), Epochs: l.epochs.History(),
			Tiered: v.tiering != localOnly, Settled: v.tiering != headUnsettled,
		}
		if now := l.view.Load(); now.logStart == v.logStart && now.logEnd >= v.logEnd {
			return t
		}
	}
}

// Tiered reports whether the log may have records in remote storage.
func (l *Log) Tiered() bool { return l.view.Load().tiering != localOnly }

// LocalStart is the first offset that can be read locally.
func (l *Log) LocalStart() int64 { return l.view.Load().localStart() }

func (v *view) localStart() int64 {
	if v.tiering == localOnly {
		return v.logStart
	}
	return max(v.logStart, v.segments[0].BaseOffset())
}

// MovedError is a read of an offset that is in the log, but only in remote storage.
type MovedError struct {
	Name               string // topic-partition
	Offset, LocalStart int64
}

func (e *MovedError) Error() string {
	return fmt.Sprintf("offset %d of %s has moved to tiered storage; the local log starts at %d", e.Offset, e.Name, e.LocalStart)
}

// SetRemote allows the next SetConfig to make the log a tiered one. With nil it stays local, whatever its configuration.
func (l *Log) SetRemote(r Remote) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.remote = r
}

// switchTieringLocked follows remote.storage.enable.
func (l *Log) switchTieringLocked(c *config.Topic) {
	v := &l.mu.view
	wanted, ifTiered := c.RemoteStorage && l.mu.remote != nil, l.mu.ifTiered
	l.mu.ifTiered = nil
	if l.mu.snapshots.headPossible = wanted; !wanted {
		l.headStateLost.Store(false)
	}
	switch {
	case v.gone != nil:
		return
	case wanted && v.tiering == localOnly:
		l.reviseFindingsLocked(func(all audit.Findings) audit.Findings { return append(all, ifTiered...) })
		l.forgetInferredHeadLocked()
		l.noteOldCopiesLocked()
		if i := l.inferred.Load(); i != nil && i.offset == l.NextLogStart() {
			v.logStart = i.checkpointed
		}
		if v.tiering = headSettled; v.logStart < v.localStart() {
			v.tiering = headUnsettled
		}
	case !wanted && v.tiering != localOnly: // the controller allows this only with remote.log.delete.on.disable
		l.raiseLogStartLocked(v.localStart())
		v.tiering, l.mu.oldCopies = localOnly, &oldCopies{}
	case !wanted && c.RemoteDeleteOnDisable: // it may have been turned off while this node was down
		l.forgetInferredHeadLocked()
		l.mu.oldCopies = &oldCopies{}
		return
	default:
		return
	}
	l.updateUnstableLocked()
	l.publishLocked()
	l.inferred.Store(nil) // only now, or a checkpoint might store the first segment's offset
}

// forgetInferredHeadLocked drops the audit's guess that a head is missing because the leader epochs begin earlier.
func (l *Log) forgetInferredHeadLocked() {
	l.reviseFindingsLocked(func(all audit.Findings) audit.Findings {
		return slices.DeleteFunc(all, func(f audit.Finding) bool { return f.Inferred })
	})
}

// remoteView returns the log's remote segments, or nil if it is not tiered or they are not known yet.
func (l *Log) remoteView() RemoteView {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.remoteViewLocked()
}

func (l *Log) remoteViewLocked() RemoteView {
	if v := &l.mu.view; v.gone != nil || v.tiering == localOnly {
		return nil
	}
	remote, loaded := l.mu.remote.View(l.mu.topicID, l.partition)
	if !loaded {
		return nil
	}
	return remote
}

// SettleHead compares the head of a log that has just become tiered with the remote segments, once those are known, and
// reports whether it did. Audit may then report a missing head. With nothing to do it costs one atomic load.
func (l *Log) SettleHead() (bool, error) {
	if l.view.Load().tiering != headUnsettled || !l.compareHeadWithRemote() {
		return false, nil
	}
	if l.LogStartPending() {
		if err := l.applyLogStart(); err != nil && !diskFull(err) {
			return false, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := &l.mu.view; v.gone == nil && v.tiering == headUnsettled {
		v.tiering = headSettled
		l.publishLocked()
	}
	return true, nil
}

// compareHeadWithRemote revises the epochs, the findings and the log start. It returns false if the remote segments are not known yet.
func (l *Log) compareHeadWithRemote() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	remote, v := l.remoteViewLocked(), &l.mu.view
	local := v.localStart()
	if remote == nil || local == v.logStart {
		return remote != nil
	}
	// The epoch file has no checksum. If it begins above the stored log start, that must not let remote records go.
	if h := l.epochs.History(); len(h) == 0 || h[0].StartOffset > v.logStart {
		l.updateEpochs(func(h epoch.History) epoch.History { return restoreEpochs(h, remote, local).From(v.logStart - 1) })
	}
	h := l.epochs.History()
	end, some := remoteEnd(remote, h, v.logStart, local)
	l.reviseFindingsLocked(func(all audit.Findings) audit.Findings {
		return append(audit.SettleHead(all, end, some, local), contradictions(remote, h, v.logStart, local)...)
	})
	// Apache Kafka may leave the log start out of its checkpoint. The epochs now reach back as far as the remote segments do.
	if len(h) > 0 && (some || h[0].StartOffset <= local) && !l.openFindings().Has(audit.MissingHead) {
		l.requestLogStartLocked(min(h[0].StartOffset, local))
	}
	l.recordExtentLocked()
	return true
}

// remoteEnd returns the offset after the last remote record of a log between two offsets, and whether there is any.
func remoteEnd(remote RemoteView, h epoch.History, from, to int64) (end int64, some bool) {
	for base, next := range remote.Ranges(h, from) {
		if base >= to {
			break
		}
		end, some = max(end, min(next, to)), true
	}
	return end, some
}

// contradictions reports the first offset of a head that is in remote storage, but only with other leader epochs. The epoch
// file has no checksum, and a leader would take such offsets for lost and let consumers skip them.
func contradictions(remote RemoteView, h epoch.History, from, to int64) audit.Findings {
	if len(h) == 0 {
		return nil
	}
	copies := remote.Copies()
	inGap := func(end int64) audit.Findings {
		for _, s := range copies {
			if at := max(s.Base, from); at < min(s.End, end) {
				detail := fmt.Sprintf("the remote copy of offset %d has other leader epochs than the log", at)
				return audit.Findings{{Kind: audit.MissingHead, Offset: at, End: end, Detail: detail, Inferred: true}}
			}
		}
		return nil
	}
	from = max(from, h[0].StartOffset)
	for base, next := range remote.Ranges(h, from) {
		if end := min(base, to); from < end && inGap(end) != nil {
			return inGap(end)
		}
		from = max(from, next)
	}
	return inGap(to)
}

// restoreEpochs extends a history that was rebuilt from the local segments by the epochs of the remote ones. Where those
// contradict each other, as after an unclean election, the later epoch counts.
func restoreEpochs(local epoch.History, remote RemoteView, localStart int64) epoch.History {
	var entries []epoch.Entry
	for _, s := range remote.Copies() {
		for _, e := range s.Epochs.Below(localStart) {
			if len(local) == 0 || e.Epoch <= local[0].Epoch {
				entries = append(entries, e)
			}
		}
	}
	slices.SortFunc(entries, func(a, b epoch.Entry) int {
		return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.StartOffset, b.StartOffset))
	})
	return epoch.Build(append(entries, local...))
}

// acceptMissingHeadLocked requests the local start as the log start if no remote segment is left below it.
func (l *Log) acceptMissingHeadLocked() {
	if v, remote := &l.mu.view, l.remoteViewLocked(); remote != nil && v.tiering == headSettled {
		if _, some := remoteEnd(remote, l.epochs.History(), v.logStart, v.localStart()); !some {
			l.raiseLogStartLocked(v.localStart())
		}
	}
}

// CopiedFrom returns the first offset at or after from whose record is not known to be in remote storage.
func (l *Log) CopiedFrom(from int64) int64 {
	remote, h := l.remoteView(), l.epochs.History()
	if remote == nil || len(h) == 0 || from < h[0].StartOffset {
		return from
	}
	for base, end := range remote.Ranges(h, from) {
		if base > from {
			break
		}
		from = max(from, end)
	}
	return from
}

// wakeRemoteLocked tells of the changes from one view to the next that may give an upload or a deletion something to do.
func (l *Log) wakeRemoteLocked(before, v *view) {
	if before == nil || v.tiering == localOnly && before.tiering == localOnly {
		return
	}
	if v.tiering != before.tiering || v.logStart != before.logStart || v.stableBase() > before.stableBase() {
		l.mu.remote.Wake(l.mu.topicID, l.partition)
	}
}

// stableBase returns the end of the closed segments below the last stable offset.
func (v *view) stableBase() int64 { return v.segments[v.floor(v.lastStable())].BaseOffset() }
