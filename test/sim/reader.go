package sim

import (
	"cmp"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
)

// readOutput is a consumer with isolation.level=read_committed.
func (w *World) readOutput() {
	var known int32
	for o := w.check.outcomes; ; w.pause(5, 40) {
		to, epoch := w.leaderOf(w.output)
		if to < 0 || epoch < known {
			continue
		}
		known = epoch
		asked := w.check.now()
		got, ok := w.consume(laneKey{-90, to, "consume"}, w.output, o.read, epoch, partition.ReadCommitted)
		if !ok || w.check.byID[w.output].lostSince(asked) {
			continue
		}
		if got.latest >= 0 && got.latest < o.stable {
			w.fail("the last stable offset of the output went back from %d to %d", o.stable, got.latest)
		}
		o.stable = max(o.stable, got.latest)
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
			o.checkVisible(b)
			w.count.Shown++
		}
		o.read = b.NextOffset()
	}
}
