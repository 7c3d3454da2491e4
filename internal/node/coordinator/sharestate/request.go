package sharestate

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/uuid"
)

// Key identifies a share partition: one partition of a topic, as one share group consumes it.
type Key struct {
	Group     string
	Topic     uuid.UUID
	Partition int32
}

// String returns the key as FindCoordinator names it. Its hash selects the partition of __share_group_state.
func (k Key) String() string {
	return k.Group + ":" + k.Topic.String() + ":" + strconv.Itoa(int(k.Partition))
}

// DeliveryState is the stored state of a record. The numbers are those of the protocol.
type DeliveryState int8

// The states that are stored. An acquired record is stored as available.
const (
	Available    DeliveryState = 0
	Acknowledged DeliveryState = 2
	Archiving    DeliveryState = 3 // waits to be written to the dead-letter queue (KIP-1191)
	Archived     DeliveryState = 4
)

// Topic holds the state.
const Topic = "__share_group_state"

// Unset is the value of a start offset, leader epoch, state epoch or delivery-complete count that is not known.
const Unset = -1

// Batch is a range of offsets with the same state. Where batches overlap, the higher delivery count wins, and
// then the higher state, whichever was written first.
type Batch struct {
	First int64
	Last  int64
	State DeliveryState
	Count int16 // deliveries
}

// Init creates the state of a share partition, or resets it to a start offset.
type Init struct {
	Key         Key
	StateEpoch  int32
	StartOffset int64 // Unset: the partition's leader chooses by share.auto.offset.reset
}

// Update is a change that the leader of a share partition stores.
type Update struct {
	Key                   Key
	StateEpoch            int32 // as read
	LeaderEpoch           int32
	StartOffset           int64 // Unset: unchanged
	DeliveryCompleteCount int32 // acknowledged and archived records at or above the start offset (KIP-1226)
	Batches               []Batch
}

// Result is the outcome of a request for one share partition. Initialize, Write and Delete set only Err and Message.
type Result struct {
	Err                   *kerr.Error
	Message               string
	StateEpoch            int32
	StartOffset           int64
	LeaderEpoch           int32   // Summary only
	DeliveryCompleteCount int32   // Summary only
	Batches               []Batch // Read only: sorted, disjoint and not to be modified
}

// Op is one of the coordinator's five operations.
type Op int8

// The operations, one for each API.
const (
	OpInitialize Op = iota
	OpRead
	OpWrite
	OpDelete
	OpSummary
)

// Request is one operation on one share partition. It uses those fields of Update that its API has.
type Request struct {
	Op Op
	Update
}

// Failure returns the result of a request that failed with err.
func Failure(err *kerr.Error) Result {
	switch err { // Apache Kafka's texts, where the library's differ
	case kerr.FencedLeaderEpoch:
		return refusal(err, "The leader epoch in the request is older than the epoch on the broker.")
	case kerr.FencedStateEpoch:
		return refusal(err, "The coordinator rejected the request because the state epoch did not match.")
	}
	return refusal(err, err.Description)
}

func refusal(err *kerr.Error, message string) Result {
	return Result{Err: err, Message: message, DeliveryCompleteCount: Unset}
}
