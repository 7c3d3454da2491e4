package wire

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// producerRules covers sequence wrap, the effect of markers on sequences, and the precedence of errors.
func producerRules(s *session) {
	t := s.topic("t")
	s.create(t, 1)
	r := kv("k", "v")
	p := s.transactional("a")
	send := func(what string, req *kmsg.ProduceRequest) {
		got := s.ask(req, 9).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		s.note("%s: error %d, offset %d, message %s", what, got.ErrorCode, got.BaseOffset, str(got.ErrorMessage))
	}
	data := func(what string, id int64, epoch int16, seq int32, recs ...rec) {
		send(what, produce(-1, part{topic: t, records: sequenced(id, epoch, seq, recs...)}))
	}
	txn := func(what string, seq int32) { send(what, p.produce(part{topic: t, records: p.batch(seq, r)})) }
	abort := func(what string, epoch int16, coordinator int32, version int8) {
		req := kmsg.NewPtrWriteTxnMarkersRequest()
		req.Markers = []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID:         p.id,
			ProducerEpoch:      epoch,
			CoordinatorEpoch:   coordinator,
			TransactionVersion: version,
			Topics:             []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: t, Partitions: []int32{0}}},
		}}
		got := s.ask(req, 2).(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0]
		s.note("%s: error %d", what, got.ErrorCode)
	}

	abort("marker of an unknown producer", p.epoch, 3, 1)
	data("sequence 5 after only a marker", p.id, p.epoch, 5, r)
	s.ask(p.add(t, 0), 3)
	txn("sequence 0 after only a marker", 0)
	data("not transactional, with a gap", p.id, p.epoch, 5, r)
	data("not transactional, in sequence", p.id, p.epoch, 1, r)
	data("not transactional, in a new epoch", p.id, p.epoch+1, 0, r)
	data("not transactional, a duplicate", p.id, p.epoch, 0, r)
	abort("version 2 marker without an epoch bump", p.epoch, 3, 2)
	abort("version 1 marker without an epoch bump", p.epoch, 3, 1)
	txn("the sequence continues after the marker", 1)
	abort("version 2 marker with an epoch bump", p.epoch+1, 3, 2)
	abort("old epoch and old coordinator", p.epoch, 2, 1)
	abort("old coordinator", p.epoch+1, 2, 1)
	txn("a duplicate from the old epoch", 1)
	data("the old sequence after the bump", p.id, p.epoch+1, 2, r)
	data("sequence 0 after the bump", p.id, p.epoch+1, 0, r)

	id := s.producerID()
	data("up to the last sequence", id, 0, math.MaxInt32-1, r, r)
	data("wrap between batches", id, 0, 0, r)
	id = s.producerID()
	data("wrap within a batch", id, 0, math.MaxInt32, r, r, r)
	data("its duplicate", id, 0, math.MaxInt32, r, r, r)
	data("its successor", id, 0, 2, r)
}
