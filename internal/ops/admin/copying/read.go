package copying

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/schemas"
)

// chunkBytes is roughly how much the reader hands to the writer at a time.
const chunkBytes = 1 << 20

// item is a copy, with the place of its original.
type item struct {
	record    *kgo.Record
	partition int32
	offset    int64
}

// chunk is the next records to write.
type chunk struct {
	items []item
	// after is where the partitions stand once the items are written, or nil. It passes what the filter has dropped.
	after group.Offsets
}

// Omissions counts the records that a run has read, and has not copied although they may have been wanted.
type Omissions struct {
	Undecoded int64 // the filter could not decode them, and did not select them
	LeftOut   int64 // they cannot be sent back
	Repeats   int64 // an earlier dead letter had the same original
}

// visitSelected calls visit for each record of the ranges that the filter selects, and passed after each round of
// fetches. It returns the number of records that the filter could not decode.
func (plan *Plan) visitSelected(
	ctx context.Context, visit func(*kgo.Record) error, passed func(next group.Offsets) error,
) (undecoded int64, _ error) {
	stream := reader.NewStream(plan.Source, []admin.Topic{plan.From},
		reader.Range{Committed: true, Timeout: retryTimeout, Notify: plan.Notify})
	for id, s := range plan.ranges {
		stream.AddSpan(client.Partition{Topic: plan.From.Name, Partition: id}, s.next, s.end)
	}
	var failure error
	var decoded decode.Record
	var borrowed kgo.Record
	visitOne := func(r *reader.Record) error {
		if plan.Filter == nil {
			return visit(r.Clone())
		}
		r.Borrow(&borrowed)
		plan.Decoder.DecodeInto(ctx, &borrowed, &decoded)
		err := plan.Filter.Undecided(&decoded)
		// A record must not count as passed because its schema could not be fetched.
		if ctx.Err() != nil || errors.Is(err, schemas.ErrUnavailable) || errors.Is(err, schemas.ErrForbidden) {
			return cmp.Or(ctx.Err(), fmt.Errorf("the filter cannot test it: %w", err))
		}
		if plan.Filter.Match(&decoded) {
			return visit(r.Clone())
		}
		if err != nil {
			undecoded++
		}
		return nil
	}
	for more := true; more; {
		var err error
		more, err = stream.Step(ctx, func(r *reader.Record) bool {
			if failure == nil {
				failure = describeFailure(plan.From.Name, r.Partition, r.Offset, visitOne(r))
			}
			return failure == nil
		})
		if err := cmp.Or(failure, err); err != nil {
			return undecoded, err
		}
		if err := passed(stream.Positions()); err != nil {
			return undecoded, err
		}
	}
	return undecoded, stream.Err()
}

func describeFailure(topic string, partition int32, offset int64, err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("the record at offset %d of %s-%d: %w", offset, topic, partition, err)
}

// readChunks sends the copies to the writer, in the order of each source partition.
func (plan *Plan) readChunks(ctx context.Context, out chan<- chunk) (omitted Omissions, err error) {
	const mostNamed = 20
	var items []item
	var size int
	send := func(after group.Offsets) error {
		select {
		case out <- chunk{items, after}:
			items, size = make([]item, 0, len(items)), 0
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	omitted.Undecoded, err = plan.visitSelected(ctx, func(r *kgo.Record) error {
		it := item{r, r.Partition, r.Offset}
		err := plan.router(ctx, r)
		if _, isLeftOut := errors.AsType[leftOut](err); isLeftOut {
			omitted.LeftOut++
			if omitted.LeftOut <= mostNamed {
				plan.Notify("left out %v", describeFailure(plan.From.Name, it.partition, it.offset, err))
			}
			return nil
		}
		if errors.Is(err, errRepeat) {
			omitted.Repeats++
			return nil
		}
		if err != nil {
			return err
		}
		items = append(items, it)
		size += client.Size(r)
		if size < chunkBytes {
			return nil
		}
		return send(nil)
	}, send)
	if len(items) > 0 { // The records before one that has failed are still copied.
		err = cmp.Or(err, send(nil))
	}
	return omitted, err
}
