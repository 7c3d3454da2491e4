package interop

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/protocol/batch"
)

// openTxn is a transaction with one record that is neither committed nor aborted.
type openTxn struct {
	producer int64
	epoch    int16
	value    string
}

const (
	openID    = "left open"
	openTopic = "transactional"
)

// leftOpen ends the transaction that the last system has left open, by turns with a commit and an abort, and leaves another
// one. A record of the topic is one of a transaction, or the marker of its end.
func leftOpen(s *scene) {
	s.ensure(openTopic, 1, nil)
	client := s.client(kgo.MaxVersions(kversion.V3_5_0())) // partitions that a client adds, and ends that leave the epoch alone
	if s.open != nil {
		s.endOpen(client, s.leg%2 == 1)
	}
	id := openID
	init := kmsg.NewPtrInitProducerIDRequest()
	init.TransactionalID, init.TransactionTimeoutMillis, init.ProducerID, init.ProducerEpoch = &id, 900_000, -1, -1
	p := ask(s.T, s.n, client, init, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
	s.answered(p.ErrorCode, "InitProducerId")
	s.open = &openTxn{p.ProducerID, p.ProducerEpoch, fmt.Sprint("open in leg ", s.leg)}

	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch = id, p.ProducerID, p.ProducerEpoch
	t := kmsg.NewAddPartitionsToTxnRequestTopic()
	t.Topic, t.Partitions = openTopic, []int32{0}
	add.Topics = append(add.Topics, t)
	res := ask(s.T, s.n, client, add, func(r *kmsg.AddPartitionsToTxnResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	s.answered(res.Topics[0].Partitions[0].ErrorCode, "AddPartitionsToTxn")

	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = p.ProducerID, p.ProducerEpoch, 0, true
	b := batch.NewBuilder(o)
	b.Append(time.Now().UnixMilli(), nil, []byte(s.open.value), nil)
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = &id, -1, 20_000
	rt, rp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	rt.Topic, rp.Records = openTopic, b.Build()
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	produced := ask(s.T, s.n, client, req, func(r *kmsg.ProduceResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	s.answered(produced.Topics[0].Partitions[0].ErrorCode, "Produce")
}

// endOpen ends what was left open, which nobody who reads what is committed has seen before.
func (s *scene) endOpen(client *kgo.Client, commit bool) {
	s.Helper()
	before, _ := s.committedEnd()
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = openID, s.open.producer, s.open.epoch, commit
	res := ask(s.T, s.n, client, end, func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
	s.answered(res.ErrorCode, "EndTxn")
	s.until("the end of the transaction", func() error {
		// The record and its marker.
		if at, err := s.committedEnd(); err != nil || at != before+2 {
			return fmt.Errorf("committed until %d, before %d, %w", at, before, err)
		}
		return nil
	})
	reader := s.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{openTopic: {0: kgo.NewOffset().At(before)}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer reader.Close()
	var got []string
	for marker := false; !marker; {
		for r := range reader.PollFetches(s.Context()).RecordsAll() {
			if marker = marker || r.Attrs.IsControl(); !r.Attrs.IsControl() {
				got = append(got, string(r.Value))
			}
		}
	}
	if want := map[bool]string{true: "[" + s.open.value + "]", false: "[]"}[commit]; fmt.Sprint(got) != want {
		s.Errorf("leg %d (%s): commit %t: %v is read, not %s", s.leg, s.n.System(), commit, got, want)
	}
}

// committedEnd is the last stable offset of the transactional topic.
func (s *scene) committedEnd() (int64, error) {
	listed, err := s.admin().ListCommittedOffsets(s.Context(), openTopic)
	at, _ := listed.Lookup(openTopic, 0)
	return at.Offset, firstError(err, listed)
}
