package storage

import (
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

// maxJournaledTail is the most that a log copies to the journal at once. Beyond it, writing the bytes twice costs more
// than a sync of the log's own file, even on a slow disk.
const maxJournaledTail = 256 << 10

// maxReadTail allows for what has arrived since the log chose the journal.
const maxReadTail = 2 * maxJournaledTail

// journalState is a log's side of its directory's journal.
type journalState struct {
	*journal.Journal // may be nil

	seenAt time.Time // see isPresent; only rounds use it
	kept   keptAppends

	// entered is set by a round before it checks barred, and a truncation sets barred before it checks entered. So
	// either the round leaves the log alone, or the truncation voids what the round writes.
	entered, barred atomic.Bool
	// isHeir means that the journal has copies of the last run, which need a void as well. It is fixed once open.
	isHeir bool
	// written is view.written at the last sync of either kind.
	written atomic.Int64
	// claim is the journal.Claim that the next SyncApart settles.
	claim atomic.Int32
	// markerEnd is the log end after the last append with a transaction marker.
	markerEnd atomic.Int64
	// mayBeCut keeps the log out until it has synced its own files. A killed process may have left a truncation
	// unsynced, and a power cut would then bring back old records where a replay expects none. The journal held no
	// copy of such a log.
	mayBeCut atomic.Bool
}

// SyncRecords makes all records survive a power cut, usually with one fsync that other logs share. It does not raise
// the recovery point, above which Weir and Apache Kafka rebuild the indexes and the producer state.
func (l *Log) SyncRecords() error { return l.syncUpTo(l.LogEnd()) }

func (l *Log) syncUpTo(end int64) error {
	if j := l.ChooseJournal(); j != nil && l.flusher.durableEnd() < end {
		if isInPlace := l.ClaimInPlace(false); !isInPlace {
			j.Sync([]journal.Log{(*journaledLog)(l)})
		}
	}
	return l.SyncApart(end)
}

// syncInTurn is like SyncRecords, but does nothing if the journal postpones the log.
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
		for k, isPostponed := range j.Offer(waiting, turn) {
			postponed[places[k]] = isPostponed
		}
	}
	return postponed
}

// noteMarkers lets a transaction marker among appended batches, which end at an offset, pass the postponed logs.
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

// SyncApart syncs the log's own files, unless its records are already durable up to an offset.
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
	if errors.Is(err, journal.ErrStopped) { // the directory has failed or is closed, and its logs are about to follow
		return ErrClosed
	}
	return diskError(l.Dir(), "flush", err)
}

func (l *Log) noteSynced() {
	l.journal.mayBeCut.Store(false)
	if l.journal.Journal != nil {
		l.journal.NoteSynced((*journaledLog)(l))
	}
}

// leaveJournalHeld precedes a change to the segments that begin below an offset, which a replay must not undo. It
// syncs their records, and then voids their copies.
func (l *Log) leaveJournalHeld(below int64) error {
	v := l.view.Load()
	if !l.journal.entered.Load() && !l.journal.isHeir || v.gone != nil {
		return nil
	}
	if l.flusher.reached(allRecords) < v.nextOffset(v.floor(below-1)) {
		if err := l.flusher.flushHeld(v.logEnd, allRecords); err != nil {
			return err
		}
	}
	return l.journalError(l.journal.Void((*journaledLog)(l), below))
}

// RetireFromJournal follows the renaming or removal of the log's folder. Before another log takes its name, the caller
// awaits that; see journal.Journal.AwaitVoids.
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

// enter returns the view from which a round may copy, or nil. A replay finds a log by its name and its topic id, so
// the copy of a move and a log without an id stay out.
func (j *journaledLog) enter() *view {
	// TopicID takes the log's lock, which a truncation may hold for long.
	isFirst := !j.journal.entered.Load()
	if isFirst && (j.journal.barred.Load() || (*Log)(j).TopicID().IsZero()) {
		return nil
	}
	j.journal.entered.Store(true)
	if j.journal.barred.Load() || j.journal.mayBeCut.Load() || filepath.Base(j.dir.Path()) != j.name {
		return nil
	}
	if v := j.view.Load(); v.gone == nil {
		return v
	}
	return nil
}

// FindSynced implements journal.Log.
func (j *journaledLog) FindSynced() (base, end int64, ok bool) {
	v := j.enter()
	if v == nil {
		return 0, 0, false
	}
	return v.active().BaseOffset(), j.flusher.reached(allRecords), true
}

// ReadTail implements journal.Log. It declines after any error, which the log's own sync then meets or not.
func (j *journaledLog) ReadTail(t *journal.Tail) bool {
	v := j.enter()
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
	// A page that the disk has refused may have left the page cache, and must then never count as durable.
	return len(t.Runs) > 0 && segment.MeasureIntact(t.Bytes) == len(t.Bytes)
}

// isPresent reports false if another program has removed the active segment, where a replay could not put records. It
// looks once a second, because that costs as much as the copy.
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
	j.flusher.journaledEnd.Store(end)
	j.changed()
}

// Flush implements journal.Log. The replica hears of an error through the log's WriteBehind.
func (j *journaledLog) Flush(end int64, all bool) error {
	l := (*Log)(j)
	defer l.local.closeAgain([]*segment.Segment{l.view.Load().active()})()
	err := l.flusher.flush(end, allRecords)
	hasRecords := err == nil
	if hasRecords && all {
		err = l.flusher.flush(end, wholeLog)
	}
	if l.RecoveryPoint() < end { // so that a later checkpoint does the rest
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
