package sim

import (
	"maps"
	"slices"
	"time"

	"weir/internal/node/storage"
)

// branches is every history of a source partition that allows unclean elections, by leader epoch. The ledger's model follows
// only the newest, but a mirror may also copy from a deposed leader that still commits alone.
type branches map[int32]*branch

// branch is the log of one leader.
type branch struct {
	batches   map[int64]entry // by base offset
	inherited int64           // the log end at the election
	start     int64
	committed int64
	end       int64
}

// observe takes what is new in a leader's log, and reports whether it is the first to lack records of earlier leaders.
func (bs branches) observe(epoch int32, o storage.Offsets, written map[int64]writtenBatch) (lost bool) {
	b, known := bs[epoch]
	if !known {
		b = &branch{batches: map[int64]entry{}, inherited: o.LogEnd, end: o.LogStart}
		// The log may start inside a batch, and the node may have written others there in a history that it has left.
		var newest time.Time
		for base := o.LogStart; base >= max(o.LogStart-maxRecords, 0); base-- {
			if w, ok := written[base]; ok && w.LastOffset() >= o.LogStart && w.at.After(newest) {
				b.end, newest = base, w.at
			}
		}
		bs[epoch] = b
	}
	for w, ok := written[b.end]; ok && b.end < o.LogEnd; w, ok = written[b.end] {
		b.batches[b.end], b.end = entryOf(w.Batch), w.NextOffset()
	}
	b.start, b.committed = o.LogStart, max(b.committed, o.HighWatermark)
	return !known && bs.loses(epoch, bs.committed())
}

// maxRecords is the most that a writer puts into a batch.
const maxRecords = 2

func (bs branches) committed() (end int64) {
	for _, b := range bs {
		end = max(end, b.committed)
	}
	return end
}

// loses reports whether an epoch's leader began without a record below an offset that an earlier leader committed.
func (bs branches) loses(epoch int32, below int64) bool {
	b := bs[epoch]
	for earlier, old := range bs {
		for _, e := range old.batches {
			if earlier < epoch && e.base < min(below, old.committed) && (e.base >= b.inherited || !b.agrees(e)) {
				return true
			}
		}
	}
	return false
}

// forked reports whether any leader lost a committed record below an offset.
func (bs branches) forked(below int64) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(bs)), func(epoch int32) bool { return bs.loses(epoch, below) })
}

// agrees reports whether the branch has the same batch, or has deleted its offsets.
func (b *branch) agrees(e entry) bool {
	own, ok := b.batches[e.base]
	return e.last < b.start || ok && own.crc == e.crc
}

func (b *branch) agreesWithAll(copied []entry) bool {
	return !slices.ContainsFunc(copied, func(e entry) bool { return !b.agrees(e) })
}

// continues reports whether one leader committed a batch after all those before it.
func (bs branches) continues(copied []entry, next entry) bool {
	for _, b := range bs {
		if own, ok := b.batches[next.base]; ok && own.crc == next.crc && next.last < b.committed && b.agreesWithAll(copied) {
			return true
		}
	}
	return false
}
