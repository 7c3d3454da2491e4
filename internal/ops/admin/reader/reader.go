// Package reader reads a topic's records for the console and weir consume. It uses plain Fetch requests, so it joins no group,
// commits nothing and creates no topic.
//
//	reader.go   ranges of offsets;  fetch.go  reads those of any topics together
//	batches.go  batches and transactions;  held.go  open transactions that hide records
//	locate.go   where partitions begin and end
//	merge.go    records of several partitions in order of time, forward or backward
//	stream.go   partitions of several topics, to their ends or without end;  last.go  their last records
package reader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const offsetsTimeout = 2 * time.Second

// Span is a range of offsets that is being read.
type Span struct {
	Partition int32
	Next      int64
	End       int64 // exclusive
	Err       error // why it was given up
	Deleted   int64 // offsets that retention removed before they were read
	Bulk      bool  // all of it is wanted, so even the first fetch is large

	rd           *Reader // of its topic
	failed       bool    // in this read
	unstable     bool    // Next is at or beyond the last stable offset
	fetchBytes   int32   // grows with each fetch
	failingSince time.Time
}

// Done reports whether the span has been read or given up.
func (s *Span) Done() bool { return s.Err != nil || s.Next >= s.End }

// A Visitor returns false to leave the record, and the rest of its span, for a later read. The record's bytes are valid
// only during the call.
type Visitor func(*Span, *Record) bool

// Reader reads one topic. It is not safe for concurrent use.
type Reader struct {
	Client    *client.Client
	Topic     admin.Topic
	Committed bool          // return only what a read_committed consumer gets
	RetryFor  time.Duration // how long a partition may fail before it is given up
	Fetches   chan struct{} // its capacity bounds the fetches of all readers that share it; nil for no limit
}

// Reload describes the topic again. It fails if the name now belongs to another topic.
func (rd *Reader) Reload(ctx context.Context) error { return reload(ctx, []*Reader{rd}) }

// topicError says which of several topics an error is about.
type topicError struct {
	error
	topic string
}

func (e topicError) Unwrap() error { return e.error }

// reload describes the topics of readers that share a client. An error that no retry mends takes precedence.
func reload(ctx context.Context, readers []*Reader) error {
	if len(readers) == 0 {
		return nil
	}
	var names []string
	for _, rd := range readers {
		names = append(names, rd.Topic.Name)
	}
	described, err := admin.DescribeTopics(ctx, readers[0].Client, names...)
	if err != nil {
		return err
	}
	for i, t := range described {
		switch {
		case t.Err == nil && t.ID != readers[i].Topic.ID:
			return topicError{admin.ErrRecreated, names[i]}
		case errors.Is(t.Err, admin.ErrNoTopic), client.IsUnauthorized(t.Err):
			return topicError{t.Err, names[i]}
		case t.Err == nil:
			readers[i].Topic = t.Topic
		}
		err = cmp.Or(err, t.Err)
	}
	return err
}

// Offsets looks up offsets of partitions. For a reader of committed records, the last stable offset is the high watermark.
func (rd *Reader) Offsets(ctx context.Context, partitions []admin.Partition, q admin.Query) map[int32]admin.Offset {
	return admin.KeyByNumber(rd.offsets(ctx, partitions, q))
}

type offsets = map[client.Partition]admin.Offset

// offsets is Offsets for the partitions of any topics.
func (rd *Reader) offsets(ctx context.Context, partitions []admin.Partition, q admin.Query) offsets {
	timeout := offsetsTimeout
	if q >= 0 {
		timeout = fetchTimeout // a lookup by time reads the disk
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if q == admin.HighWatermark && rd.Committed {
		q = admin.LastStable
	}
	return admin.AskLeaders(ctx, rd.Client, partitions, q)
}

// metadata returns a partition without a leader if a lagging broker did not list it.
func (rd *Reader) metadata(partition int32) admin.Partition {
	if all := rd.Topic.Partitions; int(partition) < len(all) && all[partition].ID == partition {
		return all[partition]
	}
	return admin.Partition{Topic: rd.Topic.Name, ID: partition, Leader: -1}
}

// Read advances the unfinished spans by one fetch from each leader. An error of one partition ends only its span.
func (rd *Reader) Read(ctx context.Context, spans []*Span, visit Visitor) error {
	for _, s := range spans {
		s.rd = rd
	}
	return read(ctx, spans, visit)
}

// ReadAll reads until every span is done.
func (rd *Reader) ReadAll(ctx context.Context, spans []*Span, visit Visitor) error {
	for slices.ContainsFunc(spans, func(s *Span) bool { return !s.Done() }) {
		if err := rd.Read(ctx, spans, visit); err != nil {
			return err
		}
	}
	return nil
}
