package sim

import "github.com/twmb/franz-go/pkg/kmsg"

const visitors = "visitors"

// visitor is a consumer that assigns itself the input's first partition and commits bare offsets, without leader epochs.
// It is sometimes away while the producers write on.
type visitor struct {
	client
	next       int64
	positioned moment
	stored     int64 // the committed offset, as last fetched
}

func (c *visitor) run() {
	w := c.w
	for input := w.check.byID[w.inputs[0].id]; ; w.pause(10, 60) {
		if !w.healed && w.random().IntN(15) == 0 {
			w.count.Events.add("absences of a consumer group")
			w.pause(200, 1000)
		}
		at := w.check.now()
		rows, refused := c.fetchOffsets(visitors, []int32{0}, w.random().IntN(2) == 0, nil)
		if refused != nil {
			continue
		}
		if c.stored = max(rows[0].Offset, 0); input.lostSince(c.positioned) {
			c.next, c.positioned = c.stored, at
		}
		_, c.next = c.readInput(0, c.next)
		if !w.isEnding || c.next != c.stored {
			c.commit()
		}
	}
}

// commit tries once, so that the offset from before an outage is seldom sent again after it.
func (c *visitor) commit() {
	w := c.w
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = c.next
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 9, visitors, -1
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: safeTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	at, asked := w.check.now(), w.clock.Now()
	if to, _ := w.leaderOf(w.offsets); to > 0 {
		if res := c.send(to, "group", req); res != nil && codeIn(res) == nil {
			w.check.offsets.addFloor(offsetKey{visitors, 0}, floor{offset: c.next, epoch: c.served, read: c.positioned, at: at, asked: asked})
		}
	}
}
