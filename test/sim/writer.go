package sim

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

// writer is an idempotent producer of keys and tombstones. A transactional one is its own coordinator.
type writer struct {
	w             *World
	l             *ledger
	lanes         int32
	transactional bool

	next    sentBatch
	known   bool // a batch of this producer id was acknowledged
	inTxn   bool
	values  int
	lastErr error
	done    bool
}

// pendingBatch is a batch that is not acknowledged yet.
type pendingBatch struct {
	sentBatch
	raw []byte
}

func (c *writer) run() {
	w := c.w
	c.renew()
	for pace := int(w.set.Pace.Milliseconds()); !w.isEnding && !c.l.retired; w.pause(pace/2, pace*2) {
		var batches []pendingBatch
		for range 1 + w.random().IntN(w.set.Window) {
			batches = append(batches, c.build())
		}
		c.inTxn = c.transactional
		stored := c.send(batches)
		retire := !stored || w.oneIn(25)
		if c.inTxn && (retire || w.oneIn(3)) {
			c.endTxn(stored && !w.oneIn(3), retire || w.oneIn(2))
		}
		if retire {
			c.renew()
		}
	}
	if c.inTxn {
		c.endTxn(w.oneIn(2), true)
	}
	c.done = true
}

func (c *writer) renew() {
	c.w.producerID++
	c.next, c.known = sentBatch{pid: c.w.producerID}, false
}

func (c *writer) build() pendingBatch {
	w, o := c.w, batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = c.next.pid, c.next.epoch, c.next.seq, c.transactional
	b, id := batch.NewBuilder(o), c.next
	for range 1 + w.random().IntN(2) {
		c.values++
		value := fmt.Appendf(nil, "%d/%d", -c.lanes, c.values)
		// Low keys are overwritten soon, high ones keep their value for long.
		key := fmt.Appendf(nil, "k%d", w.random().IntN(1+w.random().IntN(w.set.Logs.Keys)))
		if w.oneIn(4) {
			value = nil
		}
		b.Append(c.stamp(), key, value, nil)
		c.next.seq++
	}
	return pendingBatch{id, b.Build()}
}

// send retries the batches, all in flight at once, until they are stored. It gives up now and then, which leaves
// records that no other leader gets, and if the leader has rightly forgotten the producer.
func (c *writer) send(batches []pendingBatch) (stored bool) {
	const maxRefusals = 6 // a deposed leader may refuse for a while
	w := c.w
	w.clients.Until(func() bool { // repeatMarkers may be ending its last transaction
		_, ending := c.l.ending[c.next.pid]
		return !ending
	})
	delete(c.l.ended, c.next.pid)
	for refusals := 0; len(batches) > 0; {
		to, _ := w.leaderOf(c.l.t.id)
		window := batches
		if !c.known { // a log that does not know the producer takes any sequence as its first
			window = batches[:1]
		}
		errs := c.produce(to, window)
		for len(errs) > 0 && (errs[0] == nil || errs[0] == kerr.DuplicateSequenceNumber) {
			batches, errs, c.known, refusals = batches[1:], errs[1:], true, 0
		}
		if len(errs) == 0 {
			continue
		}
		if c.l.retired {
			return false
		}
		if c.lastErr = errs[0]; c.lastErr == kerr.OutOfOrderSequenceNumber && w.check.present(c.l.t.id, to) {
			if refusals++; c.l.mayForget(c.next.pid) || c.l.onlyInSnapshot(batches[0].sentBatch) {
				return false
			}
		}
		if refusals == 0 && w.oneIn(8) {
			return false
		}
		if refusals > maxRefusals {
			w.fail("%s: node %d keeps refusing %+v: %v", c.l.t.name, to, batches[0].sentBatch, c.lastErr)
		}
		w.pause(10, 50)
	}
	return true
}

func (c *writer) produce(to int32, batches []pendingBatch) []error {
	errs, waiting := slices.Repeat([]error{errRefused}, len(batches)), len(batches)
	if to < 0 {
		return errs
	}
	for i, b := range batches {
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks, req.TimeoutMillis = 11, -1, requestMs*2/3
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: c.l.t.topic, Partitions: []kmsg.ProduceRequestTopicPartition{
			{Partition: c.l.t.id.Partition, Records: slices.Clone(b.raw)},
		}}}
		if c.transactional {
			req.TransactionID = new("writer")
		}
		c.w.call(laneKey{c.lanes, to, "produce"}, req, func(n *node, res kmsg.Response) int16 {
			row := res.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
			if c.l.mirror != nil && !n.cut {
				c.l.mirror.checkResponse(n, b.sentBatch, row.ErrorCode, row.BaseOffset)
			}
			c.l.checkAck(n, b.sentBatch, row.ErrorCode, row.BaseOffset)
			return row.ErrorCode
		}, func(err error) { errs[i], waiting = err, waiting-1 })
	}
	c.w.clients.Until(func() bool { return waiting == 0 })
	return errs
}

