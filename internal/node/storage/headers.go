package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// A batch's CRC covers neither its base offset nor its leader epoch, and elections compare replicas by exactly these.
// Recovery therefore checks them against what else is known.

// checkBaseOffset refuses a batch of the last segment whose base offset differs from next in one bit, and which thereby
// jumps over the high watermark. Compaction does not touch the last segment, so the likely cause is a flipped bit.
func (ld *loader) checkBaseOffset(e segment.Entry, next int64) error {
	b, ok := e.Batch()
	last, hw := ld.segments[len(ld.segments)-1], ld.past.HighWatermark
	if !ok || next < last.BaseOffset() || hw <= next || hw >= b.BaseOffset() || bits.OnesCount64(uint64(next^b.BaseOffset())) != 1 {
		return nil
	}
	return &segment.CorruptError{File: last.LogPath(), Pos: e.Pos, Reason: fmt.Sprintf("it has offset %d instead of %d", b.BaseOffset(), next)}
}

// checkedEpochs is how many of the newest epochs a start without an inventory compares with the log. Followers ask about these.
const checkedEpochs = 4

// epochsMisplaced reports whether an epoch does not begin or end where the epoch file says.
func (ld *loader) epochsMisplaced(v *view) bool {
	if ld.past.HadCleanShutdown && ld.past.Inventory != nil && v.logEnd == ld.past.RecoveryPoint { // see epochsChanged
		return false
	}
	entries, end := ld.l.epochs.History(), v.logEnd
	for _, e := range slices.Backward(entries[max(0, len(entries)-checkedEpochs):]) {
		if v.beginsElsewhere(e) || ld.endsInOtherEpoch(v, e, end) {
			ld.l.logger.Warn("rebuilding leader epochs that contradict the log", "partition", ld.l.name, "file", checkpoint.LeaderEpochFile)
			return true
		}
		end = min(end, e.StartOffset)
	}
	return false
}

// beginsElsewhere reports whether the batches around the start of e contradict it.
func (v *view) beginsElsewhere(e epoch.Entry) bool {
	if e.StartOffset <= v.localStart() || e.StartOffset >= v.logEnd {
		return false
	}
	at := v.epochAt(e.StartOffset)
	return at >= 0 && at < e.Epoch || v.epochAt(e.StartOffset-1) >= e.Epoch
}

// endsInOtherEpoch reports whether the last batch that the file assigns to e, which ends at end, belongs to another epoch.
// The batch itself may be the damaged one, so the batch before it or the inventory must confirm it.
func (ld *loader) endsInOtherEpoch(v *view, e epoch.Entry, end int64) bool {
	first := max(e.StartOffset, v.localStart())
	if end <= first {
		return false
	}
	base, last := v.batchAt(end - 1)
	switch {
	case last < 0 || last == e.Epoch:
		return false
	case slices.Contains(ld.past.Committed, audit.Epoch{Epoch: last, StartOffset: base}):
		return true
	case base <= first: // nothing can confirm it, and a log must not win an election by an epoch that it may not have
		return end == v.logEnd && last < e.Epoch
	}
	before := v.epochAt(base - 1)
	return before >= 0 && before != e.Epoch
}

// epochAt returns the leader epoch of the batch that holds offset; -1 if there is none or it is unreadable, which a read reports.
func (v *view) epochAt(offset int64) int32 {
	_, leaderEpoch := v.batchAt(offset)
	return leaderEpoch
}

// batchAt is epochAt, and also returns the batch's base offset.
func (v *view) batchAt(offset int64) (base int64, leaderEpoch int32) {
	r, ok, err := v.segments[v.floor(offset)].Read(offset, batch.HeaderLen, v.end(v.floor(offset)), false)
	if err != nil || !ok {
		return -1, -1
	}
	defer r.Region.Release()
	head, err := r.Region.AppendTo(nil)
	if err != nil || len(head) < batch.HeaderLen || r.First.BaseOffset > offset {
		return -1, -1
	}
	return r.First.BaseOffset, batch.Entry(head).LeaderEpoch()
}

// placedBatch says where recovery found a batch.
type placedBatch struct {
	pos       int64
	expected  int64 // the end of the batch before
	base, end int64

	epoch          int32
	continuesEpoch bool // the batch before it has the same
	listed         bool // the epoch file has an entry that begins with it
}

