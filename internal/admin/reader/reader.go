// Package reader reads a topic's records for the console and weir consume. It uses plain Fetch requests, so it joins no group,
// commits nothing and creates no topic.
//
//	reader.go   fetches ranges of offsets
//	batches.go  batches and transactions;  held.go  open transactions that hide records
//	locate.go   where partitions begin and end
//	merge.go    records of several partitions in order of time, forward or backward
//	stream.go   partitions of several topics, to their ends or without end;  last.go  their last records
package reader

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/base/clock"
)

// A broker exceeds these sizes only to return a single larger batch.
const (
	maxResponseBytes  = 4 << 20
	maxPartitionBytes = 1 << 20
	minPartitionBytes = 32 << 10
)

const (
	maxFetchPartitions = 200
	fetchTimeout       = 5 * time.Second
	offsetsTimeout     = 2 * time.Second
	retryBackoff       = 100 * time.Millisecond
)

var errNoRecords = errors.New("the leader returns no records for this offset")

// Span is a range of offsets that is being read.
type Span struct {
	Partition int32
	Next      int64
	End       int64 // exclusive
	Err       error // why it was given up
	Deleted   int64 // offsets that retention removed before they were read
	Bulk      bool  // all of it is wanted, so even the first fetch is large

	unstable     bool  // Next is at or beyond the last stable offset
	fetchBytes   int32 // grows with each fetch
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

	retrying bool // a partition failed in this read
}

// Reload describes the topic again. It fails if the name now belongs to another topic.
func (rd *Reader) Reload(ctx context.Context) error {
	t, err := admin.ReloadTopic(ctx, rd.Client, rd.Topic)
	if err != nil {
		return err
	}
	rd.Topic = t
	return nil
}

// Offsets looks up offsets of partitions. For a reader of committed records, the last stable offset is the high watermark.
func (rd *Reader) Offsets(ctx context.Context, partitions []admin.Partition, q admin.Query) map[int32]admin.Offset {
	timeout := offsetsTimeout
	if q >= 0 {
		timeout = fetchTimeout // a lookup by time reads the disk
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if q == admin.HighWatermark && rd.Committed {
		q = admin.LastStable
	}
	return admin.LeaderOffsets(ctx, rd.Client, partitions, q)
}

// metadata returns a partition without a leader if a lagging broker did not list it.
func (rd *Reader) metadata(partition int32) admin.Partition {
	if all := rd.Topic.Partitions; int(partition) < len(all) && all[partition].ID == partition {
		return all[partition]
	}
	return admin.Partition{ID: partition, Leader: -1}
}

// Read advances the unfinished spans by one fetch from each leader. An error of one partition ends only its span.
func (rd *Reader) Read(ctx context.Context, spans []*Span, visit Visitor) error {
	stable, unstable := map[int32][]*Span{}, map[int32][]*Span{}
	rd.retrying = false
	for _, s := range spans {
		switch leader := rd.metadata(s.Partition).Leader; {
		case s.Done():
		case leader < 0:
			rd.fail(s, client.Refused(kerr.LeaderNotAvailable.Code, new("The partition has no leader.")))
		case s.unstable:
			unstable[leader] = append(unstable[leader], s)
		default:
			stable[leader] = append(stable[leader], s)
		}
	}
	for _, byLeader := range []map[int32][]*Span{stable, unstable} {
		for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
			group := byLeader[leader]
			if err := rd.fetch(ctx, leader, group[:min(len(group), maxFetchPartitions)], visit); err != nil {
				return err
			}
		}
	}
	if !rd.retrying {
		return ctx.Err()
	}
	clock.Sleep(ctx, clock.System{}, retryBackoff)
	return rd.Reload(ctx)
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

func (rd *Reader) fail(s *Span, err error) {
	if s.failingSince.IsZero() {
		s.failingSince = time.Now()
	}
	if time.Since(s.failingSince) >= rd.RetryFor {
		s.Err = err
	}
	rd.retrying = true
}

func (rd *Reader) request(spans []*Span) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.SessionEpoch = maxResponseBytes, -1
	// Only read_committed says which transactions were aborted, but it stops at the last stable offset.
	if !spans[0].unstable {
		req.IsolationLevel = 1
	}
	topic := kmsg.FetchRequestTopic{Topic: rd.Topic.Name, TopicID: rd.Topic.ID}
	for _, s := range spans {
		s.fetchBytes = min(max(4*s.fetchBytes, minPartitionBytes), maxPartitionBytes)
		if s.Bulk {
			s.fetchBytes = maxPartitionBytes
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = s.Partition, s.Next, s.fetchBytes
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req
}

func (rd *Reader) fetch(ctx context.Context, leader int32, spans []*Span, visit Visitor) error {
	if rd.Fetches != nil {
		select {
		case rd.Fetches <- struct{}{}:
			defer func() { <-rd.Fetches }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	limited, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	resp, err := client.SendTo[*kmsg.FetchResponse](limited, rd.Client, "fetch", leader, rd.request(spans))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		for _, s := range spans {
			rd.fail(s, admin.BrokerError{Broker: leader, Cause: err})
		}
		return nil
	}
	advanced := resp.ThrottleMillis > 0 // a throttled response is empty, and the client delays the next request
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if at := slices.IndexFunc(spans, func(s *Span) bool { return s.Partition == p.Partition }); at >= 0 {
				handled, err := rd.apply(ctx, spans[at], p, visit)
				if err != nil {
					return err
				}
				advanced = advanced || handled
			}
		}
	}
	if !advanced {
		for _, s := range spans {
			rd.fail(s, errNoRecords)
		}
	}
	return nil
}

// apply handles one partition of a response. It returns false if the response had nothing for it.
func (rd *Reader) apply(ctx context.Context, s *Span, p *kmsg.FetchResponseTopicPartition, visit Visitor) (bool, error) {
	switch err := client.Refused(p.ErrorCode, nil); {
	case client.IsUnauthorized(err):
		return false, err
	case errors.Is(err, kerr.OffsetOutOfRange):
		if start := rd.Offsets(ctx, []admin.Partition{rd.metadata(s.Partition)}, admin.LogStart)[s.Partition]; start.At > s.Next {
			next := min(start.At, s.End) // retention was faster
			s.Next, s.Deleted = next, s.Deleted+next-s.Next
		} else {
			rd.fail(s, err)
		}
	case err != nil:
		rd.fail(s, err)
	case !s.unstable && !rd.Committed && p.LastStableOffset >= 0 && s.Next >= p.LastStableOffset:
		s.unstable = true
	default:
		found := rd.decode(ctx, s, p, visit)
		if found {
			s.failingSince = time.Time{}
		}
		return found, ctx.Err()
	}
	return true, nil
}