// endTxn retries a marker until it is committed. With bump it begins a new producer epoch.
func (c *writer) endTxn(commit, bump bool) {
	if bump {
		c.next.epoch, c.next.seq = c.next.epoch+1, 0
	}
	c.sendMarker(commit)
	c.l.ended[c.next.pid] = c.next.epoch
}

// sendMarker repeats the outcome of a lost marker, if there is one.
func (c *writer) sendMarker(commit bool) {
	w := c.w
	defer delete(c.l.ending, c.next.pid)
	for ; !c.l.retired; w.pause(10, 50) {
		to, _ := w.leaderOf(c.l.t.id)
		if to < 0 || c.l.t.cut < c.l.t.unclean && !c.l.isMirror() {
			continue
		}
		if open := c.l.open[c.next.pid]; len(open) > 0 && open[0].lostOutcome != nil {
			commit = *open[0].lostOutcome == shown
		}
		if c.l.ending[c.next.pid] = aborted; commit {
			c.l.ending[c.next.pid] = shown
		}
		req, responded := kmsg.NewPtrWriteTxnMarkersRequest(), false
		req.Version, req.Markers = 1, []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID: c.next.pid, ProducerEpoch: c.next.epoch, Committed: commit,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: c.l.t.topic, Partitions: []int32{c.l.t.id.Partition}}},
		}}
		w.call(laneKey{c.lanes, to, "produce"}, req, func(_ *node, res kmsg.Response) int16 {
			return res.(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode
		}, func(err error) { c.lastErr, responded = err, true })
		if w.clients.Until(func() bool { return responded }); c.lastErr == nil || c.lastErr == kerr.UnsupportedForMessageFormat && c.l.needsNoMarker(c.next.pid) {
			c.inTxn = false
			return
		}
	}
}

// call sends a request to a broker. check sees the response at the moment it is sent, and returns its error code.
func (w *World) call(key laneKey, req kmsg.Request, check func(*node, kmsg.Response) int16, then func(error)) {
	w.ask(key, func(dst *node, reply func(any)) {
		dst.tasks.Go(func() { reply(check(dst, dst.handle(req))) })
	}, func(res any, err error) {
		if err == nil {
			err = kerr.ErrorForCode(res.(int16))
		}
		then(err)
	})
}

func (l *ledger) allowsTrim() bool {
	return l.kind != compactTopic && l.kind != compactTxnTopic && !l.kind.internal() && !l.isMirror()
}

// deleteSome deletes the records of a partition up to a recent offset.
func (l *ledger) deleteSome() {
	w, m := l.w, l.model
	to, _ := w.leaderOf(l.t.id)
	if to < 0 || !l.allowsTrim() {
		return
	}
	l.deleteBefore(to, max(m.end()-int64(w.random().IntN(20)), 0))
}

// deleteBefore sends a DeleteRecords request to a broker.
func (l *ledger) deleteBefore(to int32, before int64) {
	w := l.w
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Version, req.TimeoutMillis = req.MaxVersion(), 2*patientMs
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: l.t.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{
		{Partition: l.t.id.Partition, Offset: before},
	}}}
	w.count.Deletions++
	w.logger.Info("- deleting", "partition", l.t.name, "before", before, "leader", to)
	w.ask(laneKey{-2, to, deleteKind}, func(dst *node, reply func(any)) {
		dst.tasks.Go(func() {
			m := l.model // an unclean election may have replaced it since the request was sent
			m.mayStart = max(m.mayStart, min(before, m.end()))
			current := l.replicaOn(dst) != nil && l.t.cut >= l.t.unclean
			res := dst.handle(req).(*kmsg.DeleteRecordsResponse)
			if res.Topics[0].Partitions[0].ErrorCode == 0 && current && !dst.cut {
				m.mustStart = max(m.mustStart, before)
				for _, n := range w.nodes {
					b, ok := dst.q.Images().Image().Broker(n.id)
					l.notes(n).missedDeletion = l.notes(n).missedDeletion || !ok || !b.Active()
				}
			}
			reply(nil)
		})
	}, func(any, error) {})
}
