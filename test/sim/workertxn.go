package sim

import (
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
)

// init gives the worker an identity to write with, which ends what an earlier instance was
// about to do. False: a later instance has the transactional id.
func (c *worker) init() bool {
	for c.present() {
		if c.requestIdentity() == nil {
			return true
		}
		c.is = txn.NoIdentity()
		c.pause(5, 30)
	}
	return false
}

// requestIdentity sends InitProducerId, with the worker's identity if it has one (KIP-360).
func (c *worker) requestIdentity() *kerr.Error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, new(c.id()), txnMs
	if c.slot == sinkSlot {
		req.TransactionTimeoutMillis = sinkTimeoutMs
	}
	req.ProducerID, req.ProducerEpoch = c.is.ProducerID, c.is.Epoch
	var at moment
	asked := c.w.clock.Now()
	res, refused := c.askEach(c.w.states, "txn", func(bool) kmsg.Request {
		at = c.w.check.now()
		return req
	})
	if r, ok := res.(*kmsg.InitProducerIDResponse); ok && refused == nil {
		c.become(txn.Identity{ProducerID: r.ProducerID, Epoch: r.ProducerEpoch}, at, asked)
	}
	return refused
}

// become takes an identity that no other instance has had since the coordinator's last loss.
func (c *worker) become(is txn.Identity, at moment, asked time.Time) {
	s, states, g := &c.w.slots[c.slot], c.w.check.byID[c.w.states], grant{is, c.life, at, asked, c.w.clock.Now(), false}
	c.w.logger.Info("- identity", "client", c.lanes, "is", is)
	old, ok := s.grants[is]
	g.isShared = ok && (old.life != c.life || old.isShared)
	if ok && old.life != c.life && !states.lostSince(min(old.at, at)) && !c.mayRepeatTwin(is) {
		c.w.fail("%s: instances %d and %d were both given %+v", c.id(), old.life, c.life, is)
	}
	if s.newest.life == 0 || g.fences(s.newest) || states.lostSince(s.newest.at) {
		s.newest = g
	}
	s.grants[is], c.is, c.seq, c.unsure = g, is, 0, false
}

// mayRepeatTwin reports whether another instance with this one's identity may have raised it to next.
func (c *worker) mayRepeatTwin(next txn.Identity) bool {
	isNext := next == txn.Identity{ProducerID: c.is.ProducerID, Epoch: c.is.Epoch + 1}
	return isNext && c.w.slots[c.slot].grants[c.is].isShared
}

// write is ask for what a producer writes: no other may have been given a later identity before.
func (c *worker) write(kind string, to image.PartitionID, ask func() (kmsg.Response, *kerr.Error)) (kmsg.Response, *kerr.Error) {
	newest := c.w.slots[c.slot].newest
	res, refused := ask()
	if _, isEnd := res.(*kmsg.EndTxnResponse); isEnd && c.mayRepeatTwin(newest.Identity) {
		return res, refused
	}
	if refused == nil && newest.fences(c.w.slots[c.slot].grants[c.is]) && !c.w.check.lostIn(newest.at, c.w.states, to) {
		c.w.fail("%s: %s of a zombie with %+v succeeds: %+v had been given out", c.id(), kind, c.is, newest.Identity)
	}
	return res, refused
}

// transact runs a transaction and handles its errors as the Java client does. It reports whether the worker can continue
// without joining again. After a fatal error the worker has no identity.
func (c *worker) transact(x *workerTxn) bool {
	started := c.w.clock.Now()
	refused := c.fill(x)
	if refused == nil {
		refused = c.end(x, c.chooseOutcome())
	}
	switch {
	case refused == nil && x.wantsCommit:
		c.advance(x, started)
	case refused != nil && c.abortAfter(x, refused) != nil:
		c.is = txn.NoIdentity()
	}
	return refused == nil
}

// fill writes the transaction's batch and offsets, in either order.
func (c *worker) fill(x *workerTxn) *kerr.Error {
	steps := []func(*workerTxn, bool) *kerr.Error{c.produce, c.commitOffsets}
	if c.w.random().IntN(2) == 0 {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if refused := step(x, c.w.set.TxnVersion >= 2); refused != nil {
			return refused
		}
		c.pause(0, 10)
	}
	return nil
}

// chooseOutcome reports whether to commit. This is the worst moment for a fault, so it invites some.
func (c *worker) chooseOutcome() (commit bool) {
	w := c.w
	c.mishap(12)
	if w.healed || !w.blackoutDue {
		return w.healed || w.random().IntN(8) > 0
	}
	w.beginBlackout(20 * w.set.DelayMs)
	if w.random().IntN(3) == 0 { // the transaction stays open through the cut
		w.pause(100, txnMs)
		return true
	}
	return w.random().IntN(3) == 0
}

