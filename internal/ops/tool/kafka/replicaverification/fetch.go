package replicaverification

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

const (
	// debuggingReplica is the replica id of tools that read from followers too.
	debuggingReplica = -2
	// maxAnswerBytes bounds the records of one broker's answer.
	maxAnswerBytes = 50 << 20
)

var errUnanswered = errors.New("the response says nothing about it")

// hosted is a replica with its partition.
type hosted struct {
	*partition
	*replica
}

// fetch fills all replicas with what they hold from their partition's offset on. Brokers are asked side by side.
func (v *verifier) fetch(ctx context.Context) {
	byBroker := map[int32][]hosted{}
	for _, p := range v.partitions {
		for _, r := range p.replicas {
			byBroker[r.broker] = append(byBroker[r.broker], hosted{p, r})
		}
	}
	var wg sync.WaitGroup
	for broker, replicas := range byBroker {
		wg.Go(func() { v.fetchFrom(ctx, broker, replicas) })
	}
	wg.Wait()
}

// answerKey names a partition in an answer: by its topic's name up to Fetch v12, by the id from then on.
type answerKey struct {
	topic     string
	topicID   [16]byte
	partition int32
}

func (v *verifier) fetchFrom(ctx context.Context, broker int32, replicas []hosted) {
	resp, err := client.SendTo[*kmsg.FetchResponse](ctx, v.client, "fetch", broker, v.request(replicas))
	if err != nil {
		for _, r := range replicas {
			*r.replica = replica{broker: broker, err: err}
		}
		return
	}
	asked := map[answerKey]*replica{}
	for _, r := range replicas {
		*r.replica = replica{broker: broker, err: errUnanswered}
		asked[answerKey{topic: r.name.Topic, partition: r.name.Partition}] = r.replica
		asked[answerKey{topicID: r.topicID, partition: r.name.Partition}] = r.replica
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if r := asked[answerKey{t.Topic, t.TopicID, p.Partition}]; r != nil {
				r.records, r.highWatermark, r.err = p.RecordBatches, max(0, p.HighWatermark), client.Refused(p.ErrorCode, nil)
			}
		}
	}
}

func (v *verifier) request(replicas []hosted) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID = debuggingReplica, debuggingReplica
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(v.maxWait.Milliseconds()), 1, maxAnswerBytes
	for _, r := range replicas {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != r.name.Topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: r.name.Topic, TopicID: r.topicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = r.name.Partition, r.offset, v.fetchBytes
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	return req
}
