package txnruntime

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
)

const (
	fetchBytes = 1 << 20
	// Timestamps of ListOffsets.
	latestOffset, earliestOffset = -1, -2
)

var errMissingRow = errors.New("the response lacks the partition")

// stateReader reads one partition of __transaction_state from one leader, as a consumer does. ListTransactions would be cheaper,
// but it has no past outcomes, and silently leaves out what the broker may not see.
type stateReader struct {
	c       *Coordinator
	id      image.PartitionID
	epoch   int32
	next    int64
	history *txn.History
}

// readHistories reads all that the coordinators have committed about some producers, continuing the readers of an earlier call.
// It returns the histories that it could bring up to date, and an error unless those are all.
func (c *Coordinator) readHistories(ctx context.Context, readers map[int32]*stateReader, producers []txn.Identity) ([]*txn.History, error) {
	waiting, cancel := clock.WithTimeout(ctx, c.o.Clock, c.o.Timeout)
	defer cancel()
	if err := c.o.CatchUp(waiting); err != nil { // or a deposed leader might be read
		return nil, err
	}
	t, ok := c.o.Image().Topic(Topic)
	if !ok {
		return nil, fmt.Errorf("%s does not exist", Topic)
	}
	var histories []*txn.History
	var failure error
	for i, p := range t.Partitions() {
		r, id := readers[i], image.PartitionID{Topic: t.ID, Partition: i}
		if r == nil || r.id != id || r.epoch != p.LeaderEpoch || slices.ContainsFunc(producers, r.history.Omits) {
			r = &stateReader{c: c, id: id, epoch: p.LeaderEpoch, history: txn.NewHistory(producers)}
			readers[i] = r
		}
		if err := r.readToEnd(ctx, p.Leader); err != nil {
			failure = fmt.Errorf("read %s-%d: %w", Topic, i, err)
		} else {
			histories = append(histories, r.history)
		}
	}
	return histories, failure
}

// readToEnd gives up after one request timeout. The next call continues.
func (r *stateReader) readToEnd(ctx context.Context, leader int32) error {
	if p := r.c.o.Image().Partition(r.id); leader == image.NoLeader || p == nil || p.Leader != leader {
		return kerr.LeaderNotAvailable
	}
	node := r.c.connect(leader, "-txn-state")
	defer node.Close()
	ctx, cancel := clock.WithTimeout(ctx, r.c.o.Clock, r.c.o.Timeout)
	defer cancel()
	// Unlike a fetch, this fails while a new leader's high watermark is below what was committed.
	end, err := r.listOffset(ctx, node, latestOffset)
	for err == nil && r.next < end {
		// The end moves on, because compaction may replace an unread record with a later one.
		if end, err = r.fetch(ctx, node); errors.Is(err, kerr.OffsetOutOfRange) {
			r.next, err = r.listOffset(ctx, node, earliestOffset)
			end = r.next + 1
		}
	}
	return err
}

func (r *stateReader) listOffset(ctx context.Context, node Node, timestamp int64) (int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
		{Partition: r.id.Partition, CurrentLeaderEpoch: r.epoch, Timestamp: timestamp},
	}}}
	res, err := coordinator.Call[*kmsg.ListOffsetsResponse](ctx, node, req)
	if err != nil {
		return 0, err
	}
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return 0, errMissingRow
	}
	p := res.Topics[0].Partitions[0]
	return p.Offset, kerr.ErrorForCode(p.ErrorCode)
}

// fetch adds the next records to the history, and returns the high watermark.
func (r *stateReader) fetch(ctx context.Context, node Node) (int64, error) {
	req, row := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	row.Partition, row.CurrentLeaderEpoch, row.FetchOffset, row.PartitionMaxBytes = r.id.Partition, r.epoch, r.next, fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: Topic, TopicID: r.id.Topic, Partitions: []kmsg.FetchRequestTopicPartition{row}}}
	res, err := coordinator.Call[*kmsg.FetchResponse](ctx, node, req)
	if err != nil {
		return 0, err
	}
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return 0, errors.Join(errMissingRow, kerr.ErrorForCode(res.ErrorCode))
	}
	p := &res.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return 0, kerr.ErrorForCode(p.ErrorCode)
	}
	return p.HighWatermark, r.advance(p.RecordBatches, p.HighWatermark)
}

func (r *stateReader) advance(raw []byte, end int64) error {
	from := r.next
	if err := r.addBatches(raw); err != nil || r.next > from || from >= end {
		return err
	}
	return fmt.Errorf("the leader returns nothing at offset %d", from)
}

func (r *stateReader) addBatches(raw []byte) error {
	buf := r.c.o.Buffers.Get()
	defer r.c.o.Buffers.Put(buf)
	for {
		e, rest, err := batch.NextEntry(raw)
		switch {
		case errors.Is(err, batch.ErrShort):
			return nil
		case err != nil:
			return err
		case !e.CheckCRC():
			return fmt.Errorf("the batch at offset %d is damaged", r.next)
		}
		for stored, err := range e.Records(buf) {
			if err != nil {
				return err
			}
			if record, ok, err := (codec{}).Decode(e, &stored, 0); err != nil {
				return fmt.Errorf("offset %d: %w", stored.Offset, err)
			} else if ok {
				r.history.Add(record)
			}
		}
		raw, r.next = rest, e.LastOffset()+1
	}
}
