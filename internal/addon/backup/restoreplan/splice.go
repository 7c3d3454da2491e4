package restoreplan

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
)

// storedLog is a partition as one point holds it.
type storedLog struct {
	point *backup.Point
	topic *backup.Topic
	backup.Log
}

func (l storedLog) String() string { return fmt.Sprintf("%s-%d", l.topic.Name, l.Partition) }

func (l storedLog) isSameSeries(other storedLog) bool {
	return l.Run == other.Run && l.Attempt == other.Attempt
}

// findFinish returns a time by which all its records had been written. Releases up to 0.6 noted only when they asked.
func (l storedLog) findFinish() time.Time {
	if l.point.Finished.IsZero() && l.Current.After(l.point.Time) {
		return l.Current
	}
	return slices.MaxFunc([]time.Time{l.point.Time, l.point.Finished}, time.Time.Compare)
}

// part is a range of a restored log. It begins where the previous one ends.
type part struct {
	source storedLog
	// added is a batch that takes the place of a source.
	added batch.Entry
	end   int64
	// cutAt is the offset from which the records of the last entry are left out.
	cutAt int64
}

const uncut = math.MaxInt64

// splice is a partition as it was at a time, made of its copies in several points.
type splice struct {
	progress
	parts []part
	// first gives the log its start, and last is the latest copy that was searched.
	first, last storedLog
	isCut       bool
	// emptiedAt is the end of a later copy that had no records, or 0.
	emptiedAt int64
	// findings are the sentences that apply to the partition.
	findings []string
}

func (s *splice) describe() backup.Log {
	l := s.first.Log
	l.State = s.State
	return l
}

func (s *splice) addPart(p part) {
	last := len(s.parts) - 1
	switch {
	case p.end <= s.first.Start, last >= 0 && p.end <= s.parts[last].end:
	case last >= 0 && p.added == nil && s.parts[last].source.topic == p.source.topic:
		s.parts[last] = p
	default:
		s.parts = append(s.parts, p)
	}
}

// addBatch appends a batch that no point holds.
func (s *splice) addBatch(entry batch.Entry) {
	s.Add(entry)
	s.addPart(part{added: slices.Clone(entry), end: s.End, cutAt: uncut})
}

// spliceLog takes the copies of a partition, the oldest first.
func (p *Past) spliceLog(ctx context.Context, copies []storedLog) (*splice, error) {
	s, err := p.begin(ctx, copies[0])
	for _, next := range copies[1:] {
		if err != nil || s.isCut {
			break
		}
		s, err = p.follow(ctx, s, next)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be searched: %w", copies[0], err)
	}
	s.missing += max(s.emptiedAt-s.End, 0)
	if p.base.Number > 0 && copies[0].point != p.base {
		s.missing += copies[0].Start
	}
	for _, l := range copies {
		s.MaxLeaderEpoch = max(s.MaxLeaderEpoch, l.MaxLeaderEpoch)
		s.MaxProducerID = max(s.MaxProducerID, l.MaxProducerID)
	}
	return s, nil
}

// begin never cuts records that a point had before the time, whatever their timestamps say.
func (p *Past) begin(ctx context.Context, l storedLog) (*splice, error) {
	s := &splice{first: l, last: l}
	since := p.base.Time
	if l.point == p.base {
		since = time.Time{}
	}
	known, isKnown := p.findKnown(l)
	// A log that began after the base is searched in any case, to compare its timestamps with that.
	if l.MaxTimestampMs < p.until.Time.UnixMilli() && since.IsZero() {
		s.State = l.State
		s.newestMs = l.MaxTimestampMs
	} else if isKnown {
		s.State = known.State
		since = known.point.Time
		s.noteIf(known.MaxTimestampMs >= p.until.Time.UnixMilli(), keptLate)
	} else {
		s.State = backup.State{End: l.Start, TotalBytes: l.DroppedBytes}
	}
	s.Open = slices.Clone(s.Open)
	s.addPart(part{source: l, end: s.End, cutAt: uncut})
	return s, p.extend(ctx, s, l, since)
}

// findKnown returns a beginning of a log that was complete before the time.
func (p *Past) findKnown(l storedLog) (storedLog, bool) {
	if l.point != p.base {
		return storedLog{}, false
	}
	if l.findFinish().Before(p.until.Time) {
		return l, true
	}
	logs := p.previous[l.topic.ID]
	if int(l.Partition) >= len(logs) {
		return storedLog{}, false
	}
	old := logs[l.Partition]
	return old, old.isSameSeries(l) && l.Start < old.End && old.End <= l.End
}

// follow continues a log with a later copy. If the cluster has replaced records since, only one of the two can count.
func (p *Past) follow(ctx context.Context, s *splice, next storedLog) (*splice, error) {
	isSame, err := p.isSameHistory(ctx, s.last, next)
	if err != nil {
		return nil, err
	}
	if !isSame {
		other, err := p.begin(ctx, next)
		if err != nil {
			return nil, err
		}
		if p.isWrittenAfter(other.newestMs, s.last.MaxTimestampMs) {
			other.noteIf(true, replacedBefore)
			return other, nil
		}
		s.isCut = true
		s.noteIf(true, replacedAfter)
		return s, nil
	}
	if len(s.Open) > 0 && s.mayLackMarkers(next) {
		s.isCut = true
		s.noteIf(true, undecided)
		return s, nil
	}
	if len(s.Open) > 0 && next.Start > s.End { // their markers may have been deleted
		s.missing += int64(len(s.Open))
		for _, marker := range backup.ListAborts(s.State) {
			s.addBatch(marker)
		}
	}
	return s, p.extend(ctx, s, next, p.base.Time)
}

