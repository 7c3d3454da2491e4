package metalog

import (
	"slices"
	"time"
)

const (
	// quietElections is for how many election timeouts a joining voter waits without a warning. The voters of a new
	// cluster never start at the same moment.
	quietElections = 3
	// waitWarningInterval is the time between two such warnings.
	waitWarningInterval = 30 * time.Second
)

// Awaited returns the voters for which this one waits because it is new or has lost its disk. It takes no lock.
func (l *Log) Awaited() []int32 { return slices.Clone(l.members.Load().awaited) }

// AwaitsLeader reports whether this controller is joining, and needs a leader to learn the voters. It takes no lock.
func (l *Log) AwaitsLeader() bool { return l.members.Load().awaitsLeader }

// LeaderWaitAdvice explains AwaitsLeader to the operator.
const LeaderWaitAdvice = "this controller has no file quorum-state and may not know the current voters, " +
	"so it waits for a leader; start the other controllers; " +
	`if it is the only voter, see "A controller waits for a leader" in docs/operate/recovery.md`

// reportWait logs from time to time for whom this voter waits; mu is held.
func (l *Log) reportWait() {
	awaited, now := l.core.Awaited(), l.o.Clock.Now()
	switch {
	case len(awaited) == 0 && !l.core.AwaitsLeader():
		l.warnOfWaitAt = time.Time{}
	case l.warnOfWaitAt.IsZero():
		l.warnOfWaitAt = now.Add(quietElections * time.Duration(l.o.Timeouts.ElectionMs) * time.Millisecond)
	case !now.Before(l.warnOfWaitAt):
		l.warnOfWaitAt = now.Add(waitWarningInterval)
		if l.core.AwaitsLeader() {
			l.o.Logger.Warn(LeaderWaitAdvice, "dir", l.dir)
			return
		}
		l.o.Logger.Warn("this voter is new or has lost its disk, and waits for voters that may have newer metadata; "+
			`start them, or see "A voter waits for another" in docs/operate/recovery.md`,
			"voters", awaited, "dir", l.dir)
	}
}