// abortAfter aborts a transaction whose error permits that. It returns the error that is fatal for the producer, if any.
func (c *worker) abortAfter(x *workerTxn, cause *kerr.Error) *kerr.Error {
	if x.wantsCommit && cause == kerr.RequestTimedOut { // its outcome is unknown
		return cause
	}
	switch cause {
	case kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.FencedInstanceID:
		return c.end(x, false)
	case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch, kerr.TransactionAbortable, kerr.RequestTimedOut:
		if refused := c.end(x, false); refused != nil || c.w.set.TxnVersion >= 2 || c.keepsID && !c.unsure {
			return refused
		}
		return c.requestIdentity()
	}
	return cause
}

// advance moves past the input of a committed transaction.
func (c *worker) advance(x *workerTxn, started time.Time) {
	w := c.w
	w.count.Committed++
	w.slots[c.slot].committed = x.began
	for _, r := range x.ranges {
		c.next[r.partition] = r.to
		f := floor{offset: r.to, epoch: c.stored, read: x.began, at: x.offsetsSent, asked: started}
		w.check.offsets.addFloor(offsetKey{workers, r.partition}, f)
	}
}

func (c *worker) buildBatch(x *workerTxn) []byte {
	o := batch.NewOptions()
	o.Transactional, o.ProducerID, o.ProducerEpoch, o.BaseSequence = true, c.is.ProducerID, c.is.Epoch, c.seq
	b := batch.NewBuilder(o)
	for range max(len(x.ranges), 1) {
		b.Append(c.w.clock.Now().UnixMilli(), nil, []byte(strconv.Itoa(x.number)), nil)
		c.seq++
	}
	return b.Build()
}

func (c *worker) produce(x *workerTxn, implicit bool) *kerr.Error {
	w, id := c.w, c.id()
	version := int16(12)
	if !implicit {
		version = 11
		if refused := c.add(); refused != nil {
			return refused
		}
	}
	x.sent = w.check.now()
	_, refused := c.write("a produce", w.output, func() (kmsg.Response, *kerr.Error) {
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.TransactionID, req.Acks, req.TimeoutMillis = version, &id, -1, requestMs
		t := kmsg.NewProduceRequestTopic()
		t.Topic = outTopic
		p := kmsg.NewProduceRequestTopicPartition()
		p.Records = c.buildBatch(x)
		t.Partitions = append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		return c.ask(w.output, "produce", req)
	})
	c.unsure = refused != nil
	return refused
}

// add makes the output a part of the transaction, which the produce itself does from
// transaction.version 2 on.
func (c *worker) add() *kerr.Error {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = 3, c.id(), c.is.ProducerID, c.is.Epoch
	t := kmsg.NewAddPartitionsToTxnRequestTopic()
	t.Topic, t.Partitions = outTopic, []int32{0}
	req.Topics = append(req.Topics, t)
	_, refused := c.write("an addition", c.w.states, func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.states, "txn", req) })
	return refused
}

func (c *worker) commitOffsets(x *workerTxn, implicit bool) *kerr.Error {
	version := int16(5)
	if !implicit {
		version = 4
		req := kmsg.NewPtrAddOffsetsToTxnRequest()
		req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = 3, c.id(), c.is.ProducerID, c.is.Epoch, workers
		if _, refused := c.write("an addition of offsets", c.w.states, func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.states, "txn", req) }); refused != nil {
			return refused
		}
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = version, c.id(), c.is.ProducerID, c.is.Epoch
	req.Group, req.MemberID, req.Generation = workers, c.member, c.epoch
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic = safeTopic
	for _, r := range x.ranges {
		row := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		row.Partition, row.Offset = r.partition, r.to
		t.Partitions = append(t.Partitions, row)
	}
	req.Topics = append(req.Topics, t)
	x.offsetsSent = c.w.check.now()
	_, refused := c.write("a commit of offsets", c.w.offsets, func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.offsets, "group", req) })
	c.stored = c.served
	return refused
}

// end commits or aborts the transaction.
func (c *worker) end(x *workerTxn, commit bool) *kerr.Error {
	at, asked := c.w.check.now(), c.w.clock.Now()
	if commit {
		x.wantsCommit, x.asked = true, at
	}
	c.w.logger.Info("- ending", "client", c.lanes, "is", c.is, "txn", x.number, "commit", commit, "input", x.ranges)
	if c.w.check.lostSince(c.w.slots[c.slot].grants[c.is].at) {
		c.w.count.Events.add("EndTxn with an identity older than a loss")
	}
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 4, c.id(), c.is.ProducerID, c.is.Epoch, commit
	if c.w.set.TxnVersion >= 2 {
		req.Version = 5
	}
	c.w.provoke(c.w.states)
	res, refused := c.write("the end of a transaction", c.w.states, func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.states, "txn", req) })
	if r, ok := res.(*kmsg.EndTxnResponse); ok && refused == nil && req.Version >= 5 {
		c.become(txn.Identity{ProducerID: r.ProducerID, Epoch: r.ProducerEpoch}, at, asked)
	}
	if refused == nil {
		c.w.check.outcomes.checkEnd(x, commit)
	}
	return refused
}
