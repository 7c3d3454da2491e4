package sim

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

const oldTransactionalID = "veteran"

// publisher is a producer in a mirror run. It gets its ids from its cluster, so those of the two clusters collide, and it
// writes to all partitions, so a failover can split its transactions.
type publisher struct {
	w             *World
	lanes         int32
	transactional bool
	txnID         *string // for its first id
	pid           int64
	legs          []*writer // one for each partition that it has used with this id
	values        int
}

// startPublishers lets producers and a consumer work on all writable partitions, until the side stops writing.
func (s *side) startPublishers() {
	if s.writing {
		return
	}
	s.writing = true
	for i := range 3 {
		p := &publisher{w: s.w, lanes: s.newLanes(), transactional: i == 0 || i == 1 && s.w.oneIn(2)}
		if i == 0 && s.oldTxnPID >= 0 {
			p.txnID = new(oldTransactionalID)
		}
		s.startClient(p.run)
	}
	s.startClient(s.commitOffsets)
}

func (s *side) startClient(run func()) {
	s.busy++
	s.w.clients.Go(func() {
		run()
		s.busy--
	})
}

func (s *side) newLanes() int32 {
	s.lanes++
	return -100 - s.lanes
}

// writable returns the partitions that producers should be able to write to.
func (s *side) writable() []*ledger {
	return slices.DeleteFunc(slices.Clone(s.w.ledgers), func(l *ledger) bool { return l.kind.internal() || l.closed || l.mirror.active() })
}

func (p *publisher) run() {
	w, s := p.w, p.w.side
	p.renew()
	for pace := int(w.set.Pace.Milliseconds()); s.writing; w.pause(pace/2, pace*2) {
		targets := s.writable()
		if len(targets) == 0 {
			continue
		}
		c := p.leg(oneOf(w.random(), targets...))
		var batches []pendingBatch
		for range 1 + w.random().IntN(w.set.Window) {
			c.values = p.values
			batches, p.values = append(batches, c.build()), c.values
			s.built[batch.Batch(batches[len(batches)-1].raw).CRC()] = true
		}
		c.inTxn = c.transactional
		stored := c.send(batches)
		retire := !stored || w.oneIn(8) // a collision loses a write only if the mirrored producer wrote few batches
		if retire || w.oneIn(4) {
			p.endTxn(stored && !w.oneIn(3), retire || w.oneIn(2))
		}
		if retire {
			p.renew()
		}
	}
	p.endTxn(w.oneIn(2), true)
}

func (p *publisher) leg(l *ledger) *writer {
	i := slices.IndexFunc(p.legs, func(c *writer) bool { return c.l == l })
	if i < 0 {
		i = len(p.legs)
		p.legs = append(p.legs, &writer{
			w: p.w, l: l, lanes: p.lanes, transactional: p.transactional && l.kind.transactional(), next: sentBatch{pid: p.pid},
		})
	}
	return p.legs[i]
}

func (p *publisher) endTxn(commit, bump bool) {
	for _, c := range p.legs {
		if c.inTxn {
			c.endTxn(commit, bump)
		}
	}
}

func (p *publisher) renew() {
	s := p.w.side
	p.pid, p.legs = s.initProducer(p.lanes, p.txnID), nil
	if p.txnID != nil && p.pid != s.oldTxnPID {
		p.w.count.RenewedIDs++
	}
	p.txnID = nil
}

// initProducer asks for a producer id until it gets one.
func (s *side) initProducer(lanes int32, txnID *string) (pid int64) {
	for w := s.w; ; w.pause(5, 40) {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 4, txnID, txnMs
		var failed error
		responded := false
		w.call(laneKey{lanes, w.anyNode().id, "init"}, req, func(n *node, r kmsg.Response) int16 {
			res := r.(*kmsg.InitProducerIDResponse)
			if res.ErrorCode == 0 && !responded {
				pid = res.ProducerID
				known := n.q.Images().Image().Mirrors()
				s.fresh[pid] = known.NumLinks() > 0 && known.RetiredBelow() >= s.mirrors().RetiredBelow()
			}
			return res.ErrorCode
		}, func(err error) { failed, responded = err, true })
		if w.clients.Until(func() bool { return responded }); failed == nil {
			return pid
		}
	}
}

