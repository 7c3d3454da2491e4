package isr

import (
	"slices"
	"time"
)

// overdueAfter is the age from which a wait is reported although it has not ended.
const overdueAfter = 500 * time.Millisecond

// Wait is how long a follower took to confirm an append.
type Wait struct {
	Length  time.Duration
	Appends int64 // how many it stands for; only one append at a time is timed
}

// timedAppend is the append whose confirmation by a follower is being timed. The zero value is none.
type timedAppend struct {
	end    int64
	at     time.Time
	number int64 // see Leader.appends
}

// timeAppend begins to time the latest append for the followers that have confirmed the previous timed one.
func (l *Leader) timeAppend(logEnd int64, now time.Time) {
	l.appends++
	for _, p := range l.followers {
		if p.timed.end == 0 && p.end >= 0 && p.end < logEnd {
			p.timed = timedAppend{end: logEnd, at: now, number: l.appends}
		}
	}
}

// TakeWait returns a follower's wait that has just ended or is overdue, if any. It ignores a follower that is
// catching up, because no commit waits for that. A drained one counts, or its recovery could not be seen.
func (l *Leader) TakeWait(follower int32, now time.Time) (Wait, bool) {
	p := l.follower(follower)
	if p == nil || p.timed.end == 0 {
		return Wait{}, false
	}
	w := Wait{Length: now.Sub(p.timed.at), Appends: 1}
	switch {
	case p.end >= p.timed.end:
		w.Appends += l.appends - p.timed.number
		p.timed = timedAppend{}
	case w.Length < overdueAfter:
		return Wait{}, false
	}
	return w, slices.Contains(l.a.ISR, follower) || slices.Contains(l.drained, follower)
}
