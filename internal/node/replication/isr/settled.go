package isr

import "slices"

// Settled reports whether Propose has nothing to do, at any time and whatever becomes of the brokers, until another method
// changes the Leader. That holds if the followers in the ISR have every record, and the others have not fetched since they left it.
func (l *Leader) Settled() bool {
	if l.pending != nil || l.a.Recovering || len(l.candidates) > 0 || l.hasSpareMember() {
		return false
	}
	for _, id := range l.a.ISR {
		if p := l.follower(id); id != l.self && (p == nil || p.end != l.logEnd) {
			return false
		}
	}
	for _, id := range l.a.Replicas {
		if p := l.follower(id); p != nil && !p.removed && p.end >= 0 && !slices.Contains(l.a.ISR, id) {
			return false
		}
	}
	return true
}
