package wire

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

// shareDeadLetters records what a dead-letter queue gets of an accept, a gap, a reject and an exhausted record (KIP-1191).
func shareDeadLetters(s *session) {
	a, queue := newSharer(s, 2), "dlq."+s.topic("q")
	s.create(queue, 1, "errors.deadletterqueue.group.enable", "true")
	s.configureGroup(a.group, "errors.deadletterqueue.topic.name", queue, "share.delivery.count.limit", "2")
	a.fetch("the first batch", a.request(1))
	s.do("accept, gap, reject and release", a.acknowledgement(acked(0, 3, 1, 0, 3, 2)), 2)
	s.eventually("the queue has a record", func() bool { return s.logEnd(queue, 0) == 1 })

	s.configureGroup(a.group, "errors.deadletterqueue.copy.record.enable", "true")
	a.fetch("the released record", a.request(1))
	s.do("release at the limit, with copying", a.acknowledgement(acked(3, 3, 2)), 2)
	s.eventually("the queue has two records", func() bool { return s.logEnd(queue, 0) == 2 })

	req := fetch(0, 1, part{topic: queue})
	for raw := s.ask(req, 12).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches; len(raw) > 0; {
		b, rest, err := batch.Next(raw)
		if raw = rest; err != nil {
			s.Fatal(err)
		}
		for r, err := range b.Records(nil) {
			if err != nil {
				s.Fatal(err)
			}
			s.note("letter %d: key %s, value %s, producer %d", r.Offset, nullable(r.Key), nullable(r.Value), b.ProducerID())
			for _, h := range slices.Collect(r.Headers.All) {
				s.note("  %s: %s", h.Key, h.Value)
			}
		}
	}
}

func nullable(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}
