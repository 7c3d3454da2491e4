package sim

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/node/coordinator/txn"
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

	positioned moment // when it fetched next
	killed     bool   // it dies at its next wait
	keepsID    bool   // like KafkaJS, it sends no InitProducerId after an abort
	unsure     bool   // a failed batch may be in the log or not, so the sequence must start again

	hasCommitted bool // the sink, since its last InitProducerId
}

// slot is what is known of a transactional id.
type slot struct {
	lives     int32   // instances so far
	worker    *worker // the newest
	newest    grant
	grants    map[txn.Identity]grant
	committed moment // when its last committed transaction began
}

// grant is an identity that an instance was given.
type grant struct {
	txn.Identity
	life int32
	at   moment

	asked, given time.Time

	// isShared: another instance has the identity too, because the coordinator lost a grant. Once one of the two
	// has ended a transaction, the same request of the other looks like a retry, and gets the same next identity.
	isShared bool
}

// fences reports whether the identity is later than another.
func (g grant) fences(other grant) bool {
	if g.ProducerID == other.ProducerID {
		return g.Epoch > other.Epoch
	}
	return g.asked.After(other.given)
}

// workers is the group of the workers.
const workers = "workers"

func (w *World) startWorkers(parts []part) {
	w.count.Runs++
	w.inputs, w.output, w.offsets, w.states = parts[:2], parts[2].id, parts[3].id, parts[4].id
	w.check.outcomes = &outcomes{w: w, next: make([]int64, len(w.inputs)), began: make([]moment, len(w.inputs))}
	w.slots = make([]slot, sinkSlot+1)
	for i := range w.slots {
		w.slots[i].grants = map[txn.Identity]grant{}
		w.hire(i)
	}
	w.clients.Go(w.readOutput)
	w.visitor = &visitor{client: client{w: w, lanes: -91}}
	w.clients.Go(w.visitor.run)
}

// workersResumed reports whether each transactional id and each partition of the input has had a commit since the last loss.
func (w *World) workersResumed() bool {
	return !slices.ContainsFunc(w.slots, func(s slot) bool { return w.check.lostSince(s.committed) }) &&
		!slices.ContainsFunc(w.check.outcomes.began, w.check.lostSince)
}

// settled tells whether the workers have done all there was to do: each partition of the
// input belongs to one of them, who has come to its end, and the output was read.
func (w *World) settled() bool {
	for p, in := range w.inputs {
		owners := 0
		for _, s := range w.slots {
			if next, ok := s.worker.next[int32(p)]; ok && next == w.check.byID[in.id].end() {
				owners++
			}
		}
		if t := w.check.byID[in.id]; owners != 1 || max(w.check.outcomes.next[p], t.pastDeletions()) != t.end() {
			return false
		}
	}
	return w.visitor.stored == w.check.byID[w.inputs[0].id].end()
}

// hire begins a new instance of a slot.
func (w *World) hire(i int) {
	s := &w.slots[i]
	s.lives++
	c := &worker{client: client{w: w, lanes: -int32(100+10*i) - s.lives%10}, slot: i, life: s.lives, modern: w.set.Modern&(1<<i) != 0, is: txn.NoIdentity()}
	s.worker = c
	if i == sinkSlot {
		w.clients.Go(c.runSink)
		return
	}
	c.client.mishap = func() { c.mishap(80) }
	c.extraTries, c.keepsID = oneOf(w.random(), 0, 100, 100), w.random().IntN(3) == 0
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
	if c.killed {
		w.clients.die()
	}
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
	stale := func(in part) bool { return w.check.byID[in.id].lostSince(c.positioned) }
	if slices.ContainsFunc(w.inputs, stale) && !c.position() { // in place of a consumer's detection of truncation
		return false
	}
	began := w.check.now()
	if slices.ContainsFunc(w.inputs, stale) {
		began = c.positioned
	}
	var ranges []inputRange
	for _, p := range c.owned {
		from, to := c.readInput(p, c.next[p])
		if c.next[p] = from; to > from {
			ranges = append(ranges, inputRange{p, from, to})
		}
	}
	if len(ranges) == 0 {
		if w.healed && !c.present() {
			w.clients.die() // somebody has looked after it
		}
		c.pause(10, 40)
		return true
	}
	c.mishap(6) // a member that is replaced now holds input which its successor reads too
	return c.transact(w.check.outcomes.begin(ranges, began, c.seq))
}
