package storage

import (
	"slices"
	"sync"

	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

// maxKeptAppends bounds the list of a log whose syncs hang.
const maxKeptAppends = 64

// keptAppends lists the latest appends of a log that its journal has copied; see journal.Journal.Keep. They follow
// each other without a gap, in one segment, and no truncation lies between them.
type keptAppends struct {
	mu          sync.Mutex
	segment     *segment.Segment
	truncations uint64
	list        []keptAppend
}

type keptAppend struct {
	journal.Kept
	from int64 // the log end before it
	pos  int64
}

// keepLocked gives the journal's ring a copy of an append that has just been written. The draft does not include that
// append yet, so its end is where the append begins.
func (l *Log) keepLocked(b []byte) {
	if l.journal.Journal == nil || !l.FlushesEveryRecord() {
		return
	}
	v, k := &l.draft, &l.journal.kept
	kept, isKept := l.journal.Keep(b)
	durable := l.flusher.durableEnd()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.list = slices.DeleteFunc(k.list, func(a keptAppend) bool { return a.from < durable })
	if !k.endsAt(v) || len(k.list) == maxKeptAppends {
		k.segment, k.truncations, k.list = v.active(), v.truncations, k.list[:0]
	}
	if isKept {
		k.list = append(k.list, keptAppend{Kept: kept, from: v.logEnd, pos: v.activeEnd})
	}
}

func (k *keptAppends) belongsTo(v *view) bool {
	return k.segment == v.active() && k.truncations == v.truncations
}

func (k *keptAppends) endsAt(v *view) bool {
	if len(k.list) == 0 || !k.belongsTo(v) {
		return false
	}
	last := k.list[len(k.list)-1]
	return last.pos+last.Size() == v.activeEnd
}

// copyKept fills an empty tail with the records of a view from an offset on. It reports false, and leaves the tail
// empty, if the journal has not kept all of them.
func (j *journaledLog) copyKept(t *journal.Tail, v *view, from int64) bool {
	k := &j.journal.kept
	k.mu.Lock()
	defer k.mu.Unlock()
	first := slices.IndexFunc(k.list, func(a keptAppend) bool { return a.from == from })
	if first < 0 || !k.belongsTo(v) {
		return false
	}
	run := journal.Run{Base: v.active().BaseOffset(), Pos: k.list[first].pos}
	run.Len = v.activeEnd - run.Pos
	if run.Len > maxReadTail {
		return false
	}
	bytes := t.Bytes
	for _, a := range k.list[first:] {
		var isKept bool
		bytes, isKept = j.journal.AppendKept(bytes, a.Kept)
		if !isKept {
			return false
		}
		if int64(len(bytes)) == run.Len { // the view does not show any later ones
			t.Runs, t.Bytes = append(t.Runs, run), bytes
			return true
		}
	}
	return false
}
