package sim

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/coordinator/txn"
	"weir/internal/protocol/batch"
	"weir/internal/replication/partition"
)

// A worker is one instance of an application: a member of a group that reads one topic
// and writes another, each time in a transaction with the offsets that it has read
// (KIP-447). It is written as such applications are: straight on, waiting for answers.
//
// A slot is a transactional id. Its instance may die at any moment, or hang and go on much
// later: then it is a zombie, as the slot has a new instance.
type worker struct {
	client
	slot   int
	life   int32 // counts the instances of the slot
	modern bool  // a member by KIP-848
	is     txn.Identity
	seq    int32           // of the next record of this identity in the output
	member string          // of the group, empty for none
	epoch  int32           // generation, or member epoch
	owned  []int32         // partitions of the input
	next   map[int32]int64 // by partition of owned
	stored int32           // leader epoch of the coordinator that took its offsets last
}

// slot is what is known of a transactional id.
type slot struct {
	lives  int32           // instances so far
	worker *worker         // the newest
	newest int16           // epoch that an instance was told last
	told   map[int16]int32 // the instance that was told an epoch
}

// workers is the group of the workers.
const workers = "workers"

func (w *World) startWorkers(parts []part) {
	w.count.Runs++
	w.inputs, w.output, w.offsets, w.states = parts[:2], parts[2].id, parts[3].id, parts[4].id
	w.check.outcomes = newOutcomes(len(w.inputs))
	w.slots = make([]slot, 2)
	for i := range w.slots {
		w.slots[i].told = map[int16]int32{}
		w.hire(i)
	}
	w.clients.Go(w.readOutput)
	w.clients.Go(w.keepOffsets)
}

// broken notes a broken promise to workers.
func (w *World) broken(format string, args ...any) {
	if !w.check.void {
		w.fail(format, args...)
	}
}

// settled tells whether the workers have done all there was to do: each partition of the
// input belongs to one of them, who has come to its end, and the output was read.
func (w *World) settled() bool {
	if w.check.void {
		return true
	}
	for p, in := range w.inputs {
		owners := 0
		for _, s := range w.slots {
			if next, ok := s.worker.next[int32(p)]; ok && next == w.check.byID[in.id].end() {
				owners++
			}
		}
		if owners != 1 || w.check.outcomes.next[p] != w.check.byID[in.id].end() {
			return false
		}
	}
	return true
}

// hire begins a new instance of a slot.
func (w *World) hire(i int) {
	s := &w.slots[i]
	s.lives++
	c := &worker{client: client{w: w, lanes: -int32(100+10*i) - s.lives%10}, slot: i, life: s.lives, modern: w.set.Modern&(1<<i) != 0, is: txn.NoIdentity()}
	s.worker, c.client.mishap = c, func() { c.mishap(80) }
	w.clients.Go(c.live)
}

func (c *worker) id() string { return fmt.Sprintf("worker-%d", c.slot) }

// present tells whether this is the slot's newest instance.
func (c *worker) present() bool { return c.w.slots[c.slot].lives == c.life }

func (c *worker) live() {
	for c.init() {
		for c.join() && c.position() {
			for c.round() {
			}
		}
	}
}

// mishap lets something happen to the instance now and then, one time in so many.
func (c *worker) mishap(rarity int) {
	w := c.w
	if w.healed || !c.present() || w.dice.IntN(rarity) > 0 {
		return
	}
	w.count.Zombies++
	kind := w.dice.IntN(3)
	if kind == 0 { // it hangs for longer than its session: the group gives its partitions to others
		w.pause(memberMs, 2*memberMs)
		return
	}
	w.after(w.between(0, 300), func() { w.hire(c.slot) })
	if kind == 1 {
		w.clients.die()
	}
	w.pause(100, 900)
}

// round is one turn: what there is to read becomes one transaction. False: the worker has
// to join again, or to begin anew when it has no identity any more.
func (c *worker) round() bool {
	w := c.w
	if !c.beat() {
		return false
	}
	out := batch.NewOptions()
	out.Transactional, out.ProducerID, out.ProducerEpoch, out.BaseSequence = true, c.is.ProducerID, c.is.Epoch, c.seq
	b := batch.NewBuilder(out)
	read := map[int32]int64{}
	for _, p := range c.owned {
		if to := c.read(p); to > c.next[p] {
			b.Append(w.clock.Now().UnixMilli(), nil, fmt.Appendf(nil, "%d %d %d", p, c.next[p], to), nil)
			read[p] = to
		}
	}
	if len(read) == 0 {
		if w.healed && !c.present() {
			w.clients.die() // somebody has looked after it
		}
		c.pause(10, 40)
		return true
	}
	switch refused := c.transaction(b.Build(), int32(len(read)), read); {
	case refused == nil:
		for p, to := range read {
			c.next[p] = to
		}
		return true
	case refused == kerr.IllegalGeneration || refused == kerr.UnknownMemberID || refused == kerr.RebalanceInProgress || refused == kerr.FencedInstanceID:
		// Another member may have the partitions now. What was written is aborted.
		c.end(false)
	}
	c.is = txn.NoIdentity()
	return false
}

// read finds how far there is something to read of a partition of the input.
func (c *worker) read(p int32) int64 {
	id, end := c.w.inputs[p].id, c.next[p]
	to, epoch := c.w.leaderOf(id)
	if to < 0 {
		return end
	}
	got, _ := c.w.consume(laneKey{c.lanes, to, "consume"}, id, end, epoch, partition.ReadUncommitted)
	for raw := got.raw; len(raw) > 0; {
		b, rest, err := batch.Next(raw)
		if err != nil {
			break // the last one is cut
		}
		raw, end = rest, b.NextOffset()
	}
	return end
}
