package metalog

import "weir/internal/node/metadata/kraft"

// ReportSilence passes on a failure detector's verdict on the leader.
func (l *Log) ReportSilence(s kraft.Silence) {
	l.mu.Lock()
	defer l.unlock()
	if l.stall == nil || !s.Silent { // a standing verdict is repeated, and must not pile up during a stall
		_ = l.step(s) // kept in l.err: Poll returns it
	}
}
