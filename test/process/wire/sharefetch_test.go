package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareFetchCases are those of ShareFetch and ShareAcknowledge (KIP-932).
func shareFetchCases() []testCase {
	return []testCase{
		{name: "sharefetch-sessions", run: shareFetchSessions},
		{name: "sharefetch-acknowledge", run: shareFetchAcknowledge},
		{name: "sharefetch-limit", run: shareFetchLimit, differs: "a released record pauses, so others overtake it"},
		{name: "sharefetch-unknown", run: shareFetchUnknown},
		{name: "sharefetch-letters", run: shareDeadLetters},
	}
}

// sharer is a member's session on partition 0 of a topic.
type sharer struct {
	s     *session
	group string
	id    string
	topic [16]byte
	epoch int32
}

// newSharer makes a topic with batches of four records, and a group that starts at its beginning.
func newSharer(s *session, batches int) *sharer {
	t, g := s.topic("t"), s.shareGroupWith("g", "0")
	id := s.create(t, 1)
	s.naming(id)
	for range batches {
		s.ask(produce(-1, part{topic: t, records: plain(kv("a", "1"), kv("b", "2"), kv("c", "3"), kv("d", "4"))}), 9)
	}
	s.eventually(g+" has a start offset", func() bool {
		r := s.ask(alterShareOffsets(g, t, 0, 0), 0).(*kmsg.AlterShareGroupOffsetsResponse)
		return r.ErrorCode == 0 && r.Topics[0].Partitions[0].ErrorCode == 0
	})
	s.hiding("Records")
	return &sharer{s: s, group: g, id: "a", topic: id}
}

func (m *sharer) other(id string) *sharer {
	return &sharer{s: m.s, group: m.group, id: id, topic: m.topic}
}

// request returns a fetch with the session's next epoch.
func (m *sharer) request(maxRecords int32) *kmsg.ShareFetchRequest {
	return &kmsg.ShareFetchRequest{
		GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.epoch, MaxWaitMillis: 10_000, MinBytes: 1, MaxBytes: 1 << 20,
		MaxRecords: maxRecords, BatchSize: 100,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}},
	}
}

func (m *sharer) fetch(what string, req *kmsg.ShareFetchRequest) *kmsg.ShareFetchResponse {
	m.epoch++
	return m.s.do(what, req, 2).(*kmsg.ShareFetchResponse)
}

type shareAck = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch

func acked(first, last int64, types ...int8) shareAck {
	return shareAck{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

func (m *sharer) acknowledgement(acks ...shareAck) *kmsg.ShareAcknowledgeRequest {
	m.epoch++
	return &kmsg.ShareAcknowledgeRequest{
		GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.epoch - 1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: m.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: acks}}},
		},
	}
}

func shareFetchSessions(s *session) {
	a := newSharer(s, 2)
	refused := func(what string, edit func(*kmsg.ShareFetchRequest)) {
		req := a.request(1)
		edit(req)
		s.do(what, req, 2)
	}
	refused("no group id", func(q *kmsg.ShareFetchRequest) { q.GroupID = nil })
	refused("empty member id", func(q *kmsg.ShareFetchRequest) { q.MemberID = new("") })
	refused("no session", func(q *kmsg.ShareFetchRequest) { q.ShareSessionEpoch = 1 })
	refused("closing no session", func(q *kmsg.ShareFetchRequest) { q.ShareSessionEpoch = -1 })
	refused("renewal that asks for records", func(q *kmsg.ShareFetchRequest) { q.IsRenewAck = true })
	refused("acknowledgement in a new session", func(q *kmsg.ShareFetchRequest) {
		q.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{1}}}
	})
	s.do("epoch 0", a.other("b").acknowledgement(acked(0, 0, 1)), 2)
	a.fetch("opens, and gets a whole batch", a.request(1))
	refused("wrong epoch", func(q *kmsg.ShareFetchRequest) { q.ShareSessionEpoch = 5 })

	missing := a.other("b").request(1)
	missing.Topics[0].Partitions[0].Partition = 7
	s.do("missing partition", missing, 2)

	a.fetch("the second batch", a.request(1))
	closing := a.request(0)
	closing.ShareSessionEpoch = -1
	closing.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
		{FirstOffset: 0, LastOffset: 3, AcknowledgeTypes: []int8{1}},
	}
	a.fetch("accepts the first batch and closes", closing)
	a.other("d").awaitRecords("closing has released the second")
	s.c.Close()
	s.c = s.dial()
	a.other("e").awaitRecords("so has the end of the connection")
}

