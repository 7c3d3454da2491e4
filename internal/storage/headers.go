package storage

import (
	"fmt"
	"math/bits"

	"weir/internal/protocol/batch"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/segment"
)

// A batch's CRC covers neither its base offset nor its leader epoch, and elections compare replicas by exactly these.
// Recovery therefore checks them against what else is known.

// checkBaseOffset refuses a batch of the last segment that is one bit away from offset next and so jumps over the
// high watermark. Compaction does not touch that segment.
func (ld *loader) checkBaseOffset(e segment.Entry, next int64) error {
	b, ok := e.Batch()
	last, hw := ld.segments[len(ld.segments)-1], ld.o.HighWatermark
	if !ok || next < last.BaseOffset() || hw <= next || hw >= b.BaseOffset() || bits.OnesCount64(uint64(next^b.BaseOffset())) != 1 {
		return nil
	}
	return &segment.CorruptError{File: last.LogPath(), Pos: e.Pos, Reason: fmt.Sprintf("it has offset %d instead of %d", b.BaseOffset(), next)}
}

// checkedEpochs is how many of the newest epochs a start after a crash compares with the log. Followers ask about these.
const checkedEpochs = 4

// epochsMisplaced reports whether an epoch does not begin where the epoch file says.
func (ld *loader) epochsMisplaced(v *view) bool {
	if ld.o.HadCleanShutdown {
		return false
	}
	entries := ld.l.epochs.Entries()
	for _, e := range entries[max(0, len(entries)-checkedEpochs):] {
		if e.StartOffset <= v.logStart || e.StartOffset >= v.logEnd {
			continue
		}
		if at := v.epochAt(e.StartOffset); at >= 0 && at < e.Epoch || v.epochAt(e.StartOffset-1) >= e.Epoch {
			ld.l.logger.Warn("rebuilding leader epochs that contradict the log", "partition", ld.l.name, "file", checkpoint.LeaderEpochFile)
			return true
		}
	}
	return false
}

// epochAt returns the leader epoch of the batch that holds offset; -1 if there is none or it is unreadable, which a read reports.
func (v *view) epochAt(offset int64) int32 {
	r, ok, err := v.segments[v.floor(offset)].Read(offset, batch.HeaderLen, v.end(v.floor(offset)), false)
	if err != nil || !ok {
		return -1
	}
	defer r.Region.Release()
	head, err := r.Region.AppendTo(nil)
	if err != nil || len(head) < batch.HeaderLen || r.First.BaseOffset > offset {
		return -1
	}
	return batch.Entry(head).LeaderEpoch()
}
