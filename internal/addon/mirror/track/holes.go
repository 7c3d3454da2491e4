package track

import (
	"fmt"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// maxMarks bounds a history. Beyond it every second mark is dropped, which can only overstate an age.
const maxMarks = 32

// stampSlack is how far a record's timestamp may be ahead of this node's clock and still count as evidence.
const stampSlack = time.Second

// mark says that the source had nothing from end on at a time.
type mark struct {
	end int64
	at  time.Time
}

// history knows when the source's offsets were written.
type history struct {
	caughtUpAt  time.Time // of the newest mark that the destination has committed, or when the copy began
	marks       []mark    // in order
	lastStampMs int64     // of the log's last batch; 0 or less if unknown
}

func (h *history) markCaughtUp(at time.Time) {
	if at.After(h.caughtUpAt) {
		h.caughtUpAt = at
	}
}

// setLastStamp takes the timestamp of a batch that was fetched at a time. One from the future would later pass for a recent one.
func (h *history) setLastStamp(stampMs int64, fetchedAt time.Time) {
	if h.lastStampMs = stampMs; stampMs > fetchedAt.Add(stampSlack).UnixMilli() {
		h.lastStampMs = 0
	}
}

func (h *history) note(end int64, at time.Time, committed int64) {
	kept := h.marks[:0]
	for i, m := range h.marks {
		if m.end <= committed {
			h.markCaughtUp(m.at)
		} else if m.end < end && (len(h.marks) < maxMarks || i%2 == 0) {
			kept = append(kept, m)
		}
	}
	h.marks = append(kept, mark{end, at})
}

// age returns how long ago, at most, the source wrote an offset or the copy began. stampMs is the timestamp of the batch before
// that offset, and the only evidence that a new leader has.
func (p *Partition) age(now time.Time, offset, stampMs int64) (age time.Duration, known bool) {
	consider := func(at time.Time) {
		if d := now.Sub(at); !at.IsZero() && d >= -stampSlack && (!known || d < age) {
			age, known = d, true
		}
	}
	consider(p.settings.Since)
	consider(p.history.caughtUpAt)
	for _, m := range p.history.marks {
		if m.end <= offset {
			consider(m.at)
		}
	}
	if stampMs > 0 {
		consider(time.UnixMilli(stampMs))
	}
	return age, known
}

// isLate reports whether the source may have removed a tombstone or marker at offset.
func (p *Partition) isLate(now time.Time, log Log, offset, stampMs int64) bool {
	if p.settings.Immutable {
		return false
	}
	age, known := p.age(now, offset, stampMs)
	return !known || log.isTooOld(age)
}

// isTooOld reports whether compaction may remove a tombstone of that age. An eighth of the retention allows for different clocks,
// and for timestamps that producers have put into the future.
func (l Log) isTooOld(age time.Duration) bool { return age >= l.DeleteRetention-l.DeleteRetention/8 }

// findLateHole returns an offset from which the entries lack records that may have been deletions, or never.
func (p *Partition) findLateHole(now time.Time, log Log, whole []byte, buf *batch.Buffers) (int64, error) {
	if len(whole) == 0 || !p.isLate(now, log, log.End, 0) {
		return never, nil
	}
	next, stampMs := log.End, p.history.lastStampMs
	for e := range each(whole) {
		from := max(next, p.settings.Accepted)
		if from <= e.LastOffset() && p.isLate(now, log, from, stampMs) {
			if complete, err := holdsAll(e, from, buf); err != nil {
				return never, err
			} else if !complete {
				return from, nil
			}
		}
		next, stampMs = e.LastOffset()+1, e.MaxTimestamp()
	}
	return never, nil
}

// holdsAll reports whether an entry has a record at each offset from from to its last.
func holdsAll(e batch.Entry, from int64, buf *batch.Buffers) (bool, error) {
	if b, ok := e.Batch(); ok && b.BaseOffset() <= from && int64(b.Count()) == b.NextOffset()-b.BaseOffset() {
		return true, nil
	}
	if err := checkCRC(e); err != nil {
		return false, err
	}
	for r, err := range e.Records(buf) {
		if err != nil {
			return false, err
		}
		if r.Offset == from {
			from++
		}
	}
	return from > e.LastOffset(), nil
}

func (p *Partition) missedDeletions(from int64) mirror.Problem {
	return mirror.Problem{Cause: mirror.Tombstones, Offset: p.sourceEnd, Message: fmt.Sprintf(
		"the source has compacted offsets from %d on, and the mirror may be further behind than delete.retention.ms: "+
			"it could miss tombstones and transaction markers", from)}
}