// awaitRecords fetches until there are records: nothing waits for the release at the end of a session.
func (m *sharer) awaitRecords(what string) {
	var res *kmsg.ShareFetchResponse
	m.s.eventually("records are released", func() bool {
		req := m.request(100)
		req.MaxWaitMillis = 500
		m.epoch++
		res = m.s.ask(req, 2).(*kmsg.ShareFetchResponse)
		return len(res.Topics) > 0 && len(res.Topics[0].Partitions[0].AcquiredRecords) > 0
	})
	m.s.show(what, res)
}

func shareFetchUnknown(s *session) {
	a := &sharer{s: s, group: s.group("g"), id: "a", topic: [16]byte{1}}
	s.naming(a.topic)
	s.do("unknown topic", a.request(1), 1)
}

func shareFetchAcknowledge(s *session) {
	a := newSharer(s, 3)
	b := a.other("b")
	a.fetch("a", a.request(4))
	exact := b.request(6)
	exact.ShareAcquireMode = 1
	b.fetch("b, with a record limit", exact)
	s.hiding("ErrorMessage")
	s.do("reversed", a.acknowledgement(acked(2, 1, 1)), 2)
	s.do("overlapping", a.acknowledgement(acked(0, 2, 1), acked(1, 3, 1)), 2)
	s.do("sharing an offset", a.acknowledgement(acked(0, 1, 1), acked(1, 3, 1)), 2)
	s.do("too few types", a.acknowledgement(acked(0, 3, 1, 1)), 2)
	s.do("unknown type", a.acknowledgement(acked(0, 3, 5)), 2)
	s.do("renewal without its flag", a.acknowledgement(acked(0, 3, 4)), 2)
	s.do("another member's", a.acknowledgement(acked(0, 4, 1)), 2)
	s.do("never delivered", a.acknowledgement(acked(50, 60, 1)), 2)
	s.do("nothing", a.acknowledgement(), 1)
	renewal := a.acknowledgement(acked(0, 3, 4))
	renewal.IsRenewAck = true
	s.do("renewal", renewal, 2)
	s.do("accept, release, reject, gap", a.acknowledgement(acked(0, 3, 1, 2, 3, 0)), 2)
	s.do("a finished record again", a.acknowledgement(acked(2, 2, 1)), 2)
	s.do("below the start offset", a.acknowledgement(acked(0, 0, 1)), 2)
	a.fetch("the released record and the rest", a.request(100))
	s.hiding("StartOffset") // Apache Kafka stores it one acknowledgement later
	s.shareOffsets("lag", shareOffsetsOf(a.group, s.topic("t"), 0), 1)
}

// shareFetchLimit releases everything until the delivery limit is reached.
func shareFetchLimit(s *session) {
	a := newSharer(s, 2)
	s.configureGroup(a.group, "share.delivery.count.limit", "5")
	for delivered := 0; delivered < 8*5; {
		r := s.ask(a.request(100), 2).(*kmsg.ShareFetchResponse)
		if len(r.Topics) == 0 || len(r.Topics[0].Partitions[0].AcquiredRecords) == 0 {
			s.Fatalf("nothing after %d deliveries", delivered)
		}
		var acks []shareAck
		for _, x := range r.Topics[0].Partitions[0].AcquiredRecords {
			s.note("offsets %d to %d, delivery %d", x.FirstOffset, x.LastOffset, x.DeliveryCount)
			acks, delivered = append(acks, acked(x.FirstOffset, x.LastOffset, 2)), delivered+int(x.LastOffset-x.FirstOffset+1)
		}
		s.note("released")
		a.epoch++
		s.ask(a.acknowledgement(acks...), 2)
	}
}
