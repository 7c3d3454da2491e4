package metalog

import (
	"fmt"
	"time"

	"weir/internal/node/metadata/kraft"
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
		"This happens when voters that were newly formatted or rolled back elect a leader among themselves, "+
		"or when weir recover-quorum ran on older metadata than this node's (see \"Lost quorum\" in docs/operate/recovery.md). "+
		"This node's metadata and records are unchanged. "+
		"If weir recover-quorum ran on this node by mistake and the node has not led since, run it again with --undo. "+
		"To keep this node's history, stop the nodes of the other one and move their directories away. "+
		"To give it up, move this node's log directories away, format it and start it again. "+
		`The steps are in docs/operate/recovery.md, "Two metadata histories"`, e.Leader.ID, e.Leader.Epoch, e.Dir, e.Evidence)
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
		l.handleReadError(err, func() { l.compareWith(leader, offset, then) })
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
			l.handleReadError(err, func() { l.respond(res) })
			return
		} else if evidence := m.excludedBy(r); evidence != "" {
			l.conflict(r.Leader, evidence)
		}
	default:
		h.confirmed = true
	}
	_ = l.step(res) // kept in l.err: Poll returns it
}
