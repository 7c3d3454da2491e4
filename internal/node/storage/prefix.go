package storage

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/epoch"
)

// RemotePrefix owns the offsets from the log start to the local start, which are only in remote storage. The log keeps their
// leader epochs, and a producer snapshot at the local start. RemotePrefix changes no offset and no segment: it tells the Log what
// may be deleted, and where the log starts.
type RemotePrefix struct {
	*shared
	health    *Health
	epochs    *leaderEpochs
	identity  *identity
	flusher   *flusher
	local     *Local
	producers *Producers
	auditor   *auditor

	endAtOpen   int64
	aborts      atomic.Pointer[prefixAborts]
	awaitsStore atomic.Bool // local retention waits for Remote.Confirm

	// Written under mu.
	tiering   atomic.Uint32 // see mode
	remote    Remote        // nil on a node without tiered storage
	oldCopies *oldCopies    // nil unless tiering has been turned off
}

// Remote knows the remote segments of all partitions. View, Wake and Confirm must not block, and may be called with a log's locks held.
type Remote interface {
	// View returns the remote segments of a partition, and whether their metadata has been read to its end.
	View(topicID uuid.UUID, partition int32) (view RemoteView, loaded bool)
	// Wake is called when a log has a new closed segment below its last stable offset, a new log start, or a settled prefix.
	Wake(topicID uuid.UUID, partition int32)
	// Confirm returns how far, from one offset up to another, the store has lately shown that it holds a log's records.
	// It has the rest checked, so a later call may get further.
	Confirm(topicID uuid.UUID, partition int32, h epoch.History, from, to int64) int64
	// ReadState returns the leader epoch checkpoint and the producer snapshot of a segment. It may block until ctx ends.
	ReadState(ctx context.Context, topicID uuid.UUID, partition int32, s RemoteSegment) (epochs, producers []byte, err error)
	// ReadBatches passes the batches of a segment to visit, until that fails. It may block until ctx ends.
	ReadBatches(ctx context.Context, topicID uuid.UUID, partition int32, s RemoteSegment, visit func(batch.Entry) error) error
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

// LastEpoch returns the leader epoch of the segment's last record, or -1.
func (s RemoteSegment) LastEpoch() int32 {
	e, _ := s.Epochs.Last()
	return e.Epoch
}

// tiering is whether a log is tiered, and whether its prefix has been compared with the remote segments.
type tiering uint32

const (
	undecided tiering = iota // until Log.Start
	localOnly
	unsettled // the log is served, but uploads and deletes nothing until Log.SettlePrefix
	settled
)

func (rp *RemotePrefix) mode() tiering { return tiering(rp.tiering.Load()) }

// setModeLocked follows the publication of the offsets that the mode describes. Only unsettled, which promises nothing, precedes it.
func (rp *RemotePrefix) setModeLocked(mode tiering) {
	if before := tiering(rp.tiering.Swap(uint32(mode))); max(before, mode) >= unsettled {
		rp.remote.Wake(rp.identity.topicID, rp.partition)
		rp.changed()
	}
}

func (rp *RemotePrefix) settleLocked() {
	if rp.mode() == unsettled {
		rp.setModeLocked(settled)
	}
}

func (rp *RemotePrefix) unsettleLocked() {
	if rp.mode() == settled {
		rp.setModeLocked(unsettled)
	}
}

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
func (rp *RemotePrefix) Tiers() Tiers {
	for {
		mode, v := rp.mode(), rp.view.Load()
		t := Tiers{
			Offsets: v.offsets(), LocalStart: v.localStart(), Epochs: rp.epochs.History(),
			Tiered: mode >= unsettled, Settled: mode != unsettled,
		}
		if now := rp.view.Load(); now.logStart == v.logStart && now.logEnd >= v.logEnd && rp.mode() == mode {
			return t
		}
	}
}

// Tiered reports whether the log may have records in remote storage.
func (rp *RemotePrefix) Tiered() bool { return rp.mode() >= unsettled }

// enableLocked makes a log tiered whose records begin at logStart.
func (rp *RemotePrefix) enableLocked(logStart int64) {
	v := rp.view.Load()
	if rp.mode() == undecided { // later, compaction may have emptied segments
		rp.auditor.noteEmptySegmentsLocked(v)
	}
	rp.auditor.forgetInferredLocked()
	rp.noteOldCopiesLocked()
	if logStart < v.localStart() {
		rp.setModeLocked(unsettled)
	} else {
		rp.setModeLocked(settled)
	}
}

// forgetLocked gives up the prefix of a log that is to be local, and reports whether its records are lost rather than deleted.
func (rp *RemotePrefix) forgetLocked() (lost bool) {
	// The controller lets tiering end only with that setting. It may have ended while this node was down.
	if rp.Tiered() || rp.cfg.Load().RemoteDeleteOnDisable {
		rp.auditor.forgetInferredLocked()
		rp.oldCopies = &oldCopies{}
	}
	rp.producers.baseLost.Store(false) // there is no prefix for that snapshot to describe
	return !rp.Tiered() && rp.auditor.findings().Has(audit.MissingPrefix)
}

// remoteViewLocked returns the log's remote segments, or nil if it is not tiered or they are not known yet.
func (rp *RemotePrefix) remoteViewLocked() RemoteView {
	if rp.view.Load().gone != nil || !rp.Tiered() {
		return nil
	}
	remote, loaded := rp.remote.View(rp.identity.topicID, rp.partition)
	if !loaded {
		return nil
	}
	return remote
}

// SettlePrefix compares the prefix of a log that has just become tiered with the remote segments, once those are known, and
// reports whether it did. Audit may then report a missing prefix. With nothing to do it costs one atomic load.
//
// A partition's only replica corrects its leader epochs by the remote segments. Any other may be left from a discarded history.
func (l *Log) SettlePrefix(onlyReplica bool) (bool, error) {
	if l.prefix.mode() != unsettled {
		return false, nil
	}
	l.mu.Lock()
	start, known := l.prefix.compareLocked(onlyReplica)
	l.requestLogStartLocked(start)
	l.mu.Unlock()
	if !known {
		return false, nil
	}
	if l.LogStartPending() {
		if err := l.applyLogStart(); err != nil && !diskFull(err) {
			return false, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.prefix.settleLocked()
	return true, nil
}

// compareLocked revises the epochs and the findings by the remote segments, if those are known, and returns where the log starts.
func (rp *RemotePrefix) compareLocked(onlyReplica bool) (logStart int64, known bool) {
	remote, v := rp.remoteViewLocked(), rp.view.Load()
	local := v.localStart()
	if remote == nil || local == v.logStart {
		return v.logStart, remote != nil
	}
	// The epoch file has no checksum. If it begins above the stored log start, that must not let remote records go.
	if h := rp.epochs.History(); len(h) == 0 || h[0].StartOffset > v.logStart {
		rp.epochs.update(func(h epoch.History) epoch.History { return restoreEpochs(h, remote, local).From(v.logStart - 1) })
	}
	if before := rp.epochs.History(); onlyReplica && !slices.Equal(before, correctEpochs(before, remote, v)) {
		rp.logger.Warn("rebuilding leader epochs that contradict the remote segments", "partition", rp.name)
		rp.epochs.update(func(h epoch.History) epoch.History { return correctEpochs(h, remote, v) })
	}
	h := rp.epochs.History()
	end, some := remoteEnd(remote, h, v.logStart, local)
	rp.auditor.reviseLocked(func(all audit.Findings) audit.Findings {
		return append(audit.SettlePrefix(all, end, some, local), contradictions(remote, h, v.logStart, local)...)
	})
	// Apache Kafka may leave the log start out of its checkpoint. The epochs now reach back as far as the remote segments do.
	if len(h) > 0 && (some || h[0].StartOffset <= local) && !rp.auditor.findings().Has(audit.MissingPrefix) {
		return min(h[0].StartOffset, local), true
	}
	return v.logStart, true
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

// contradictions reports the first offset of a prefix that is in remote storage, but only with other leader epochs. The epoch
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
				return audit.Findings{{Kind: audit.MissingPrefix, Offset: at, End: end, Detail: detail, Inferred: true}}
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

// isGoneLocked reports whether it is certain that no record below the local start is in remote storage. Copies of
// any history count, because the log's own epochs may be wrong.
func (rp *RemotePrefix) isGoneLocked() bool {
	v, remote := rp.view.Load(), rp.remoteViewLocked()
	if remote == nil || rp.mode() != settled {
		return v.gone == nil && rp.mode() == localOnly
	}
	return !slices.ContainsFunc(remote.Copies(), func(s RemoteSegment) bool { return s.Base < v.localStart() && s.End > v.logStart })
}

// CopiedFrom returns the first offset at or after from whose record is not known to be in remote storage.
func (rp *RemotePrefix) CopiedFrom(from int64) int64 {
	rp.mu.Lock()
	remote, h := rp.remoteViewLocked(), rp.epochs.History()
	rp.mu.Unlock()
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

// wakeLocked tells of the changes from one view to the next that may give an upload or a deletion something to do.
func (rp *RemotePrefix) wakeLocked(before, v *view) {
	if rp.Tiered() && (v.logStart != before.logStart || v.stableBase() > before.stableBase()) {
		rp.remote.Wake(rp.identity.topicID, rp.partition)
	}
}

// stableBase returns the end of the closed segments below the last stable offset.
func (v *view) stableBase() int64 { return v.segments[v.floor(v.lastStable())].BaseOffset() }

func (rp *RemotePrefix) findings() audit.Findings {
	v := rp.view.Load()
	if !rp.Tiered() || !rp.producers.baseLost.Load() {
		return nil
	}
	first := v.segments[0].BaseOffset()
	detail := fmt.Sprintf("the producer snapshot at offset %d is missing or damaged, and the records before it are remote", first)
	return audit.Findings{{Kind: audit.PrefixState, Offset: first, End: first, Detail: detail}}
}
