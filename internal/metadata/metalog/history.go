package metalog

import (
	"fmt"
	"math"
	"time"

	"weir/internal/metadata/kraft"
	"weir/internal/protocol/batch"
)

// Raft compares logs by offset and epoch. That is sound while a majority of the voters keeps its disks. Voters that
// were formatted again, or restored from a backup, start a second history with the same cluster id and reuse both
// numbers. So before a replica fetches from a leader, it reads back one batch that it already has and compares the
// content. These probes are Fetch requests without a replica id, which acknowledge nothing.

// HistoryError stops a node whose committed metadata is not part of the quorum leader's log.
type HistoryError struct {
	Dir      string // of the metadata partition
	Leader   kraft.LeaderAndEpoch
	Evidence string
}

func (e *HistoryError) Error() string {
	return fmt.Sprintf("the quorum leader (node %d, epoch %d) has another metadata history than %s: %s. "+
		"This happens when voters that were newly formatted or restored from a backup elect a leader among themselves. "+
		"This node's metadata and records are unchanged. "+
		"To keep this node's history, stop the nodes of the other one and move their directories away. "+
		"To give it up, move this node's log directories away, format it and start it again. "+
		`The steps are in docs/quorum.md, "Two metadata histories"`, e.Leader.ID, e.Leader.Epoch, e.Dir, e.Evidence)
}

// probeBit marks the ids of probes among those of the core's requests.
const probeBit = 1 << 62

// history is the state of the comparison with leaders. Log.mu guards it.
type history struct {
	committed int64                // known at Open to be committed; the core's high watermark starts lower
	verified  kraft.LeaderAndEpoch // the leader that fetches may go to; zero: none
	confirmed bool                 // since Open, a leader was found to continue this log
	fetchID   uint64               // the core's latest fetch
	probes    map[uint64]func(kraft.ResponseBody)
	auditing  bool

	// A starting voter first asks who leads. Until then it does not reveal its epoch, which could depose the leader
	// of another history and make that history's majority stop instead of this node.
	surveyed   bool
	quietUntil time.Time // zero once that is over
	deferred   []func()
}

// committedEnd is the offset below which this log is known to be committed.
func (l *Log) committedEnd() int64 { return max(l.history.committed, l.core.HighWatermark()) }

// mark identifies one batch of this log.
type mark struct {
	base        int64
	end         kraft.Position
	timestampMs int64
	crc         uint32
	inSnapshot  bool // the batch is gone: only its end and timestamp are known
}

// markBefore returns the mark of the batch that ends at offset.
func (l *Log) markBefore(offset int64) (mark, error) {
	if offset <= l.store.LogStart() {
		id := *l.latest()
		head, err := readHead(l.o.FS, l.path(id))
		return mark{base: id.Offset - 1, end: id, timestampMs: head.timestampMs, inSnapshot: true}, err
	}
	raw, err := l.read(offset-1, l.store.LogEnd())
	if err != nil {
		return mark{}, err
	}
	b, _, err := batch.Next(raw)
	if err != nil {
		return mark{}, err
	}
	return mark{base: b.BaseOffset(), end: endOf(b), timestampMs: b.MaxTimestamp(), crc: b.CRC()}, nil
}

func endOf(b batch.Batch) kraft.Position {
	return kraft.Position{Offset: b.NextOffset(), Epoch: b.LeaderEpoch()}
}

// compare judges the leader's response to a probe at m. With neither result set, the response proves nothing.
func (m mark) compare(r kraft.FetchResponse, committed bool) (same bool, evidence string) {
	if evidence := m.excludedBy(r); committed && evidence != "" {
		return false, evidence
	}
	b, _, err := batch.Next(r.Records)
	switch {
	case err != nil || !b.CheckCRC():
		return false, ""
	case !m.inSnapshot && b.CRC() == m.crc, m.inSnapshot && endOf(b) == m.end && b.MaxTimestamp() == m.timestampMs:
		return true, ""
	case !committed && b.LeaderEpoch() != m.end.Epoch:
		return false, ""
	}
	stamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
	return false, fmt.Sprintf("the records at offset %d differ (here written %s in epoch %d, there %s in epoch %d)",
		m.base, stamp(m.timestampMs), m.end.Epoch, stamp(b.MaxTimestamp()), b.LeaderEpoch())
}

// excludedBy says why the positions in r rule out that the leader has the batch; "" when they do not.
func (m mark) excludedBy(r kraft.FetchResponse) string {
	ours := fmt.Sprintf("offset %d of epoch %d is committed here", m.end.Offset-1, m.end.Epoch)
	if d := r.Diverging; d != nil && (d.Epoch < m.end.Epoch || d.Offset < m.end.Offset) {
		return ours + ", and the leader does not have it"
	}
	if s := r.Snapshot; s != nil && (s.Offset >= m.end.Offset && s.Epoch < m.end.Epoch || s.Offset <= m.end.Offset && s.Epoch > m.end.Epoch) {
		return fmt.Sprintf("%s, and the leader's snapshot ends with offset %d of epoch %d", ours, s.Offset-1, s.Epoch)
	}
	return ""
}

// stopWith stops the log; Poll returns the first such error.
func (l *Log) stopWith(err error) {
	if l.err == nil {
		l.err = err
	}
}