// isWrittenAfter reports whether a timestamp shows that records had replaced others between the base and the time.
func (p *Past) isWrittenAfter(timestampMs, replacedMs int64) bool {
	return timestampMs >= p.base.Time.UnixMilli() && timestampMs > replacedMs
}

func (p *Past) isSameHistory(ctx context.Context, old, next storedLog) (bool, error) {
	switch {
	case next.End < old.End:
		return false, nil
	case old.isSameSeries(next), old.TotalBytes == 0, next.Start > old.Last.LastOffset, next.Last == old.Last:
		return true, nil
	}
	reader, err := p.repository.OpenLog(ctx, next.topic, next.Log, old.Last.LastOffset)
	if err != nil {
		return false, err
	}
	piece, err := reader.Next(ctx, new(backup.Buffer))
	if err != nil {
		return false, err
	}
	if err := p.checkGap(next, piece); err != nil {
		return false, err
	}
	entry, _, err := batch.NextEntry(piece.Entries)
	if err != nil {
		return false, err
	}
	return backup.AnchorOf(entry) == old.Last || backup.MayBeCompacted(entry, old.Last), nil
}

// mayLackMarkers reports whether the open transactions can neither be ended by next's markers, nor be aborted in the
// offsets before its start.
func (s *splice) mayLackMarkers(next storedLog) bool {
	if next.Start > s.End {
		return next.Start < s.End+int64(len(s.Open))
	}
	if s.last.isSameSeries(next) || !isCompacted(next.topic) {
		return false
	}
	keptMs, err := strconv.ParseInt(findOldValue(next.topic, "delete.retention.ms"), 10, 64)
	return err != nil || next.findFinish().Sub(s.last.Current).Milliseconds() >= keptMs
}

// checkGap leaves damage in the schemas to their reader, because a restore can do without them.
func (p *Past) checkGap(l storedLog, piece backup.Piece) error {
	if piece.Gap == nil || p.choice.AllowGaps || isRegistry(l.topic) {
		return nil
	}
	return fmt.Errorf("%w; add --allow-gaps to restore the rest", piece.Gap.Objects[0])
}

// extend adds the records of a copy that follow the log's end, up to the time. They were written after since.
func (p *Past) extend(ctx context.Context, s *splice, l storedLog, since time.Time) error {
	s.last = l
	if s.End >= l.End {
		return nil
	}
	if l.Start == l.End {
		s.emptiedAt = l.End
		return nil
	}
	reader, err := p.repository.OpenLog(ctx, l.topic, l.Log, s.End)
	if err != nil {
		return err
	}
	found := search{progress: s.progress, untilMs: p.until.Time.UnixMilli(), sinceMs: since.UnixMilli()}
	found.Open = slices.Clone(s.Open)
	found.latestMs = storedLog{point: p.last, Log: l.Log}.findFinish().UnixMilli()
	var buf backup.Buffer
	for !found.isOver(l.End) {
		piece, err := reader.Next(ctx, &buf)
		if err != nil {
			return err
		}
		if piece.Gap != nil && found.cut != nil {
			break
		}
		if err := p.checkGap(l, piece); err != nil {
			return err
		}
		if !fitsSeam(s, found.End, piece) {
			s.isCut = true
			s.noteIf(true, undecided)
			return nil
		}
		if err := scanPiece(&found, piece.Entries, l.End); err != nil {
			return err
		}
	}
	s.progress = found.result()
	added := part{source: l, end: s.End, cutAt: uncut}
	if found.cut != nil {
		// The next copy may show that an impossible timestamp was written before the time.
		s.isCut = !found.cut.isMisdated || l.point == p.last || s.End > found.cut.offset
		added.cutAt = found.cut.offset
	}
	s.addPart(added)
	s.noteIf(found.keepsLate, keptLate)
	s.noteIf(found.dropsEarly, droppedEarly)
	return nil
}

// fitsSeam reports whether the first piece of a copy can follow the records of another.
func fitsSeam(s *splice, offset int64, piece backup.Piece) bool {
	if len(s.parts) == 0 || offset > s.End {
		return true
	}
	if piece.Gap != nil {
		return len(s.Open) == 0
	}
	first, _, err := batch.Next(piece.Entries)
	return err != nil || first.BaseOffset() >= s.End // older formats have no base offset
}

func scanPiece(s *search, entries []byte, end int64) error {
	for len(entries) > 0 && !s.isOver(end) {
		entry, rest, err := batch.NextEntry(entries)
		if err != nil {
			return err
		}
		if err := s.scan(entry); err != nil {
			return err
		}
		entries = rest
	}
	return nil
}

func (s *splice) noteIf(applies bool, sentence string) {
	if applies {
		s.findings = append(s.findings, sentence)
	}
}
