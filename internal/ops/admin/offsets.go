package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// AnyReplica is the replica id of a ListOffsets request to which followers respond too, with their log ends.
const AnyReplica = -2

// OffsetsRequest asks, as a consumer, for the offsets of partitions at a time in milliseconds or a special value such as -1.
func OffsetsRequest(partitions []client.Partition, at int64) *kmsg.ListOffsetsRequest {
	req, index := kmsg.NewPtrListOffsetsRequest(), map[string]int{}
	for _, p := range partitions {
		i, ok := index[p.Topic]
		if !ok {
			i = len(req.Topics)
			index[p.Topic], req.Topics = i, append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p.Partition, at
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, asked)
	}
	return req
}

// Query is what ListOffsets looks up: a timestamp in milliseconds, or one of the constants.
type Query int64

// The queries that are not timestamps.
const (
	HighWatermark Query = -1
	LogStart      Query = -2
	LocalLogStart Query = -4
	LastUploaded  Query = -5   // to remote storage; -1 before the first upload
	LastStable    Query = -100 // not a value of the protocol
)

const consumerID = -1

var errNoResult = errors.New("the broker's response lacks the partition")

// Offset is the result for one partition. At is -1 with an error, and for a time after the last record.
type Offset struct {
	At  int64
	Err error
}

// LeaderOffsets asks the leaders of partitions of one topic, all at once. The result has every partition, by number.
func LeaderOffsets(ctx context.Context, c *client.Client, partitions []Partition, q Query) map[int32]Offset {
	return KeyByNumber(AskLeaders(ctx, c, partitions, q))
}

// AskLeaders is LeaderOffsets for the partitions of any topics.
func AskLeaders(ctx context.Context, c *client.Client, partitions []Partition, q Query) map[client.Partition]Offset {
	result, byLeader := map[client.Partition]Offset{}, map[int32][]client.Partition{}
	for _, p := range partitions {
		if p.Leader < 0 {
			err := client.Refused(kerr.LeaderNotAvailable.Code, new("The partition has no leader."))
			result[p.Name()] = Offset{-1, err}
		} else {
			byLeader[p.Leader] = append(byLeader[p.Leader], p.Name())
		}
	}
	for _, offsets := range ListOffsets(ctx, c, byLeader, consumerID, q) {
		maps.Copy(result, offsets)
	}
	return result
}

// KeyByNumber converts the offsets of one topic's partitions.
func KeyByNumber(offsets map[client.Partition]Offset) map[int32]Offset {
	result := make(map[int32]Offset, len(offsets))
	for p, o := range offsets {
		result[p.Partition] = o
	}
	return result
}

// BrokerOffsets are offsets by broker and partition.
type BrokerOffsets map[int32]map[client.Partition]Offset

// ListOffsets asks each broker about its partitions, with the given replica id.
func ListOffsets(
	ctx context.Context, c *client.Client, byBroker map[int32][]client.Partition, as int32, q Query,
) BrokerOffsets {
	results := BrokerOffsets{}
	var wg sync.WaitGroup
	for broker, partitions := range byBroker {
		result := make(map[client.Partition]Offset, len(partitions))
		results[broker] = result
		wg.Go(func() {
			resp, err := client.SendTo[*kmsg.ListOffsetsResponse](ctx, c, "listOffsets", broker, offsetsRequest(partitions, as, q))
			missing := Offset{-1, errNoResult}
			if err != nil {
				resp, missing.Err = &kmsg.ListOffsetsResponse{}, BrokerError{broker, err}
			}
			for _, p := range partitions {
				result[p] = missing
			}
			for _, topic := range resp.Topics {
				for _, p := range topic.Partitions {
					o := Offset{At: p.Offset}
					if p.ErrorCode != 0 {
						o = Offset{-1, client.Refused(p.ErrorCode, nil)}
					}
					result[client.Partition{Topic: topic.Topic, Partition: p.Partition}] = o
				}
			}
		})
	}
	wg.Wait()
	return results
}

func offsetsRequest(partitions []client.Partition, as int32, q Query) *kmsg.ListOffsetsRequest {
	var isolation int8
	if q == LastStable {
		isolation, q = 1, HighWatermark
	}
	req := OffsetsRequest(partitions, int64(q))
	req.ReplicaID, req.IsolationLevel = as, isolation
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
