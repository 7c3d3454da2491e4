package sim

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/txn"
)

// The sink is a worker that, like Flink's, cannot repeat a transaction once all its sends have succeeded. It outlasts
// every outage, and checks two rules:
//
//   - A commit is refused only if a log has lost records after the last send.
//   - A single node refuses no send while its logs have lost nothing. Among several, a replaced coordinator may.
const (
	sinkSlot      = 2
	sinkTimeoutMs = 900_000
)

func (c *worker) runSink() {
	c.extraTries = math.MaxInt32
	c.restartSink()
	for !c.w.isEnding {
		if refused := c.writeCheckpoint(); refused != nil {
			c.restartSink()
		}
		c.pause(0, 100)
	}
}

// restartSink takes a new identity, which aborts the open transaction.
func (c *worker) restartSink() {
	c.is = txn.NoIdentity()
	c.hasCommitted = false
	c.init()
	c.pause(50, 100) // as in Kafka, a late copy of InitProducerId fences its own producer
}

// writeCheckpoint commits a few batches in one transaction.
func (c *worker) writeCheckpoint() *kerr.Error {
	w := c.w
	granted := w.slots[c.slot].grants[c.is].at
	x := w.check.outcomes.begin(nil, w.check.now(), c.seq)
	lossless := w.count.Lossless
	for range 1 + w.random().IntN(3) {
		if refused := c.produce(x, w.set.TxnVersion >= 2); refused != nil {
			if w.set.Nodes == 1 && c.hasCommitted {
				c.requireLoss(granted, "send", refused)
			}
			return refused
		}
		c.pause(0, 100)
	}
	if refused := c.end(x, true); refused != nil {
		c.requireLoss(x.sent, "commit", refused)
		return refused
	}
	if w.count.Lossless > lossless {
		w.count.Events.add("checkpoints across a harmless power cut")
	}
	c.hasCommitted = true
	w.slots[c.slot].committed = x.began
	return nil
}

func (c *worker) requireLoss(since moment, request string, refused *kerr.Error) {
	if !c.w.check.lostIn(since, c.w.output, c.w.states) {
		c.w.fail("the sink's %s as %+v is refused with %s, which no loss explains", request, c.is, refused.Message)
	}
}
