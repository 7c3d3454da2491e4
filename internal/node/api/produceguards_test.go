package api

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
)

func buildTransactionalBatch(producerID int64, sequence int32) []byte {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = producerID, 0, sequence, true
	b := batch.NewBuilder(o)
	b.Append(1000, nil, []byte("v"), nil)
	return b.Build()
}

func TestInvalidProduceStoresNothing(t *testing.T) {
	for name, test := range map[string]struct {
		acks    int16
		records []byte
		want    error
	}{
		"acks=2":              {2, records1(), kerr.InvalidRequiredAcks},
		"acks=-2":             {-2, records1(), kerr.InvalidRequiredAcks},
		"two batches":         {1, slices.Concat(records1(), records1()), kerr.InvalidRecord},
		"no transactional id": {-1, buildTransactionalBatch(7, 0), kerr.TransactionalIDAuthorizationFailed},
	} {
		r, req := newRig(t, 2, 1), produceRequest(test.acks, 0)
		req.Topics[0].Partitions[0].Records = test.records
		got := r.rows(r.produce(t.Context(), req))[0].ErrorCode
		if got != code(test.want) {
			t.Errorf("%s: got %v, want %v", name, kerr.ErrorForCode(got), test.want)
		}
		r.requireLogEnds(0, name)
	}
}

func TestClientCannotWriteToACoordinatorsTopic(t *testing.T) {
	r, req := newRig(t, 2, 1), produceRequest(1, 0)
	topic, part := records.NewTopicRecord(), records.NewPartitionRecord()
	topic.Name, topic.TopicID = "__consumer_offsets", uuid.UUID{15: 201}
	part.TopicID, part.PartitionID, part.Leader = topic.TopicID, 0, 1
	part.Replicas, part.ISR = []int32{1}, []int32{1}
	r.change(records.Versioned{Record: &topic}, records.Versioned{Record: &part})
	r.replicas.byKey[partKey{id: topic.TopicID}] = r.replica(0)
	req.Topics[0].Topic = topic.Name
	for _, id := range []string{"", "producer-1", toolsClient + "2"} {
		call := r.call()
		call.Header.ClientID = &id
		got := r.rows(r.newProduce().Handle(t.Context(), call, req))[0].ErrorCode
		if got != kerr.InvalidTopicException.Code {
			t.Errorf("client %q: got %v", id, kerr.ErrorForCode(got))
		}
	}
	r.requireLogEnds(0, "after the refusal")
}

func TestSeveredConnectionStoresNothing(t *testing.T) {
	r := newRig(t, 2, 1)
	call := r.call()
	severed := reflect.ValueOf(call.Conn).Elem().FieldByName("severed") // only a running server sets it
	(*atomic.Bool)(severed.Addr().UnsafePointer()).Store(true)
	r.newProduce().Handle(t.Context(), call, produceRequest(1, 0, 1))
	r.requireLogEnds(0, "after the disconnection")
}

// fixedTxns is a coordinator with the same verdict for every partition.
type fixedTxns struct{ verdict *kerr.Error }

func (f fixedTxns) Ask(
	_ context.Context, _ string, _ int64, _ int16, partitions []checkpoint.TopicPartition, _ bool,
) ([]*kerr.Error, error) {
	return slices.Repeat([]*kerr.Error{f.verdict}, len(partitions)), nil
}

func (fixedTxns) MayHang(*partition.Replica, int64) bool { return false }

func (r *rig) newVerifyingProduce(setting string, verdict *kerr.Error) *Produce {
	const node = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"
	static, _, err := config.Load("test", []byte(node+setting), nil)
	if err != nil {
		r.Fatal(err)
	}
	p, configs := r.newProduce(), staticConfigs{config.NewEffective(static, nil, nil)}
	p.Verification = Verification{Txns: fixedTxns{verdict}, Configs: configs, Clock: r.clock}
	return p
}

func TestTransactionalWriteNeedsItsCoordinatorsConsent(t *testing.T) {
	const waiver = verificationKey + "=false\n"
	for name, test := range map[string]struct {
		version        int16
		setting        string
		secondProducer int64
		verdict        *kerr.Error
		want           error
		stored         int64
	}{
		"accepted":         {11, "", 7, nil, nil, 1},
		"fenced":           {11, "", 7, kerr.ProducerFenced, kerr.InvalidProducerEpoch, 0},
		"waived":           {11, waiver, 7, kerr.ProducerFenced, nil, 1},
		"no waiver in v12": {12, waiver, 7, kerr.ProducerFenced, kerr.InvalidProducerEpoch, 0},
		"two producers":    {11, "", 8, nil, kerr.InvalidProducerIDMapping, 0},
	} {
		r, req := newRig(t, 2, 1), produceRequest(-1, 0, 1)
		req.Version, req.TransactionID = test.version, new("a")
		req.Topics[0].Partitions[0].Records = buildTransactionalBatch(7, 0)
		req.Topics[0].Partitions[1].Records = buildTransactionalBatch(test.secondProducer, 0)
		p := r.newVerifyingProduce(test.setting, test.verdict)
		got := r.rows(p.Handle(t.Context(), r.call(), req))[0].ErrorCode
		if got != code(test.want) {
			t.Errorf("%s: got %v, want %v", name, kerr.ErrorForCode(got), test.want)
		}
		r.requireLogEnds(test.stored, name)
	}
}

