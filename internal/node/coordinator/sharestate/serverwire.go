package sharestate

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Row is the result for one share partition in a response.
type Row struct {
	Key Key
	Result
}

// SplitRequest returns one Request for each partition in a request of the five APIs. wellFormed is false if
// Apache Kafka would ignore the request: it has no group id, or, except in an initialization, a topic without partitions.
func SplitRequest(req kmsg.Request) (out []Request, wellFormed bool) {
	emptyTopic := false
	switch req := req.(type) {
	case *kmsg.InitializeShareGroupStateRequest:
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				k := Key{req.GroupID, t.TopicID, p.Partition}
				out = append(out, Request{OpInitialize, Update{Key: k, StateEpoch: p.StateEpoch, StartOffset: p.StartOffset}})
			}
		}
	case *kmsg.ReadShareGroupStateRequest:
		for _, t := range req.Topics {
			emptyTopic = emptyTopic || len(t.Partitions) == 0
			for _, p := range t.Partitions {
				out = append(out, Request{OpRead, Update{Key: Key{req.GroupID, t.TopicID, p.Partition}, LeaderEpoch: p.LeaderEpoch}})
			}
		}
	case *kmsg.WriteShareGroupStateRequest:
		for _, t := range req.Topics {
			emptyTopic = emptyTopic || len(t.Partitions) == 0
			for _, p := range t.Partitions {
				out = append(out, Request{OpWrite, Update{
					Key: Key{req.GroupID, t.TopicID, p.Partition}, StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, StartOffset: p.StartOffset,
					DeliveryCompleteCount: p.DeliveryCompleteCount, Batches: batchesFromWire(p.StateBatches),
				}})
			}
		}
	case *kmsg.DeleteShareGroupStateRequest:
		for _, t := range req.Topics {
			emptyTopic = emptyTopic || len(t.Partitions) == 0
			for _, p := range t.Partitions {
				out = append(out, Request{OpDelete, Update{Key: Key{req.GroupID, t.TopicID, p.Partition}}})
			}
		}
	case *kmsg.ReadShareGroupStateSummaryRequest:
		for _, t := range req.Topics {
			emptyTopic = emptyTopic || len(t.Partitions) == 0
			for _, p := range t.Partitions {
				out = append(out, Request{OpSummary, Update{Key: Key{req.GroupID, t.TopicID, p.Partition}}})
			}
		}
	}
	return out, !emptyTopic && len(out) > 0 && out[0].Key.Group != ""
}

// BuildResponse returns the response to a request of the five APIs, with one entry for each topic of the rows.
func BuildResponse(req kmsg.Request, rows []Row) kmsg.Response {
	response := req.ResponseKind()
	for _, rows := range byTopic(rows, func(r *Row) Key { return r.Key }) {
		topic := rows[0].Key.Topic
		switch res := response.(type) {
		case *kmsg.InitializeShareGroupStateResponse:
			res.Topics = append(res.Topics, kmsg.InitializeShareGroupStateResponseTopic{
				TopicID: topic, Partitions: convert(rows, statusToWire[kmsg.InitializeShareGroupStateResponseTopicPartition]),
			})
		case *kmsg.WriteShareGroupStateResponse:
			res.Topics = append(res.Topics, kmsg.WriteShareGroupStateResponseTopic{
				TopicID: topic, Partitions: convert(rows, statusToWire[kmsg.WriteShareGroupStateResponseTopicPartition]),
			})
		case *kmsg.DeleteShareGroupStateResponse:
			res.Topics = append(res.Topics, kmsg.DeleteShareGroupStateResponseTopic{
				TopicID: topic, Partitions: convert(rows, statusToWire[kmsg.DeleteShareGroupStateResponseTopicPartition]),
			})
		case *kmsg.ReadShareGroupStateResponse:
			res.Topics = append(res.Topics, kmsg.ReadShareGroupStateResponseTopic{TopicID: topic, Partitions: convert(rows, stateToWire)})
		case *kmsg.ReadShareGroupStateSummaryResponse:
			res.Topics = append(res.Topics, kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: topic, Partitions: convert(rows, summaryToWire)})
		}
	}
	return response
}

// byTopic groups items by their topic, in the order of first appearance.
func byTopic[T any](items []T, key func(*T) Key) (out [][]*T) {
	index := map[[16]byte]int{}
	for i := range items {
		topic := key(&items[i]).Topic
		at, ok := index[topic]
		if !ok {
			at, index[topic] = len(out), len(out)
			out = append(out, nil)
		}
		out[at] = append(out[at], &items[i])
	}
	return out
}

// status is a response row that holds only an error; anyStatus is the same in each API that has one.
type (
	status    = kmsg.WriteShareGroupStateResponseTopicPartition
	anyStatus interface {
		status | kmsg.InitializeShareGroupStateResponseTopicPartition | kmsg.DeleteShareGroupStateResponseTopicPartition
	}
)

func statusToWire[S anyStatus](r *Row) S {
	s := status{Partition: r.Key.Partition}
	if r.Err != nil {
		s.ErrorCode, s.ErrorMessage = r.Err.Code, &r.Message
	}
	return S(s)
}

func stateToWire(r *Row) kmsg.ReadShareGroupStateResponseTopicPartition {
	s := statusToWire[status](r)
	return kmsg.ReadShareGroupStateResponseTopicPartition{
		Partition: s.Partition, ErrorCode: s.ErrorCode, ErrorMessage: s.ErrorMessage, StateEpoch: r.StateEpoch, StartOffset: r.StartOffset,
		StateBatches: batchesToWire[kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch](r.Batches),
	}
}

func summaryToWire(r *Row) kmsg.ReadShareGroupStateSummaryResponseTopicPartition {
	s := statusToWire[status](r)
	return kmsg.ReadShareGroupStateSummaryResponseTopicPartition{
		Partition: s.Partition, ErrorCode: s.ErrorCode, ErrorMessage: s.ErrorMessage, StateEpoch: r.StateEpoch, LeaderEpoch: r.LeaderEpoch,
		StartOffset: r.StartOffset, DeliveryCompleteCount: r.DeliveryCompleteCount,
	}
}

type (
	wireBatch    = kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch
	anyWireBatch interface {
		wireBatch | kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch
	}
)

func batchesToWire[B anyWireBatch](batches []Batch) []B {
	return convert(batches, func(b Batch) B {
		return B(wireBatch{FirstOffset: b.First, LastOffset: b.Last, DeliveryState: int8(b.State), DeliveryCount: b.Count})
	})
}

func batchesFromWire[B anyWireBatch](batches []B) []Batch {
	return convert(batches, func(sent B) Batch {
		b := wireBatch(sent)
		return Batch{First: b.FirstOffset, Last: b.LastOffset, State: DeliveryState(b.DeliveryState), Count: b.DeliveryCount}
	})
}
