package journal

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// A checkpoint takes a sync for each log, and until it ends, all rounds must fit into the active file. If that file
// filled up first, each of thousands of logs would need a sync of its own for every few records. So the active file may
// fill only as fast as the checkpoint advances, and the rounds postpone the heaviest topics when it gets too far ahead.
//
// For example, a checkpoint has flushed 500 of 2,000 logs, so the file is on schedule at 8 of its 32 MiB. From 12 MiB
// on, the checkpoint flushes several logs at a time. From 14 MiB on, it syncs only their records. From 16 MiB on, heavy
// topics wait, and each flushed log lets another 16 KiB of them in. The file holds 40 MiB when the checkpoint ends, and
// the rest of its 48 MiB stays free for the other topics.
//
// Nothing is postponed unless a checkpoint is running, so one that fails or is canceled leaves nobody waiting.

// The active file is on schedule if it is as full as the checkpoint is complete. These constants say how far it may get
// ahead of that, in 32nds of Pace.Bytes, before a measure applies.
const (
	leadToHurry       = 4
	leadToSkipIndexes = 6
	leadToPostpone    = 8
	// Free space goes to markers first, then to the logs that have been waiting, and only then to new ones.
	leadToPostponeAgain   = 9
	leadToPostponeMarkers = 12
)

// defaultManyLogs is the size from which a checkpoint sets the pace. Fewer logs can afford syncs of their own.
const defaultManyLogs = 64

// Turn says whether a round may postpone a log.
type Turn uint8

// The values of Turn.
const (
	Now      Turn = iota // the log is never postponed
	FirstTry             // it has not waited yet
	Retry                // the last round has postponed it
)

// pacing compares the rounds with the running checkpoint. Both use it without a lock.
type pacing struct {
	used           atomic.Int64 // of the active file, after the last round
	total, flushed atomic.Int64 // logs of the checkpoint; total is 0 without one
	hasPostponed   atomic.Bool  // during this checkpoint
}

// isAhead reports whether an active file with that many bytes leads a checkpoint of many logs by more than a limit.
func (j *Journal) isAhead(used, lead int64) bool {
	total, size := j.pacing.total.Load(), j.o.Pace.Bytes
	isMany := total >= cmp.Or(j.o.Pace.ManyLogs, defaultManyLogs)
	return isMany && used > size*j.pacing.flushed.Load()/total+size*lead/32
}

// beginPacing ties the rounds to a checkpoint of that many logs, until the returned function is called.
func (j *Journal) beginPacing(logs int) (end func()) {
	p, began := &j.pacing, j.o.Clock.Now()
	p.flushed.Store(0)
	p.hasPostponed.Store(false)
	p.total.Store(int64(logs))
	return func() {
		p.total.Store(0)
		if p.hasPostponed.Load() && p.flushed.Load() == int64(logs) && j.o.OnSlowed != nil {
			took := max(j.o.Clock.Now().Sub(began), time.Millisecond)
			j.o.OnSlowed(logs, p.used.Load()*1000/took.Milliseconds())
		}
	}
}

// mustPostpone reports whether the current round leaves a log for a later one.
func (w *writer) mustPostpone(log Log, turn Turn) bool {
	used := w.active.used + int64(len(w.block))
	if turn == Now || !w.j.isAhead(used, leadToPostpone) {
		return false
	}
	topic, hasMarker := log.Classify()
	switch {
	case topic == "":
		return false
	case hasMarker && !w.j.isAhead(used, leadToPostponeMarkers):
		return false
	case turn == Retry && !w.j.isAhead(used, leadToPostponeAgain):
		return false
	}
	if w.share == 0 {
		w.share = findShare(w.active.topicBytes, w.o.Pace.Bytes/4)
	}
	return w.active.topicBytes[topic] >= w.share
}

// findShare returns how many bytes a topic may have in the file before it counts as heavy. It divides the free space
// evenly among the topics, and gives the larger ones what the smaller ones leave. So the topics below the share fit
// into that space together, however many they are.
func findShare(topicBytes map[string]int64, free int64) int64 {
	sizes := slices.Sorted(maps.Values(topicBytes))
	for i, size := range sizes {
		if share := free / int64(len(sizes)-i); size >= share {
			return cmp.Or(share, 1)
		}
		free -= size
	}
	return math.MaxInt64
}