// newLossRig has sequence 0 of producer 7, and then a loss that has ended in leader epoch 6.
func newLossRig(t *testing.T, nextProducerID int64) *rig {
	r := newRig(t, 1, 1)
	if err := r.newSequencedWriter()(0); err != nil {
		t.Fatal(err)
	}
	r.change(records.Versioned{Record: &records.ProducerIdsRecord{NextProducerID: nextProducerID}})
	for _, leader := range []int32{image.NoLeader, 1} {
		c := records.NewPartitionChangeRecord()
		c.TopicID, c.PartitionID, c.Leader, c.LeaderRecoveryState = rigTopic, 0, leader, 1
		r.change(r.images.Image().WithLosses([]records.Versioned{{Record: &c}}, 0)...)
	}
	assignment := isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6, PartitionEpoch: 6}
	r.replica(0).Lead(assignment, r.clock.Now())
	return r
}

func TestLossExcusesOnlyTheGapThatItExplains(t *testing.T) {
	gap, fenced := producer.ErrOutOfOrderSequence, producer.ErrInvalidEpoch
	for name, test := range map[string]struct {
		nextProducerID int64
		records        []byte
		refusal, want  error
	}{
		"explained":           {8, buildSequencedBatch(5), gap, nil},
		"a newer producer":    {7, buildSequencedBatch(5), gap, gap},
		"an old sequence":     {8, buildSequencedBatch(0), gap, gap},
		"another refusal":     {8, buildSequencedBatch(5), fenced, fenced},
		"an open transaction": {8, buildTransactionalBatch(7, 5), gap, gap},
		"no batch":            {8, nil, gap, gap},
	} {
		r := newLossRig(t, test.nextProducerID)
		s := newProduceState(r.newProduce(), r.call(), produceRequest(-1, 0))
		part := &kmsg.ProduceRequestTopicPartition{Records: test.records}
		w := &partitionWrite{replica: r.replica(0), batch: identifyBatch(&s.req.Topics[0], part)}
		s.handler.noteOutcome(w.batch, kerr.NotLeaderForPartition.Code) // so that this is a retry
		request := partition.AppendRequest{Records: test.records, Version: 12}
		err := s.allowGapAfterLoss(w, &request, test.refusal)
		if !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", name, err, test.want)
		}
		if err == nil && (request.InEpoch == nil || *request.InEpoch != 6) {
			t.Errorf("%s: the excuse is not bound to the leader epoch", name)
		}
	}
}

func TestWriteFailsIfTheLeadershipEndsJustAfterTheAppend(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	s := newProduceState(r.newProduce(), r.call(), produceRequest(-1, 0))
	topic, _ := s.img.Topic("t")
	w := &partitionWrite{topic: topic, part: &s.req.Topics[0].Partitions[0], row: s.addRow(0), replica: r.replica(0)}
	appended, err := s.appendBatch(t.Context(), w)
	if err != nil {
		t.Fatal(err)
	}
	r.loseLeadership()
	s.recordAppend(w, appended)
	s.finishResponse()
	if w.row.ErrorCode != kerr.NotLeaderForPartition.Code {
		t.Errorf("got %v", kerr.ErrorForCode(w.row.ErrorCode))
	}
}

func TestRepeatsAreFoundAcrossEntriesOfOneTopicOnly(t *testing.T) {
	for _, count := range []int32{1, maxPairwise} {
		req := produceRequest(1, all(count)...)
		for range 3 {
			req.Topics = append(req.Topics, produceRequest(1, 0).Topics...)
		}
		req.Topics[1].Topic = "other"
		req.Topics[2].TopicID = rigTopic
		repeats := findRepeats(req)
		for i := range req.Topics {
			topic := &req.Topics[i]
			if got := repeats.isSuperseded(topic, &topic.Partitions[0]); got != (i == 0) {
				t.Errorf("%d partitions: entry %d is superseded: %t", count, i, got)
			}
		}
	}
}

func TestSequenceErrorOfADeletedTopicIsWithdrawn(t *testing.T) {
	r := newRig(t, 1, 1)
	s := newProduceState(r.newProduce(), r.call(), produceRequest(-1, 0))
	row := s.addRow(0)
	s.sequenceErrors = []sequenceError{{id: image.PartitionID{Topic: uuid.UUID{1}}, row: row}}
	s.confirmSequenceErrors(t.Context())
	if row.ErrorCode != kerr.NotLeaderForPartition.Code {
		t.Errorf("got %v", kerr.ErrorForCode(row.ErrorCode))
	}
}

func TestTransactionIsNoWayAroundTheLimitOfProducers(t *testing.T) {
	r := newRig(t, 1, 1)
	r.fs, r.producerIDs = memfs.New(), limit.NewPool(nil, limit.Spec{Max: 64})
	r.open(0).Lead(isr.Assignment{Replicas: []int32{1}, ISR: []int32{1}, LeaderEpoch: 4}, r.clock.Now())
	p := r.newVerifyingProduce("", nil)
	for id := range int64(70) {
		req := produceRequest(-1, 0)
		req.TransactionID = new("a")
		req.Topics[0].Partitions[0].Records = buildTransactionalBatch(id, 0)
		p.Handle(t.Context(), r.call(), req)
	}
	if end := r.replica(0).Log().LogEnd(); end == 0 || end > 65 {
		t.Errorf("%d producers have written", end)
	}
}

func (r *rig) requireLogEnds(want int64, when string) {
	r.Helper()
	for p := range int32(2) {
		if end := r.replica(p).Log().LogEnd(); end != want {
			r.Fatalf("%s, partition %d has %d records, want %d", when, p, end, want)
		}
	}
}
