package metalog

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// formationReport is what was last logged about why an empty voter does not stand.
type formationReport struct {
	holders  []int32
	waiting  bool
	timedOut bool
	warnAtMs int64 // when the wait for voters with metadata deserves a warning; 0: it does not wait
}

// quietElections is for how many election timeouts a voter waits without a warning. In a new cluster, the first leader
// has metadata shortly before the others.
const quietElections = 5

// reportFormation logs when that reason changes; mu is held.
func (l *Log) reportFormation() {
	holders, waiting := l.core.Formation()
	timedOut := l.core.FormationTimedOut()
	var warnAtMs int64
	if len(holders) > 0 {
		warnAtMs = cmp.Or(l.formation.warnAtMs, l.nowMs()+quietElections*l.o.Timeouts.ElectionMs)
		if l.nowMs() < warnAtMs {
			holders = nil
		}
	}
	switch was := l.formation; {
	case len(holders) > 0 && !slices.Equal(holders, was.holders):
		l.o.Logger.Warn("this voter has no metadata and others do; it waits for one of them to lead "+
			"(if they are permanently lost, restart this node)", "voters", holders, "dir", l.dir)
	case timedOut && !was.timedOut:
		l.o.Logger.Warn("starting a new, empty cluster although some voter has not responded; if the cluster exists, "+
			"stop this node and check that its volume is mounted (docs/operate/recovery.md)", "dir", l.dir)
	case waiting && !was.waiting && l.o.Timeouts.FormationMs == math.MaxInt64:
		l.o.Logger.Info("a majority of the voters has no metadata; waiting for all others, because " + keyWaitForAll + " is set")
	case waiting && !was.waiting && l.o.Timeouts.FormationMs > 0:
		l.o.Logger.Info("a majority of the voters has no metadata; waiting for the others before starting a new cluster",
			"limit", time.Duration(l.o.Timeouts.FormationMs)*time.Millisecond)
	}
	l.formation = formationReport{holders, waiting, timedOut, warnAtMs}
}
