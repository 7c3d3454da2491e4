package metalog

import (
	"time"

	"weir/internal/node/metadata/kraft"
)

// Stats is a node's place in the quorum, and what it has counted since the log was opened.
type Stats struct {
	Role       kraft.Role
	Voter      bool
	Vote       int32 // in the current epoch; kraft.None without one
	Appended   int64 // records, as the leader
	Fetched    int64 // records, from a leader
	Requests   int64
	Responses  int64
	Commits    int64 // appends that were timed: one at a time
	CommitTime time.Duration
}

// timedAppend is the append whose commit is being timed.
type timedAppend struct {
	end kraft.Position
	at  time.Time // zero: there is none
}

// Stats returns the current statistics.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	voters, _ := l.core.Voters()
	s.Role, s.Voter, s.Vote = l.core.Role(), voters.Has(l.o.Self), l.core.State().Voted.ID
	return s
}

func (l *Log) countAppend(base int64, end kraft.Position) {
	l.stats.Appended += end.Offset - base
	if l.timed.at.IsZero() {
		l.timed = timedAppend{end, l.o.Clock.Now()}
	}
}

func (l *Log) countCommit() {
	switch {
	case l.timed.at.IsZero():
	case l.core.State().Epoch != l.timed.end.Epoch:
		l.timed = timedAppend{}
	case l.core.HighWatermark() >= l.timed.end.Offset:
		l.stats.Commits++
		l.stats.CommitTime += l.o.Clock.Now().Sub(l.timed.at)
		l.timed = timedAppend{}
	}
}
