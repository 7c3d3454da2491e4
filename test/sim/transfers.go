package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/partition"
)

// leaderWriter writes to one partition with acks=1, so often that the followers are nearly always behind.
type leaderWriter struct {
	producer
	truth   *truth
	acked   []ackedBatch
	refused []uint32 // the checksums of the batches that got an error
	pinned  bool     // it does not follow the leader
	stopped bool
}

type ackedBatch struct {
	offset int64
	crc    uint32
}

func (w *World) startLeaderWriter(part int) *leaderWriter {
	t := w.check.parts[part]
	p := producer{w: w, index: 30 + part, acks: partition.AcksLeader, part: t.part, to: t.newest.Leader}
	writer := &leaderWriter{producer: p, truth: t}
	writer.write()
	return writer
}

// runTransfers moves leaders in every planned way while nothing fails. No record with acks=1 may be lost.
func (w *World) runTransfers() {
	w.awaitCalm()
	writers := []*leaderWriter{w.startLeaderWriter(0), w.startLeaderWriter(1)}
	for range 4 {
		w.slowSomeLinks()
		for range 1 + w.dice.IntN(4) { // in quick succession, so that the transfers overlap
			t := oneOf(w.random(), writers...).truth
			w.startPipeliners(t)
			w.moveLeader(t)
			w.pass(w.between(0, 30))
		}
		if w.oneIn(2) {
			w.anyNode().shutDown()
		}
		w.pass(200 * time.Millisecond) // the controller's own elections follow
		w.awaitFullISRs()
	}
	for _, writer := range writers {
		writer.stopped = true
	}
	w.pass(time.Second)
	for _, writer := range writers {
		writer.requireCommitted()
	}
	w.requireTrueResults()
}

// requireTrueResults changes a leader once at a time. A producer would repeat a refused batch, so none may be stored.
func (w *World) requireTrueResults() {
	writer := w.startLeaderWriter(w.dice.IntN(2))
	for range 3 {
		w.slowSomeLinks()
		w.pass(100 * time.Millisecond)
		if w.oneIn(3) {
			w.node(writer.truth.newest.Leader).shutDown()
		} else {
			w.moveLeader(writer.truth)
		}
		w.awaitCalm()
	}
	writer.stopped = true
	w.pass(time.Second)
	writer.requireCommitted()
	for _, e := range writer.truth.committed {
		if slices.Contains(writer.refused, e.crc) {
			w.fail("%s: the batch at offset %d is committed, although it was refused", writer.part.name, e.base)
		}
	}
}

// slowSomeLinks varies which broker reads a change first, and how far the followers are behind.
func (w *World) slowSomeLinks() {
	clear(w.slow)
	for range 3 {
		from, to := w.anyNode(), w.anyNode()
		if from != to {
			w.slow[route{from: from.id, to: to.id}] = w.between(0, 20)
		}
	}
}

func (w *World) moveLeader(t *truth) { w.reassign(t, w.set.replicas()) }

// reassign assigns a partition to random brokers, and requests a preferred election.
func (w *World) reassign(t *truth, replicas int16) {
	var brokers []int32
	for _, n := range w.nodes {
		if w.set.Sites == "" || n.site() != noRack {
			brokers = slices.Insert(brokers, w.dice.IntN(len(brokers)+1), n.id)
		}
	}
	w.askToMove(t, brokers[:replicas])
}

func (w *World) askToMove(t *truth, replicas []int32) {
	target := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: t.id.Partition, Replicas: replicas}
	move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: t.topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{target},
	}}
	w.askController(move)
	w.askController(&kmsg.ElectLeadersRequest{Version: 2})
}

// write stays with a leader until that refuses a batch, as clients do.
func (p *leaderWriter) write() {
	if p.stopped {
		return
	}
	p.w.after(p.w.between(1, 8), p.write)
	p.seq++
	sent := &sending{seq: p.seq, count: 1}
	p.w.request(p.key(), p.request(sent), func(a answer, err error) {
		if err == nil && codeIn(a.res) == nil {
			offset := a.res.(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset
			p.acked = append(p.acked, ackedBatch{offset: offset, crc: sent.crc})
			return
		}
		if err == nil {
			p.refused = append(p.refused, sent.crc)
		}
		if leader := p.truth.newest.Leader; leader > 0 && !p.pinned {
			p.to = leader
		}
	})
}

func (p *leaderWriter) requireCommitted() {
	if len(p.acked) == 0 {
		p.w.fail("%s: no record with acks=1 was acknowledged", p.part.name)
	}
	committed := map[int64]uint32{}
	for _, e := range p.truth.committed {
		committed[e.base] = e.crc
	}
	var lost []int64
	for _, a := range p.acked {
		if committed[a.offset] != a.crc {
			lost = append(lost, a.offset)
		}
	}
	if len(lost) > 0 {
		slices.Sort(lost)
		p.w.fail("%s: the records that were acknowledged with acks=1 at offsets %v are lost", p.part.name, lost)
	}
}
