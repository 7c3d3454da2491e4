package sim

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/coordinator/txn"
)

// init gives the worker an identity to write with, which ends what an earlier instance was
// about to do. False: a later instance has the transactional id.
func (c *worker) init() bool {
	w := c.w
	was := c.is
	for c.present() {
		req := kmsg.NewPtrInitProducerIDRequest()
		id := c.id()
		req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, &id, txnMs
		req.ProducerID, req.ProducerEpoch = was.ProducerID, was.Epoch
		res, refused := c.ask(w.states, "txn", req)
		was = txn.NoIdentity()
		if refused == nil {
			r := res.(*kmsg.InitProducerIDResponse)
			c.become(txn.Identity{ProducerID: r.ProducerID, Epoch: r.ProducerEpoch})
			return true
		}
		c.pause(5, 30)
	}
	return false
}

// become takes an identity that no other instance may ever have.
func (c *worker) become(is txn.Identity) {
	s := &c.w.slots[c.slot]
	if life, ok := s.told[is.Epoch]; ok && life != c.life {
		c.w.broken("%s: instances %d and %d were both told epoch %d", c.id(), life, c.life, is.Epoch)
	}
	if is != c.is {
		c.seq = 0
	}
	s.told[is.Epoch], s.newest = c.life, max(s.newest, is.Epoch)
	c.is = is
}

// write is ask for what a producer writes: no other may have been told a later epoch
// before.
func (c *worker) write(kind string, ask func() (kmsg.Response, *kerr.Error)) (kmsg.Response, *kerr.Error) {
	newest := c.w.slots[c.slot].newest
	res, refused := ask()
	if refused == nil && c.is.Epoch < newest {
		c.w.broken("%s: %s of a zombie with epoch %d succeeds: %d had been given out", c.id(), kind, c.is.Epoch, newest)
	}
	return res, refused
}

// transaction writes a batch of n records and commits how far the input was read.
func (c *worker) transaction(raw []byte, n int32, read map[int32]int64) *kerr.Error {
	w := c.w
	implicit := w.set.TxnVersion >= 2
	steps := []func() *kerr.Error{func() *kerr.Error { return c.produce(raw, implicit) }, func() *kerr.Error { return c.commitOffsets(read, implicit) }}
	if w.dice.IntN(2) == 0 {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if refused := step(); refused != nil {
			return refused
		}
		c.pause(0, 10)
	}
	c.mishap(12) // the worst moment
	sent := sentBatch{pid: c.is.ProducerID, epoch: c.is.Epoch, seq: c.seq}
	c.seq += n
	commit := w.healed || w.dice.IntN(10) > 0
	if refused := c.end(commit); refused != nil {
		return refused
	}
	w.check.ended(sent, commit)
	if !commit {
		return kerr.TransactionAbortable
	}
	w.count.Committed++
	for p, to := range read {
		w.check.offsets.committed(offsetKey{workers, p}, to, c.stored, w.clock.Now())
	}
	return nil
}

func (c *worker) produce(raw []byte, implicit bool) *kerr.Error {
	w, id := c.w, c.id()
	version := int16(12)
	if !implicit {
		version = 11
		if refused := c.add(); refused != nil {
			return refused
		}
	}
	_, refused := c.write("a produce", func() (kmsg.Response, *kerr.Error) {
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.TransactionID, req.Acks, req.TimeoutMillis = version, &id, -1, requestMs
		t := kmsg.NewProduceRequestTopic()
		t.Topic = outTopic
		p := kmsg.NewProduceRequestTopicPartition()
		p.Records = raw
		t.Partitions = append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		return c.ask(w.output, "produce", req)
	})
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
	_, refused := c.write("an addition", func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.states, "txn", req) })
	return refused
}

func (c *worker) commitOffsets(read map[int32]int64, implicit bool) *kerr.Error {
	version := int16(5)
	if !implicit {
		version = 4
		req := kmsg.NewPtrAddOffsetsToTxnRequest()
		req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = 3, c.id(), c.is.ProducerID, c.is.Epoch, workers
		if _, refused := c.write("an addition of offsets", func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.states, "txn", req) }); refused != nil {
			return refused
		}
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = version, c.id(), c.is.ProducerID, c.is.Epoch
	req.Group, req.MemberID, req.Generation = workers, c.member, c.epoch
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic = safeTopic
	for _, p := range slices.Sorted(maps.Keys(read)) {
		row := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		row.Partition, row.Offset = p, read[p]
		t.Partitions = append(t.Partitions, row)
	}
	req.Topics = append(req.Topics, t)
	_, refused := c.write("a commit of offsets", func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.offsets, "group", req) })
	c.stored = c.served
	return refused
}

// end ends the transaction. After an abort the worker needs a new identity: what it has
// written may be in the log or not.
func (c *worker) end(commit bool) *kerr.Error {
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 4, c.id(), c.is.ProducerID, c.is.Epoch, commit
	if c.w.set.TxnVersion >= 2 {
		req.Version = 5
	}
	c.w.provoke(c.w.states)
	res, refused := c.write("the end of a transaction", func() (kmsg.Response, *kerr.Error) { return c.ask(c.w.states, "txn", req) })
	if r, ok := res.(*kmsg.EndTxnResponse); ok && refused == nil && req.Version >= 5 {
		c.become(txn.Identity{ProducerID: r.ProducerID, Epoch: r.ProducerEpoch})
	}
	return refused
}
