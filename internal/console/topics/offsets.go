package topics

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/cli"
)

// Query is what Offsets looks up: a timestamp in milliseconds, or one of the constants.
type Query int64

// The queries that are not timestamps.
const (
	HighWatermark Query = -1
	LogStart      Query = -2
	LastStable    Query = -100 // not a value of the protocol
)

const (
	consumerID  = -1
	debuggingID = -2 // followers respond to it too, with their log ends
)

var errNoResult = errors.New("the broker's response lacks the partition")

// Offset is the result for one partition. At is -1 with an error, and for a time after the last record.
type Offset struct {
	At  int64
	Err error
}

// Offsets asks the leaders of the partitions, all at once. The result has every partition, by number.
func (t *Topic) Offsets(ctx context.Context, c *client.Client, partitions []Partition, q Query) map[int32]Offset {
	result, byLeader := map[int32]Offset{}, map[int32][]int32{}
	for _, p := range partitions {
		if p.Leader < 0 {
			result[p.ID] = Offset{-1, client.Refused(kerr.LeaderNotAvailable.Code, new("The partition has no leader."))}
		} else {
			byLeader[p.Leader] = append(byLeader[p.Leader], p.ID)
		}
	}
	for _, offsets := range t.listOffsets(ctx, c, byLeader, consumerID, q) {
		for partition, o := range offsets {
			result[partition] = o
		}
	}
	return result
}

// logEnds returns the log ends of the replicas on live brokers.
func (t *Topic) logEnds(ctx context.Context, c *client.Client, partitions []Partition) brokerOffsets {
	byBroker := map[int32][]int32{}
	for _, p := range partitions {
		for _, id := range p.Replicas {
			if t.isOnline(p, id) {
				byBroker[id] = append(byBroker[id], p.ID)
			}
		}
	}
	return t.listOffsets(ctx, c, byBroker, debuggingID, HighWatermark)
}

// brokerOffsets are offsets by broker and partition.
type brokerOffsets map[int32]map[int32]Offset

func (t *Topic) listOffsets(ctx context.Context, c *client.Client, byBroker map[int32][]int32, as int32, q Query) brokerOffsets {
	results := brokerOffsets{}
	var wg sync.WaitGroup
	for broker, partitions := range byBroker {
		result := make(map[int32]Offset, len(partitions))
		results[broker] = result
		wg.Go(func() {
			resp, err := client.AskNode[*kmsg.ListOffsetsResponse](ctx, c, "listOffsets", broker, t.offsetsRequest(partitions, as, q))
			missing := Offset{-1, errNoResult}
			if err != nil {
				resp, missing.Err = &kmsg.ListOffsetsResponse{}, BrokerError{broker, err}
			}
			for _, partition := range partitions {
				result[partition] = missing
			}
			for _, topic := range resp.Topics {
				for _, p := range topic.Partitions {
					if result[p.Partition] = (Offset{At: p.Offset}); p.ErrorCode != 0 {
						result[p.Partition] = Offset{-1, client.Refused(p.ErrorCode, nil)}
					}
				}
			}
		})
	}
	wg.Wait()
	return results
}

func (t *Topic) offsetsRequest(partitions []int32, as int32, q Query) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	if req.ReplicaID = as; q == LastStable {
		req.IsolationLevel, q = 1, HighWatermark
	}
	topic := kmsg.ListOffsetsRequestTopic{Topic: t.Name}
	for _, partition := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, int64(q)
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req
}

// BrokerError is a request to one broker that got no response.
type BrokerError struct {
	Broker int32
	Cause  error
}

func (e BrokerError) Error() string {
	if client.IsRejection(e.Cause) {
		return fmt.Sprintf("Broker %d refused the connection: %v", e.Broker, e.Cause)
	}
	if f, ok := errors.AsType[*cli.Failure](e.Cause); ok && f.Hint != "" {
		return fmt.Sprintf("Broker %d does not respond: %s", e.Broker, f.Hint)
	}
	return fmt.Sprintf("The request to broker %d failed: %v", e.Broker, e.Cause)
}