func (b placedBatch) offsetDamage() string {
	return fmt.Sprintf("it has offset %d instead of %d", b.base, b.expected)
}

// errCutEarlier means that cutBefore has cut the segment itself, which has to be recovered again.
var errCutEarlier = errors.New("the segment was cut before its last accepted batch")

// prepareCut sets aside the bytes [from, to) that recovery is about to cut. last is the run of batches before them. If
// that run began with a gap, and the cut bytes would continue the log without the gap, then the damage is really the
// run's base offset. The cut then moves before the run.
func (ld *loader) prepareCut(s *segment.Segment, last placedBatch, from, to int64) error {
	if last.base == last.expected || to-from < batch.HeaderLen {
		return ld.setAsideFrom(s, from, to)
	}
	following, err := readBaseOffset(ld.l.fs, s.LogPath(), from)
	if err != nil {
		return err
	}
	if following != last.expected+last.end-last.base {
		return ld.setAsideFrom(s, from, to)
	}
	return ld.cutBefore(s, last, to, last.offsetDamage())
}

// setAsideFrom sets aside what the log loses when the bytes [from, to) of s are cut. The later segments go before the cut: if
// this start is interrupted, the next one must still find the damage, and not a gap that it could take for compaction.
func (ld *loader) setAsideFrom(s *segment.Segment, from, to int64) error {
	if i := slices.Index(ld.segments, s); i >= ld.firstUnsafe() {
		if err := ld.dropAfter(i); err != nil {
			return err
		}
	}
	return ld.setAsideTail(s, from, to)
}

// cutUnconfirmed looks at the last batch of a log that has lost committed records, so that no later batch can confirm
// its header. It cuts that batch if its base offset or its leader epoch differs from the expected one in one bit.
//
// If the gap before the batch was real, the cut loses nothing, because the leader that compacted the gap has flushed
// the batch. The inventory tells the expected epoch only if no other program has run since it was written.
func (ld *loader) cutUnconfirmed(s *segment.Segment, last placedBatch) error {
	if last.end == 0 || last.expected < ld.past.RecoveryPoint || last.end >= ld.past.HighWatermark {
		return nil
	}
	if bits.OnesCount64(uint64(last.base^last.expected)) == 1 {
		return ld.cutBefore(s, last, s.Size(), last.offsetDamage())
	}
	committed := last.epoch
	for _, c := range ld.past.Committed {
		if c.StartOffset <= last.base {
			committed = c.Epoch
		}
	}
	// Until the first checkpoint after a lost tail, the inventory still describes the records that new ones have replaced.
	confirmed := last.continuesEpoch || last.listed
	if ld.past.RanUnderWeir && !confirmed && bits.OnesCount32(uint32(last.epoch^committed)) == 1 {
		return ld.cutBefore(s, last, s.Size(), fmt.Sprintf("it has leader epoch %d instead of %d", last.epoch, committed))
	}
	return nil
}

// cutBefore sets aside and cuts the bytes from last, whose header is wrong, up to position to. It returns errCutEarlier.
func (ld *loader) cutBefore(s *segment.Segment, last placedBatch, to int64, reason string) error {
	if last.expected < ld.past.RecoveryPoint {
		return &segment.CorruptError{File: s.LogPath(), Pos: last.pos, Reason: reason}
	}
	ld.l.logger.Warn("cutting a segment before a damaged batch", "partition", ld.l.name, "segment", s.BaseOffset(), "logEnd", last.expected, "reason", reason)
	if err := ld.setAsideFrom(s, last.pos, to); err != nil {
		return err
	}
	if _, err := s.TruncateAt(last.expected, last.pos); err != nil {
		return err
	}
	// The batch has a valid checksum, so another power cut could bring it back in place of its successors.
	if err := s.FlushRecords(); err != nil {
		return err
	}
	return errCutEarlier
}

func readBaseOffset(fsys vfs.FS, path string, pos int64) (int64, error) {
	f, err := fsys.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return 0, err
	}
	var field [8]byte
	_, err = f.ReadAt(field[:], pos)
	return int64(binary.BigEndian.Uint64(field[:])), errors.Join(err, f.Close())
}
