package txnruntime

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/query"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
)

const fetchBytes = 1 << 20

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
	client, p := query.Client(node.Do), query.Partition{Topic: Topic, Index: r.id.Partition, LeaderEpoch: r.epoch}
	// Unlike a fetch, this fails while a new leader's high watermark is below what was committed.
	end, err := client.ListOffset(ctx, p, query.Latest)
	for err == nil && r.next < end {
		// The end moves on, because compaction may replace an unread record with a later one.
		if end, err = r.fetch(ctx, client); errors.Is(err, kerr.OffsetOutOfRange) {
			r.next, err = client.ListOffset(ctx, p, query.Earliest)
			end = r.next + 1
		}
	}
	return err
}

// fetch adds the next records to the history, and returns the high watermark.
func (r *stateReader) fetch(ctx context.Context, client query.Client) (int64, error) {
	p, err := client.FetchOne(ctx, query.Fetch{Topic: Topic, TopicID: r.id.Topic, MaxBytes: fetchBytes},
		query.Position{Index: r.id.Partition, Offset: r.next, LeaderEpoch: r.epoch, LastEpoch: -1})
	if err != nil {
		return 0, err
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
