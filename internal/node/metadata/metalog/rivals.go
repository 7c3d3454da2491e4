package metalog

import (
	"fmt"
	"math"
	"time"

	"weir/internal/node/metadata/kraft"
)

// A leader that the core rejects gets no fetches, so its history is compared here.

// audit examines a leader that the core does not follow, because its epoch is not newer than ours.
func (l *Log) audit(leader kraft.LeaderAndEpoch) {
	h := &l.history
	if h.auditing || leader.ID < 0 || leader.ID == l.o.Self.ID || l.committedEnd() == 0 {
		return
	}
	m, err := l.markBefore(l.committedEnd())
	if err != nil {
		l.handleReadError(err, func() { l.audit(leader) })
		return
	}
	h.auditing = true
	if leader.Epoch >= m.end.Epoch {
		l.compareWith(leader, m.end.Offset, func(kraft.ResponseBody, bool) { h.auditing = false })
		return
	}
	l.watchDeposed(leader, m.end.Epoch, -1)
}

// watchDeposed watches a leader whose epoch is older than one committed here. In our history it was deposed and
// has not noticed yet, so it cannot commit anything beyond firstEnd, its log end at the first probe (-1 until then).
func (l *Log) watchDeposed(leader kraft.LeaderAndEpoch, committedEpoch int32, firstEnd int64) {
	h := &l.history
	l.probe(leader, kraft.FetchRequest{Offset: math.MaxInt64, LastEpoch: leader.Epoch}, func(body kraft.ResponseBody) {
		r, ok := servedBy(leader, body)
		switch {
		case !ok || r.Diverging == nil:
			h.auditing = false
			return
		case firstEnd < 0:
			firstEnd = r.Diverging.Offset
			l.o.Logger.Warn("quorum leader has an older epoch than this node's committed metadata; it is deposed or has another history",
				"leader", leader.ID, "epoch", leader.Epoch, "committedEpoch", committedEpoch, "dir", l.dir)
			if !h.quietUntil.IsZero() {
				h.quietUntil = l.o.Clock.Now().Add(time.Duration(l.o.Timeouts.FetchMs) * time.Millisecond)
			}
		case r.HighWatermark > firstEnd:
			l.conflict(leader, fmt.Sprintf("epoch %d is committed here, and the leader commits new records in an older one", committedEpoch))
			return
		}
		wait := kraft.FetchRequest{
			Offset:        r.Diverging.Offset,
			LastEpoch:     leader.Epoch,
			HighWatermark: r.HighWatermark,
			MaxWaitMs:     l.o.Timeouts.MaxWaitMs,
		}
		l.probe(leader, wait, func(kraft.ResponseBody) { l.watchDeposed(leader, committedEpoch, firstEnd) })
	})
}

// survey asks the other voters who leads, once, before the core's first step.
func (l *Log) survey() {
	if l.history.surveyed {
		return
	}
	l.history.surveyed = true
	set, _ := l.core.Voters()
	if l.committedEnd() == 0 || !set.Has(l.o.Self) || set.Len() == 1 {
		return
	}
	l.history.quietUntil = l.o.Clock.Now().Add(time.Duration(l.o.Timeouts.ElectionMs/2) * time.Millisecond)
	for _, v := range set.Voters() {
		if v.ID == l.o.Self.ID {
			continue
		}
		l.probe(kraft.LeaderAndEpoch{ID: v.ID}, kraft.FetchRequest{}, func(body kraft.ResponseBody) {
			if r, ok := body.(kraft.FetchResponse); ok && r.Leader.ID == v.ID && l.isRival(r.Leader) {
				l.audit(r.Leader)
			}
		})
	}
}

// isRival reports whether the core would reject this leader.
func (l *Log) isRival(leader kraft.LeaderAndEpoch) bool {
	s := l.core.State()
	return leader.Epoch < s.Epoch || leader.Epoch == s.Epoch && s.Leader != kraft.None && s.Leader != leader.ID
}

// afterQuiet runs f, with mu held, once the survey is over.
func (l *Log) afterQuiet(f func()) {
	if h := &l.history; !h.quietUntil.IsZero() {
		h.deferred = append(h.deferred, f)
		return
	}
	f()
}

// endQuiet ends the survey when it is complete or has timed out.
func (l *Log) endQuiet() (bool, error) {
	l.mu.Lock()
	defer l.release()
	h := &l.history
	if l.err != nil || h.quietUntil.IsZero() || len(h.probes) > 0 && l.o.Clock.Now().Before(h.quietUntil) {
		return false, l.err
	}
	h.quietUntil = time.Time{}
	for _, f := range h.deferred {
		f()
	}
	h.deferred = nil
	return true, l.err
}
