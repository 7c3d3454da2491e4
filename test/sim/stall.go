package sim

import (
	"runtime"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
)

const maxStall = 5 * sessionMs * time.Millisecond

// stallingClock is a coordinator's clock. Reading it in the middle of a step can take as long as it takes to depose the
// coordinator and overwrite its uncommitted records, as if its goroutine got no processor.
type stallingClock struct {
	*processClock
	partition *image.PartitionID // set once the topics exist
}

// Now implements clock.Clock.
func (c stallingClock) Now() time.Time {
	now := c.processClock.Now()
	if w := c.n.w; w.deposing && !w.healed && c.running != nil && c.running == c.n.writer && !c.running.killed && calledByMachine() {
		c.stall()
	}
	return now
}

// calledByMachine reports whether the caller of Now is the state machine after its writes. It holds no lock, so it may wait.
func calledByMachine() bool {
	var pc [1]uintptr
	runtime.Callers(3, pc[:])
	frame, _ := runtime.CallersFrames(pc[:]).Next()
	_, method, _ := strings.Cut(frame.Function, "statemachine.(*Machine[...]).")
	return method == "Poll"
}

func (c stallingClock) stall() {
	n, w := c.n, c.n.w
	r, err := n.replicas.Replica(c.partition.Topic, c.partition.Partition)
	if err != nil || !r.Status().Leading || r.Log().HighWatermark() == r.Log().LogEnd() {
		return
	}
	w.deposing, w.stalled = false, n.id
	defer func() { w.stalled = 0 }()
	n.logger.Info("- coordinator stalls", "partition", r.String())
	deadline, end := w.clock.Now().Add(maxStall), r.Log().LogEnd()
	late := func() bool { return !w.clock.Now().Before(deadline) }
	w.after(maxStall, func() { w.touch(n) }) // a node that is stopping has no timer left to wake it
	w.isolate(n, maxStall)
	c.Until(func() bool { return late() || !w.check.present(*c.partition, n.id) })
	clear(w.blocked)
	c.Until(func() bool { return late() || !r.Status().Leading && r.Log().HighWatermark() >= end })
	n.logger.Info("- coordinator goes on", "status", r.Status(), "wrote_to", end, "high_watermark", r.Log().HighWatermark())
	if !r.Status().Leading && r.Log().HighWatermark() >= end {
		w.count.Deposed++
	}
}

// writtenBy returns the coordinator's partition to which a request must append in order to succeed, or nil.
func (c *checker) writtenBy(req kmsg.Request) *truth {
	switch q := req.(type) {
	case *kmsg.OffsetCommitRequest, *kmsg.TxnOffsetCommitRequest:
		return c.byID[c.w.offsets]
	case *kmsg.InitProducerIDRequest:
		if q.ProducerID < 0 {
			return c.byID[c.w.states]
		}
	}
	return nil
}

// ackedWrite checks a coordinator's acknowledgement where it is sent, since the client may have given up by then: a batch
// that this node wrote as leader has been committed since the request arrived, when the committed log ended at from.
func (c *checker) ackedWrite(n *node, t *truth, req kmsg.Request, from int64) {
	c.node(n)
	for i := len(t.committed) - 1; i >= 0 && t.committed[i].base >= from; i-- {
		if t.leaders[t.committed[i].epoch] == n.id {
			return
		}
	}
	c.w.fail("node %d acknowledges %s, but nothing it wrote to %s from offset %d on is committed",
		n.id, kmsg.NameForKey(req.Key()), t.name, from)
}
