package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/partition"
)

// pipeliner is a new idempotent producer that sends batches to one broker, and has not read the responses yet.
// If the first was refused, no later one may be stored, even if that broker becomes the leader in between.
type pipeliner struct {
	producer
	run   int // of the broker's process
	until time.Time
}

// startPipeliners starts one for each node.
func (w *World) startPipeliners(t *truth) {
	for _, n := range w.nodes {
		w.producerID++
		p := &pipeliner{run: n.run, until: w.clock.Now().Add(300 * time.Millisecond)}
		p.producer = producer{
			w: w, index: 40, acks: partition.AcksAll, part: t.part, pid: 10_000 + w.producerID, to: n.id,
		}
		p.sendNext()
	}
}

func (p *pipeliner) sendNext() {
	w := p.w
	w.request(p.key(), p.request(&sending{seq: p.seq, count: 1}), func(a answer, err error) {
		if err != nil || w.node(p.to).run != p.run {
			return // a client begins again with its oldest batch on a new connection
		}
		stored := a.res.(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset >= 0
		if stored && p.seq > 0 {
			w.fail("%s: node %d stored sequence %d of producer %d after refusing 0", p.part.name, p.to, p.seq, p.pid)
		}
		if !stored && w.clock.Now().Before(p.until) {
			p.seq++
			w.after(w.between(10, 40), p.sendNext)
		}
	})
}
