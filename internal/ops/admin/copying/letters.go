package copying

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
)

// letterPrefix begins the names of the headers that a broker adds to a dead letter.
const letterPrefix = "__dlq.errors."

func isLetterHeader(h kgo.RecordHeader) bool { return strings.HasPrefix(h.Key, letterPrefix) }

// origin is the place of a dead letter's original.
type origin struct {
	topic     string
	partition int32
	offset    int64
}

func readOrigin(r *kgo.Record) (origin, error) {
	values := map[string]string{}
	for _, h := range r.Headers {
		if name, isOurs := strings.CutPrefix(h.Key, letterPrefix); isOurs {
			values[name] = string(h.Value)
		}
	}
	partition, partitionErr := strconv.ParseUint(values["partition"], 10, 31)
	offset, offsetErr := strconv.ParseUint(values["offset"], 10, 62)
	if values["topic"] == "" || partitionErr != nil || offsetErr != nil {
		return origin{}, fmt.Errorf("it is no dead letter: the header %stopic, .partition or .offset is missing "+
			"or wrong", letterPrefix)
	}
	return origin{values["topic"], int32(partition), int64(offset)}, nil
}

// planReturn reads the whole range to see where its records will go. Anybody who may write to a queue can name any
// topic in a header, so the user consents to the list, and the copy writes to no other topic.
func (plan *Plan) planReturn(ctx context.Context) error {
	counts := map[string]int64{}
	_, err := plan.visitSelected(ctx, func(r *kgo.Record) error {
		from, err := readOrigin(r)
		counts[from.topic]++
		return err
	}, func(ranges) error { return nil })
	if err != nil {
		return err
	}
	var topics []admin.Topic
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t, err := admin.DescribeTopic(ctx, plan.Target, name)
		if err != nil {
			return fmt.Errorf("%s cannot go back to %.300q: %w", cli.Count(counts[name], "record"), name, err)
		}
		topics = append(topics, t)
		plan.Warnf(admin.RiskRepeatsRecords, "Every group that reads %s gets %s again.",
			name, cli.Count(counts[name], "record"))
	}
	plan.targets, err = readTargets(ctx, plan.Target, topics...)
	if err != nil {
		return err
	}
	for _, t := range topics {
		plan.warnOfCompaction(t.Name)
	}
	plan.router = plan.routeBack
	return nil
}

// routeBack turns a dead letter into its original.
func (plan *Plan) routeBack(ctx context.Context, r *kgo.Record) error {
	from, err := readOrigin(r)
	if err != nil {
		return err
	}
	t, isPlanned := plan.targets[from.topic]
	if !isPlanned || int(from.partition) >= len(t.Partitions) {
		return fmt.Errorf("it came from partition %d of %.300q, which is unknown", from.partition, from.topic)
	}
	r.Topic, r.Partition = from.topic, from.partition
	r.Headers = slices.DeleteFunc(r.Headers, isLetterHeader)
	if r.Key != nil || r.Value != nil || len(r.Headers) > 0 {
		return nil
	}
	// By default a dead letter has only its headers. Writing that would put an empty record into the topic.
	original, err := readRecord(ctx, plan.newReader(t.Topic), from.partition, from.offset)
	if err != nil {
		return fmt.Errorf("it has no content, and its original at offset %d of %s-%d cannot be read: %w",
			from.offset, from.topic, from.partition, err)
	}
	r.Key, r.Value, r.Headers = original.Key, original.Value, original.Headers
	return nil
}

// readRecord returns the record at one offset.
func readRecord(ctx context.Context, rd *reader.Reader, partition int32, offset int64) (*kgo.Record, error) {
	var found *kgo.Record
	s := &reader.Span{Partition: partition, Next: offset, End: offset + 1}
	err := rd.ReadAll(ctx, []*reader.Span{s}, func(_ *reader.Span, r *reader.Record) bool {
		found = r.Clone()
		return true
	})
	switch {
	case err != nil:
		return nil, err
	case s.Err != nil:
		return nil, s.Err
	case found == nil:
		return nil, errors.New("it has been deleted")
	}
	return found, nil
}