func (l *Log) conflict(leader kraft.LeaderAndEpoch, evidence string) {
	l.stopWith(&HistoryError{Dir: l.dir, Leader: leader, Evidence: evidence})
}

// probe sends q to a leader. then gets the response, nil when none came.
func (l *Log) probe(to kraft.LeaderAndEpoch, q kraft.FetchRequest, then func(kraft.ResponseBody)) {
	q.Replica, q.Epoch, q.MaxBytes = kraft.Replica{ID: kraft.None}, to.Epoch, l.o.Timeouts.MaxFetch
	l.nextRef++
	l.history.probes[probeBit|l.nextRef] = then
	l.send(kraft.Send{To: to.ID, ID: probeBit | l.nextRef, Body: q})
}

// servedBy returns body if it is a successful fetch response of that leader.
func servedBy(leader kraft.LeaderAndEpoch, body kraft.ResponseBody) (kraft.FetchResponse, bool) {
	r, ok := body.(kraft.FetchResponse)
	return r, ok && r.Code == kraft.OK && r.Leader == leader
}

// compareWith compares the batch that ends at offset with the leader's; if the leader no longer has it, the last batch.
// Unless that stops the log, then gets the last response.
func (l *Log) compareWith(leader kraft.LeaderAndEpoch, offset int64, then func(body kraft.ResponseBody, same bool)) {
	m, err := l.markBefore(offset)
	if err != nil {
		l.stopWith(err)
		return
	}
	committed := m.end.Offset <= l.committedEnd() && m.end.Epoch <= leader.Epoch
	l.probe(leader, kraft.FetchRequest{Offset: m.base, LastEpoch: m.end.Epoch}, func(body kraft.ResponseBody) {
		r, ok := servedBy(leader, body)
		if !ok {
			then(body, false)
			return
		}
		switch same, evidence := m.compare(r, committed); {
		case evidence != "":
			l.conflict(leader, evidence)
		case !same && offset < l.store.LogEnd():
			l.compareWith(leader, l.store.LogEnd(), then)
		default:
			then(body, same)
		}
	})
}

// sendChecked sends a request of the core as soon as the history check allows.
func (l *Log) sendChecked(s kraft.Send) {
	h := &l.history
	q, fetch := s.Body.(kraft.FetchRequest)
	if !fetch {
		l.afterQuiet(func() { l.send(s) })
		return
	}
	h.fetchID = s.ID
	leader := kraft.LeaderAndEpoch{ID: s.To, Epoch: q.Epoch}
	if s.To != kraft.None && l.committedEnd() == 0 {
		h.verified = leader
	}
	if s.To == kraft.None || h.verified == leader {
		l.send(s)
		return
	}
	l.compareWith(leader, l.committedEnd(), func(body kraft.ResponseBody, same bool) {
		r, ok := servedBy(leader, body)
		switch {
		case h.fetchID != s.ID: // the core has moved on
		case !ok:
			l.respond(kraft.Response{From: s.To, ID: s.ID, Body: body})
		case r.Snapshot != nil && r.Snapshot.Offset > q.Offset && r.Snapshot.Epoch >= q.LastEpoch:
			// The logs have no batch in common, even if they meet. Only the snapshot can be compared.
			h.verified = leader
			l.respond(kraft.Response{From: s.To, ID: s.ID, Body: body})
		default:
			h.verified, h.confirmed = leader, h.confirmed || same
			l.send(s)
		}
	})
}

// respond passes a response to the core, unless it would replace committed records.
func (l *Log) respond(res kraft.Response) {
	h := &l.history
	r, answered := res.Body.(kraft.FetchResponse)
	switch epoch := l.core.State().Epoch; {
	case res.ID != h.fetchID:
	case !answered || r.Code != kraft.OK || r.Leader.Epoch != epoch:
		h.verified = kraft.LeaderAndEpoch{} // another process may answer next, with the same id and epoch
		if answered && r.Leader.Epoch < epoch {
			l.audit(r.Leader)
		}
	case l.committedEnd() == 0:
	case r.Leader != h.verified: // found through a bootstrap server: the core learns who leads and fetches again
		res.Body = kraft.FetchResponse{Head: kraft.Head{Code: kraft.NotLeader, Leader: r.Leader}}
	case r.Diverging != nil || r.Snapshot != nil:
		if r.Diverging != nil {
			h.verified = kraft.LeaderAndEpoch{} // the log will end with another batch
		}
		if m, err := l.markBefore(l.committedEnd()); err != nil {
			l.stopWith(err)
		} else if evidence := m.excludedBy(r); evidence != "" {
			l.conflict(r.Leader, evidence)
		}
	default:
		h.confirmed = true
	}
	_ = l.step(res) // kept in l.err: Poll returns it
}

// audit examines a leader that the core does not follow, because its epoch is not newer than ours.
func (l *Log) audit(leader kraft.LeaderAndEpoch) {
	h := &l.history
	if h.auditing || leader.ID < 0 || leader.ID == l.o.Self.ID || l.committedEnd() == 0 {
		return
	}
	m, err := l.markBefore(l.committedEnd())
	if err != nil {
		l.stopWith(err)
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
