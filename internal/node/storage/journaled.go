package storage

import (
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/base/invariant"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

// maxJournaledTail is the most that a log copies to the journal at once. Beyond it, writing the bytes twice costs more
// than a sync of the log's own file, even on a slow disk.
const maxJournaledTail = 256 << 10

// maxReadTail is the most that a round copies. It exceeds maxJournaledTail because appends go on between the moment
// when a log chooses the journal and the round.
const maxReadTail = 2 * maxJournaledTail

// journalState is a log's side of its directory's journal. Rounds read it without the log's locks. A truncation holds
// those while it waits for the disk, and one round serves all logs, so it must not wait for one of them.
type journalState struct {
	*journal.Journal // may be nil

	seenAt time.Time // when isPresent last looked; only rounds use it
	kept   keptAppends

	// These two flags keep a round from copying records that a truncation is removing, which a replay would bring back.
	// Each side sets its own flag first, and then reads the other's:
	//
	//	round (viewForRound)              truncation (Log.truncate)
	//	1. set mayHaveCopies              1. set isTruncating
	//	2. if isTruncating, copy nothing  2. if mayHaveCopies, void the copies
	//
	// So at least one of them sees the other. If the round goes ahead, the void waits for that round and withdraws what
	// it has written. mayHaveCopies is never cleared; it only spares the void to logs that have never used the journal.
	mayHaveCopies, isTruncating atomic.Bool
	// hasOldCopies means that the journal has copies from before the last crash, which a truncation must void too. It
	// is fixed once the log is open.
	hasOldCopies bool
	// written is view.written as of the last sync, whether by a round or of the log's own files; see measureTail.
	written atomic.Int64
	// claim is the journal.Claim that ClaimInPlace was granted. The next SyncApart reports how long it has taken.
	claim atomic.Int32
	// markerEnd is the log end after the last append with a transaction marker.
	markerEnd atomic.Int64
	// needsOwnSync keeps the log out of the journal until it has synced its own files once. The last process may have
	// been killed between a truncation and its sync. If new records were durable only in the journal, a power cut could
	// then bring back the old ones in their place, and a replay does not overwrite intact batches. A truncation voids
	// all copies first, so only a log of which the journal knows nothing starts this way.
	needsOwnSync atomic.Bool
}

// SyncRecords makes all records survive a power cut, usually with one fsync that other logs share. It does not raise
// the recovery point, above which Weir and Apache Kafka rebuild the indexes and the producer state.
func (l *Log) SyncRecords() error { return l.syncUpTo(l.LogEnd()) }

// syncUpTo tries a round of the journal first. SyncApart then has nothing left to do, unless the journal has declined
// the log.
func (l *Log) syncUpTo(end int64) error {
	if j := l.ChooseJournal(); j != nil && l.flusher.durableEnd() < end {
		if isInPlace := l.ClaimInPlace(false); !isInPlace {
			j.Sync([]journal.Log{(*journaledLog)(l)})
		}
	}
	return l.SyncApart(end)
}

// syncInTurn is like SyncRecords, but does nothing if the journal postpones the log. The next Tick then tries again.
func (l *Log) syncInTurn() error {
	end := l.LogEnd()
	if j := l.ChooseJournal(); j != nil && SyncTogether(j, []*Log{l}, journal.FirstTry)[0] {
		return nil
	}
	return l.SyncApart(end)
}

// ChooseJournal returns the journal that can sync the log's records together with those of other logs, or nil if the
// log should use SyncApart. It does not touch the disk.
func (l *Log) ChooseJournal() *journal.Journal {
	if l.measureTail() > maxJournaledTail {
		return nil
	}
	return l.journal.Journal
}

// measureTail returns about how many bytes were appended since the last sync began.
func (l *Log) measureTail() int64 { return l.view.Load().written - l.journal.written.Load() }

// ClaimInPlace reports whether the log should use SyncApart although it has chosen a journal, because the disk can
// afford to write its records only once. The caller says whether it has other logs for the same round.
func (l *Log) ClaimInPlace(hasOthers bool) bool {
	if l.journal.Journal == nil {
		return true
	}
	claim := l.journal.ClaimInPlace((*journaledLog)(l), l.measureTail(), hasOthers)
	l.journal.claim.Store(int32(claim))
	return claim != journal.NoClaim
}

// SyncTogether syncs the records of logs for which ChooseJournal has returned j. It leaves out those that the journal
// declines, and all after an error. SyncApart then syncs them, or returns that error. It reports for each log whether
// the journal has postponed it instead, in which case the caller tries again soon.
func SyncTogether(j *journal.Journal, logs []*Log, turn journal.Turn) (postponed []bool) {
	waiting, places := make([]journal.Log, 0, len(logs)), make([]int, 0, len(logs))
	for i, l := range logs {
		if l.journal.Journal == j && l.flusher.durableEnd() < l.LogEnd() {
			waiting, places = append(waiting, (*journaledLog)(l)), append(places, i)
		}
	}
	postponed = make([]bool, len(logs))
	if len(waiting) > 0 {
		for k, isPostponed := range j.SyncOrPostpone(waiting, turn) {
			postponed[places[k]] = isPostponed
		}
	}
	return postponed
}

// noteMarkers records whether appended batches, which end at an offset, include a transaction marker. Consumers with
// read_committed wait for markers, so a journal that postpones logs prefers those that have one.
func (l *Log) noteMarkers(batches []byte, end int64) {
	for len(batches) > 0 {
		e, rest, err := batch.NextEntry(batches)
		if err != nil { // the append has checked them
			return
		}
		if b, ok := e.Batch(); ok && b.IsControl() {
			l.journal.markerEnd.Store(end)
			return
		}
		batches = rest
	}
}

// AwaitsMarkerSync reports whether a transaction marker is among the records that are not durable.
func (l *Log) AwaitsMarkerSync() bool {
	end := l.journal.markerEnd.Load()
	return l.flusher.durableEnd() < end && end <= l.LogEnd() // a truncation may have removed it
}

// SyncApart syncs the records in the log's own files, apart from the journal's rounds. It does nothing if they are
// already durable up to end.
func (l *Log) SyncApart(end int64) error {
	if l.flusher.durableEnd() >= end {
		return nil
	}
	sync := func() error {
		l.journal.written.Store(l.view.Load().written)
		return l.flusher.flush(end, allRecords)
	}
	if l.journal.Journal == nil {
		return sync()
	}
	if err := l.journal.Err(); err != nil {
		return l.journalError(err)
	}
	return l.journal.SyncApart(func() error {
		claim, began := journal.Claim(l.journal.claim.Swap(0)), l.clock.Now()
		defer func() { l.journal.Settle(claim, l.clock.Now().Sub(began)) }()
		return sync()
	})
}

func (l *Log) journalError(err error) error {
	// The directory has failed or is closed, and its logs are about to follow.
	if errors.Is(err, journal.ErrStopped) {
		return ErrClosed
	}
	return diskError(l.Dir(), "flush", err)
}

// noteSynced follows a sync of the records in the log's own files.
func (l *Log) noteSynced() {
	l.journal.needsOwnSync.Store(false)
	if l.journal.Journal != nil {
		l.journal.NoteSynced((*journaledLog)(l))
	}
}

// syncAndVoidHeld precedes a change to the segments that begin below an offset, which a replay would otherwise undo. It
// voids their copies in the journal. Those may be the only durable ones, so it first syncs the segments.
func (l *Log) syncAndVoidHeld(below int64) error {
	v := l.view.Load()
	if !l.journal.mayHaveCopies.Load() && !l.journal.hasOldCopies || v.gone != nil {
		return nil
	}
	if l.flusher.reached(allRecords) < v.nextOffset(v.floor(below-1)) {
		if err := l.flusher.flushHeld(v.logEnd, allRecords); err != nil {
			return err
		}
	}
	return l.journalError(l.journal.Void((*journaledLog)(l), below))
}

// RetireFromJournal voids all copies of a log whose folder has been renamed or removed, without waiting. Before another
// log takes the name, the caller must wait with journal.Journal.AwaitVoids, or a replay could write the old records
// into the new log.
func (l *Log) RetireFromJournal() {
	if l.journal.Journal != nil {
		l.journal.Retire((*journaledLog)(l))
	}
}

// journaledLog is a Log as its journal sees it.
type journaledLog Log

// Describe implements journal.Log.
func (j *journaledLog) Describe() (folder string, topicID uuid.UUID, isNew bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.name, j.identity.topicID, j.identity.topicIDUnsaved || j.identity.unsyncedDir
}

// Classify implements journal.Log. Offset commits and the states of transactions never wait for other topics.
func (j *journaledLog) Classify() (topic string, hasMarker bool) {
	if config.HoldsState(j.topic) {
		return "", false
	}
	return j.topic, (*Log)(j).AwaitsMarkerSync()
}

// viewForRound returns the view from which a round may copy, or nil if the log has to sync its own files. A replay
// finds a log by the name of its folder and by its topic id. So a log without an id stays out, and so does one whose
// folder has another name, such as the copy of a move between disks.
func (j *journaledLog) viewForRound() *view {
	// TopicID takes the log's lock, which a truncation may hold for long. So it is checked only before the first copy,
	// and not during a truncation.
	isFirst := !j.journal.mayHaveCopies.Load()
	if isFirst && (j.journal.isTruncating.Load() || (*Log)(j).TopicID().IsZero()) {
		return nil
	}
	j.journal.mayHaveCopies.Store(true)
	isRenamed := filepath.Base(j.dir.Path()) != j.name
	if j.journal.isTruncating.Load() || j.journal.needsOwnSync.Load() || isRenamed {
		return nil
	}
	if v := j.view.Load(); v.gone == nil {
		return v
	}
	return nil
}

// FindSynced implements journal.Log.
func (j *journaledLog) FindSynced() (base, end int64, ok bool) {
	v := j.viewForRound()
	if v == nil {
		return 0, 0, false
	}
	return v.active().BaseOffset(), j.flusher.reached(allRecords), true
}

// ReadTail implements journal.Log. It reports no errors, but declines after any. The log then syncs its own files, and
// that sync reports the error if it lasts.
func (j *journaledLog) ReadTail(t *journal.Tail) bool {
	v := j.viewForRound()
	from := j.flusher.durableEnd()
	if v == nil || from >= v.logEnd || from < v.segments[0].BaseOffset() {
		return false
	}
	isFilled := j.copyKept(t, v, from)
	if !isFilled {
		isFilled = readBack(t, v, from)
	}
	if !isFilled || !j.isPresent(v) {
		return false
	}
	t.End = v.logEnd
	j.journal.written.Store(v.written)
	return true
}

// readBack fills an empty tail from the files, with the records of a view from an offset on. It reports whether that
// has worked.
func readBack(t *journal.Tail, v *view, from int64) bool {
	for i := v.floor(from); i < len(v.segments); i++ {
		if !appendRun(t, v.segments[i], from, v.end(i)) {
			return false
		}
	}
	// If the disk has refused a page and Linux has dropped it, the read returns other bytes. The checksums keep those
	// from counting as durable.
	return len(t.Runs) > 0 && segment.MeasureIntact(t.Bytes) == len(t.Bytes)
}

// isPresent reports false if another program has removed the active segment, because a replay could then not restore
// the records. It looks only once a second, since looking costs as much as the copy.
func (j *journaledLog) isPresent(v *view) bool {
	now := j.clock.Now()
	if now.Sub(j.journal.seenAt) < time.Second {
		return true
	}
	if v.active().CheckPresent() != nil {
		return false
	}
	j.journal.seenAt = now
	return true
}

// appendRun adds the batches of a segment from an offset on, up to a position. It reports whether that has worked.
func appendRun(t *journal.Tail, s *segment.Segment, from, end int64) bool {
	if end == 0 {
		return true
	}
	read, found, err := s.Read(from, end, end, false)
	if err != nil || !found {
		return err == nil
	}
	region := read.Region
	defer region.Release()
	if int64(len(t.Bytes))+region.N > maxReadTail {
		return false
	}
	t.Runs = append(t.Runs, journal.Run{Base: s.BaseOffset(), Pos: region.Off, Len: region.N})
	t.Bytes, err = region.AppendTo(slices.Grow(t.Bytes, int(region.N)))
	return err == nil
}

// MarkDurable implements journal.Log.
func (j *journaledLog) MarkDurable(end int64) {
	// The log ends earlier only if a truncation has passed the round, which journalState rules out.
	if before, logEnd := j.flusher.journaledEnd.Load(), (*Log)(j).LogEnd(); end <= before || end > logEnd {
		invariant.Check(false, "%s: a round confirms %d after %d, and the log ends at %d", j.name, end, before, logEnd)
	}
	j.flusher.journaledEnd.Store(end)
	j.changed()
}

// Flush implements journal.Log. It fails the checkpoint only if the disk has failed, or if a shortage has kept the
// records from being synced. Missing indexes do not matter, since recovery rebuilds them. The replica learns of an
// error through the log's WriteBehind.
func (j *journaledLog) Flush(end int64, all bool) error {
	l := (*Log)(j)
	defer l.local.closeAgain([]*segment.Segment{l.view.Load().active()})()
	err := l.flusher.flush(end, allRecords)
	hasRecords := err == nil
	if hasRecords && all {
		err = l.flusher.flush(end, wholeLog)
	}
	// The indexes are not synced yet. This puts the log on the list of a later checkpoint.
	if l.RecoveryPoint() < end {
		l.noteSynced()
	}
	if w := l.behind.Load(); w != nil && !errors.Is(err, ErrClosed) {
		w.report(l, err)
	}
	switch {
	case DiskFailed(err), Transient(err) && !hasRecords:
		return err
	case hasRecords:
		return nil
	}
	return journal.ErrGivenUp
}
