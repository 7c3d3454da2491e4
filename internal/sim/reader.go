package sim

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/batch"
	"weir/internal/replication/partition"
)

// readOutput is a consumer with isolation.level=read_committed.
func (w *World) readOutput() {
	var latest int64
	var known int32
	for o := w.check.outcomes; ; w.pause(5, 40) {
		to, epoch := w.leaderOf(w.output)
		if to < 0 || epoch < known {
			continue
		}
		known = epoch
		got, ok := w.consume(laneKey{-90, to, "consume"}, w.output, o.read, epoch, partition.ReadCommitted)
		if !ok {
			continue
		}
		if got.latest >= 0 && got.latest < latest {
			w.broken("the last stable offset of the output went back from %d to %d", latest, got.latest)
		}
		latest = max(latest, got.latest)
		w.show(got)
	}
}

// show takes what a read has brought, as Kafka's consumers do: of the transactions that
// the answer names as aborted nothing is shown.
func (w *World) show(got consumed) {
	o := w.check.outcomes
	dropped := map[int64]bool{}
	slices.SortFunc(got.aborted, func(a, b abortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	for raw := got.raw; len(raw) > 0; {
		b, rest, err := batch.Next(raw)
		if err != nil {
			return // the last one is cut
		}
		raw = rest
		if b.LastOffset() < o.read {
			continue
		}
		for len(got.aborted) > 0 && got.aborted[0].FirstOffset <= b.LastOffset() {
			dropped[got.aborted[0].ProducerID] = true
			got.aborted = got.aborted[1:]
		}
		switch {
		case b.IsControl():
			delete(dropped, b.ProducerID())
		case !dropped[b.ProducerID()]:
			w.check.visible(b)
			w.count.Shown++
		}
		o.read = b.NextOffset()
	}
}

// keepOffsets is a client that keeps offsets in a group without members: each is higher
// than the one before.
func (w *World) keepOffsets() {
	const keeper = "keeper"
	c := &client{w: w, lanes: -91}
	for offset := int64(1); !w.healed; offset++ {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.Generation = 9, keeper, -1
		t := kmsg.NewOffsetCommitRequestTopic()
		t.Topic = safeTopic
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Offset = offset
		t.Partitions = append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		if _, refused := c.ask(w.offsets, "group", req); refused == nil {
			w.check.offsets.committed(offsetKey{keeper, 0}, offset, c.served, w.clock.Now())
		}
		w.pause(10, 60)
		c.fetchOffsets(keeper, []int32{0}, w.dice.IntN(2) == 0, nil)
	}
}
