package copying

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/group"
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

// leftOut is why a record can never be sent back. It stays in its queue, and does not hold up the records after it.
type leftOut string

func (l leftOut) Error() string { return string(l) }

// errRepeat marks a further dead letter of the same original, which a failover or a repeated skip has written.
var errRepeat = errors.New("it repeats an earlier dead letter")

func readOrigin(r *kgo.Record) (_ origin, isLetter bool) {
	values := map[string]string{}
	for _, h := range r.Headers {
		if name, isOurs := strings.CutPrefix(h.Key, letterPrefix); isOurs {
			values[name] = string(h.Value)
		}
	}
	partition, partitionErr := strconv.ParseUint(values["partition"], 10, 31)
	offset, offsetErr := strconv.ParseUint(values["offset"], 10, 62)
	isLetter = values["topic"] != "" && partitionErr == nil && offsetErr == nil
	return origin{values["topic"], int32(partition), int64(offset)}, isLetter
}

// planReturn reads the whole range to see where its records will go. Anybody who may write to a queue can name any
// topic in a header, so the user consents to the list, and the copy writes to no other topic.
func (plan *Plan) planReturn(ctx context.Context) error {
	counts := map[string]int64{}
	var others int64
	_, err := plan.visitSelected(ctx, func(r *kgo.Record) error {
		if from, isLetter := readOrigin(r); isLetter {
			counts[from.topic]++
		} else {
			others++
		}
		return nil
	}, func(group.Offsets) error { return nil })
	if err != nil {
		return err
	}
	if others > 0 {
		plan.Warnf(admin.RiskLosesRecords, "The copy leaves out %s without the headers of a dead letter.",
			cli.Count(others, "record"))
	}
	var topics []admin.Topic
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		records := cli.Count(counts[name], "record")
		switch t, err := admin.DescribeTopic(ctx, plan.Target, name); {
		case errors.Is(err, admin.ErrNoTopic):
			plan.Warnf(admin.RiskLosesRecords, "The copy leaves out %s of %.300q, which is gone.", records, name)
		case err != nil:
			return fmt.Errorf("%s cannot go back to %.300q: %w", records, name, err)
		default:
			topics = append(topics, t)
			plan.Warnf(admin.RiskRepeatsRecords, "Every group that reads %s gets up to %s again.", name, records)
		}
	}
	if len(plan.stored) == 0 {
		plan.Notef("This includes any records that a copy with other flags has already sent back.")
	}
	plan.router = plan.newReturnRouter()
	if len(topics) == 0 {
		return nil
	}
	plan.targets, err = readTargets(ctx, plan.Target, topics...)
	for _, t := range topics {
		plan.warnOfCompaction(t.Name)
	}
	return err
}

// newReturnRouter returns a router that turns dead letters into their originals.
func (plan *Plan) newReturnRouter() router {
	// The content is part of the key, because a topic that was created again uses the same offsets for other records.
	type letter struct {
		origin
		value [sha256.Size]byte
	}
	returned := map[letter]bool{}
	return func(ctx context.Context, r *kgo.Record) error {
		from, isLetter := readOrigin(r)
		t, isPlanned := plan.targets[from.topic]
		switch {
		case !isLetter:
			return leftOut("it is no dead letter")
		case !isPlanned || int(from.partition) >= len(t.Partitions):
			return leftOut(fmt.Sprintf("its origin, partition %d of %.300q, is gone", from.partition, from.topic))
		}
		r.Topic, r.Partition = from.topic, from.partition
		r.Headers = slices.DeleteFunc(r.Headers, isLetterHeader)
		if r.Key == nil && r.Value == nil && len(r.Headers) == 0 {
			if err := fillLetter(ctx, plan.newReader(t.Topic), r, from); err != nil {
				return err
			}
		}
		key := letter{from, sha256.Sum256(r.Value)}
		if returned[key] {
			return errRepeat
		}
		returned[key] = true
		return nil
	}
}

// fillLetter gives a dead letter the content of its original. By default, a share group's have only their headers.
func fillLetter(ctx context.Context, rd *reader.Reader, letter *kgo.Record, from origin) error {
	place := fmt.Sprintf("offset %d of %s-%d", from.offset, from.topic, from.partition)
	partitions := rd.Topic.Partitions[from.partition : from.partition+1]
	end := rd.Offsets(ctx, partitions, admin.LastStable)[from.partition]
	s := &reader.Span{Partition: from.partition, Next: from.offset, End: min(from.offset+1, end.At), Err: end.Err}
	var original *kgo.Record
	err := rd.ReadAll(ctx, []*reader.Span{s}, func(_ *reader.Span, r *reader.Record) bool {
		original = r.Clone()
		return true
	})
	switch {
	case err != nil || s.Err != nil:
		return fmt.Errorf("it has no content, and its original at %s cannot be read: %w", place, cmp.Or(err, s.Err))
	case original == nil:
		return leftOut("it has no content, and its original at " + place + " is gone")
	case original.Timestamp.After(letter.Timestamp):
		return leftOut("it has no content, and the record at " + place + " is too new to be its original")
	}
	letter.Key, letter.Value, letter.Headers = original.Key, original.Value, original.Headers
	return nil
}