// reserveIDs takes ids before the link exists. They are those that the source gives to its first producers.
func (s *side) reserveIDs() {
	lanes := s.newLanes()
	if s.w.set.Mirror.OldTxnID {
		s.oldTxnPID = s.initProducer(lanes, new(oldTransactionalID))
	}
	for range 5 {
		s.oldIDs = append(s.oldIDs, s.initProducer(lanes, nil))
	}
}

// intrude sends records and markers to mirrors, and writes with old ids to those that have ended.
func (s *side) intrude() {
	w, lanes, used := s.w, s.newLanes(), map[*ledger]int{}
	for values := 0; !w.isEnding; w.pause(40, 200) {
		targets := slices.DeleteFunc(slices.Clone(w.ledgers), func(l *ledger) bool { return l.mirror == nil })
		if len(targets) == 0 {
			continue
		}
		l := oneOf(w.random(), targets...)
		c := &writer{w: w, l: l, lanes: lanes, values: values, next: sentBatch{-1, -1, -1}}
		to, _ := w.leaderOf(l.t.id)
		switch {
		case to < 0:
			continue
		case l.mirror.active() && len(l.open) > 0 && w.oneIn(2):
			s.sendStrayMarker(c, to)
			continue
		case l.mirror.active():
		case used[l] < len(s.oldIDs):
			c.next = sentBatch{pid: s.oldIDs[used[l]]}
			if used[l]++; l.mirror.producers[c.next.pid] {
				w.count.Collisions++
			}
		default:
			continue
		}
		b := c.build()
		values, s.built[batch.Batch(b.raw).CRC()] = c.values, true
		if c.produce(to, []pendingBatch{b})[0] == kerr.PolicyViolation && b.pid < 0 {
			w.count.Intrusions++
		}
	}
}

// sendStrayMarker does what a coordinator of the destination does for its own producer with the id of a mirrored transaction.
func (s *side) sendStrayMarker(c *writer, to int32) {
	l := c.l
	r, _ := l.at(l.lastStable())
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version, req.Markers = 1, []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: r.batch.pid, ProducerEpoch: r.batch.epoch, Committed: true,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: l.t.topic, Partitions: []int32{l.t.id.Partition}}},
	}}
	s.w.request(laneKey{c.lanes, to, "produce"}, req, func(answer, error) {})
}

// needsNoMarker reports whether the partition refuses all records of a transactional producer.
func (l *ledger) needsNoMarker(pid int64) bool {
	return l.isMirror() || l.mirror != nil && !l.w.side.fresh[pid]
}

// checkResponse requires of a former mirror that it takes no mirrored batch for the producer's own, and that it refuses no id
// that was given out under the link.
func (m *mirrored) checkResponse(n *node, sent sentBatch, code int16, offset int64) {
	l, w := m.l, m.l.w
	err := kerr.ErrorForCode(code)
	if r, ok := l.at(offset); err == nil && ok && r.batch.copied && !m.active() {
		w.fail("node %d: %s: %+v is acknowledged at offset %d, which holds a mirrored batch: the write is lost", n.id, l.t.name, sent, offset)
	}
	if err == nil && !m.active() {
		w.count.LaterWrites++
	}
	ended := n.q.Images().Image().Mirrors().Topic(l.t.id.Topic).Writable()
	if err != nil && ended && w.side.fresh[sent.pid] && m.producers[sent.pid] && m.state.Starts == nil {
		w.fail("node %d: %s: the new producer %d has the id of a mirrored one, and is refused: %v", n.id, l.t.name, sent.pid, err)
	}
}
