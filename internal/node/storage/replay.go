package storage

import (
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// replay applies the batches of a segment that is being recovered to the leader epochs and the producer state. It is
// unrelated to the replay of the journal, which has finished before.
type replay struct {
	ld      *loader
	segment *segment.Segment
	unsafe  bool
	next    int64
	last    placedBatch
	run     placedBatch // the batches since the last gap, which are all misplaced if one is

	unsyncedPos int64 // of the first batch that is not known to be on disk; -1 if there is none
}

func (ld *loader) newReplay(s *segment.Segment, from segment.Mark, unsafe bool) *replay {
	r := &replay{ld: ld, segment: s, unsafe: unsafe, next: from.Next, unsyncedPos: -1}
	if from.Pos > 0 { // the resume point confirms the offsets and the epoch of the batch before it
		leaderEpoch, _ := ld.l.epochs.History().At(from.Next - 1)
		r.last = placedBatch{end: from.Next, epoch: leaderEpoch, continuesEpoch: true}
		ld.lastEpoch, ld.lastEpochEnd = leaderEpoch, from.Next
	}
	return r
}

func (r *replay) visit(e segment.Entry) error {
	ld := r.ld
	if b, ok := e.Batch(); ok {
		r.place(b, e.Pos)
	}
	if err := ld.checkBaseOffset(e, r.next); err != nil {
		return err
	}
	if r.unsafe {
		ld.agreeOnEpoch(e.Entry, r.next)
	}
	r.next = e.LastOffset() + 1
	if r.unsyncedPos < 0 && r.next > ld.findSyncedEnd() {
		r.unsyncedPos = e.Pos
	}
	return ld.l.producers.replayOne(e.Entry, r.segment)
}

func (r *replay) prepareCut(from, to int64) error {
	return r.ld.prepareCut(r.segment, r.run, from, to)
}

// place notes where a batch lies in relation to the one before. No checksum covers its base offset or its leader epoch,
// so headers.go needs that to judge them.
func (r *replay) place(b batch.Batch, pos int64) {
	follows := r.next > r.segment.BaseOffset()
	r.ld.holes = r.ld.holes || follows && b.BaseOffset() > r.next
	continuesEpoch := b.LeaderEpoch() == r.last.epoch
	if !follows { // the batch before it is in the previous segment, if recovery has read that
		continuesEpoch = r.next > 0 && r.ld.lastEpochEnd == r.next && b.LeaderEpoch() == r.ld.lastEpoch
	}
	r.last = placedBatch{
		pos: pos, expected: r.next, base: b.BaseOffset(), end: b.LastOffset() + 1,
		epoch: b.LeaderEpoch(), continuesEpoch: continuesEpoch,
	}
	entry := epoch.Entry{Epoch: r.last.epoch, StartOffset: r.last.base}
	r.last.listed = !r.last.continuesEpoch && slices.Contains(r.ld.l.epochs.History(), entry)
	r.run.end = r.last.end
	if r.last.base != r.next {
		r.run = r.last
	}
}
