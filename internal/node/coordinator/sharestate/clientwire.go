package sharestate

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Absorb adds a later write for the same share partition to r, and reports whether that was possible.
func (r *Request) Absorb(later *Request) bool {
	if r.Op != OpWrite || later.Op != OpWrite || r.Key != later.Key || r.StateEpoch != later.StateEpoch ||
		r.LeaderEpoch != later.LeaderEpoch || len(r.Batches)+len(later.Batches) > MaxBatches/8 {
		return false
	}
	if later.StartOffset == Unset || later.StartOffset >= r.StartOffset {
		r.StartOffset, r.DeliveryCompleteCount = max(r.StartOffset, later.StartOffset), later.DeliveryCompleteCount
	}
	r.Batches = merge(nil, slices.Concat(r.Batches, later.Batches), r.StartOffset)
	return true
}

// BuildRequest returns the request that carries reqs: at least one, all with the same operation and group.
func BuildRequest(reqs []Request) kmsg.Request {
	group, topics := reqs[0].Key.Group, byTopic(reqs, func(r *Request) Key { return r.Key })
	switch reqs[0].Op {
	case OpInitialize:
		return &kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: convert(topics, initializeTopic)}
	case OpRead:
		return &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: convert(topics, readTopic)}
	case OpWrite:
		return &kmsg.WriteShareGroupStateRequest{GroupID: group, Topics: convert(topics, writeTopic)}
	case OpDelete:
		return &kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: convert(topics, deleteTopic)}
	default:
		return &kmsg.ReadShareGroupStateSummaryRequest{GroupID: group, Topics: convert(topics, summaryTopic)}
	}
}

func initializeTopic(reqs []*Request) kmsg.InitializeShareGroupStateRequestTopic {
	type row = kmsg.InitializeShareGroupStateRequestTopicPartition
	return kmsg.InitializeShareGroupStateRequestTopic{TopicID: reqs[0].Key.Topic, Partitions: convert(reqs, func(r *Request) row {
		return row{Partition: r.Key.Partition, StateEpoch: r.StateEpoch, StartOffset: r.StartOffset}
	})}
}

func readTopic(reqs []*Request) kmsg.ReadShareGroupStateRequestTopic {
	type row = kmsg.ReadShareGroupStateRequestTopicPartition
	return kmsg.ReadShareGroupStateRequestTopic{TopicID: reqs[0].Key.Topic, Partitions: convert(reqs, func(r *Request) row {
		return row{Partition: r.Key.Partition, LeaderEpoch: r.LeaderEpoch}
	})}
}

func writeTopic(reqs []*Request) kmsg.WriteShareGroupStateRequestTopic {
	type row = kmsg.WriteShareGroupStateRequestTopicPartition
	return kmsg.WriteShareGroupStateRequestTopic{TopicID: reqs[0].Key.Topic, Partitions: convert(reqs, func(r *Request) row {
		return row{
			Partition: r.Key.Partition, StateEpoch: r.StateEpoch, LeaderEpoch: r.LeaderEpoch, StartOffset: r.StartOffset,
			DeliveryCompleteCount: r.DeliveryCompleteCount, StateBatches: batchesToWire[wireBatch](r.Batches),
		}
	})}
}

func deleteTopic(reqs []*Request) kmsg.DeleteShareGroupStateRequestTopic {
	type row = kmsg.DeleteShareGroupStateRequestTopicPartition
	return kmsg.DeleteShareGroupStateRequestTopic{TopicID: reqs[0].Key.Topic, Partitions: convert(reqs, func(r *Request) row {
		return row{Partition: r.Key.Partition}
	})}
}

func summaryTopic(reqs []*Request) kmsg.ReadShareGroupStateSummaryRequestTopic {
	type row = kmsg.ReadShareGroupStateSummaryRequestTopicPartition
	return kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: reqs[0].Key.Topic, Partitions: convert(reqs, func(r *Request) row {
		return row{Partition: r.Key.Partition, LeaderEpoch: Unset}
	})}
}

// SplitResponse returns the results in a response of the five APIs to a request for the group.
func SplitResponse(group string, res kmsg.Response) map[Key]Result {
	out := map[Key]Result{}
	add := func(topic [16]byte, s status, r Result) {
		if s.ErrorCode != 0 {
			r = Failure(kerr.TypedErrorForCode(s.ErrorCode))
			if s.ErrorMessage != nil {
				r.Message = *s.ErrorMessage
			}
		}
		out[Key{group, topic, s.Partition}] = r
	}
	switch res := res.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, status(p), Result{})
			}
		}
	case *kmsg.WriteShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p, Result{})
			}
		}
	case *kmsg.DeleteShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, status(p), Result{})
			}
		}
	case *kmsg.ReadShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, status{Partition: p.Partition, ErrorCode: p.ErrorCode, ErrorMessage: p.ErrorMessage}, Result{
					StateEpoch: p.StateEpoch, StartOffset: p.StartOffset, Batches: merge(nil, batchesFromWire(p.StateBatches), p.StartOffset),
				})
			}
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, status{Partition: p.Partition, ErrorCode: p.ErrorCode, ErrorMessage: p.ErrorMessage}, Result{
					StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, StartOffset: p.StartOffset, DeliveryCompleteCount: p.DeliveryCompleteCount,
				})
			}
		}
	}
	return out
}
