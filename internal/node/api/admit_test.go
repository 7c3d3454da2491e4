package api

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/isr"
)

func TestAClientThatLeaksProducersIsRefusedAlone(t *testing.T) {
	r := newRig(t, 1, 1)
	r.fs, r.producerIDs = memfs.New(), limit.NewPool(nil, limit.Spec{Max: 64, Setting: "producer.id.expiration.ms"})
	r.open(0).Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 4, PartitionEpoch: 4}, r.clock.Now())
	handler := r.newProduce()
	produce := func(client string, id int64, sequence int32, want error) kmsg.ProduceResponseTopicPartition {
		t.Helper()
		b := batch.NewBuilder(batch.Options{ProducerID: id, BaseSequence: sequence})
		b.Append(1000, nil, []byte("v"), nil)
		req, c := produceRequest(-1, 0), r.call()
		req.Topics[0].Partitions[0].Records, c.Header.ClientID = b.Build(), &client
		row := r.rows(handler.Handle(t.Context(), c, req))[0]
		if err := kerr.ErrorForCode(row.ErrorCode); err != want {
			t.Fatalf("producer %d, sequence %d: %v, want %v", id, sequence, err, want)
		}
		return row
	}
	for id := range int64(65) {
		produce("leaky", id, 0, nil)
	}
	if row := produce("leaky", 65, 0, kerr.NotEnoughReplicas); !strings.Contains(*row.ErrorMessage, "producer.id.expiration.ms") {
		t.Errorf("the message is %q", *row.ErrorMessage)
	}
	if row := produce("leaky", 3, 0, nil); row.BaseOffset != 3 {
		t.Errorf("a duplicate was written at %d", row.BaseOffset)
	}
	produce("leaky", 3, 1, nil)
	produce("bystander", 66, 0, nil)

	add, c := &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "a", ProducerID: 67}, r.call()
	add.Topics, c.Header.ClientID = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}, new("leaky")
	res := (&AddPartitionsToTxn{Images: r.images, Replicas: r.replicas}).Handle(t.Context(), c, add).(wire.Message).Response
	if code := res.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode; code != kerr.CoordinatorLoadInProgress.Code {
		t.Errorf("a transaction whose marker would add the producer: code %d", code)
	}

	r.replica(0).Log().Producers().Expire(time.UnixMilli(2000), 1)
	produce("leaky", 65, 1, kerr.NotEnoughReplicas) // it was in flight behind the refused batch
	produce("leaky", 65, 0, nil)
	produce("leaky", 65, 1, nil)
	produce("leaky", 67, 0, nil)
	r.replica(0).Log().Producers().Expire(time.UnixMilli(2000), 1)
	produce("leaky", 65, 2, nil)
}
