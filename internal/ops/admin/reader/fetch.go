package reader

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// A broker exceeds these sizes only to return a single larger batch.
const (
	maxResponseBytes  = 4 << 20
	maxPartitionBytes = 1 << 20
	minPartitionBytes = 32 << 10
)

const (
	maxFetchPartitions = 200
	maxParallelFetches = 8
	fetchTimeout       = 5 * time.Second
	retryBackoff       = 100 * time.Millisecond
)

var errNoRecords = errors.New("the leader returns no records for this offset")

// fetch is one request to a leader, with its outcome.
type fetch struct {
	leader int32
	spans  []*Span
	resp   *kmsg.FetchResponse
	err    error
}

// read is Reader.Read for the spans of any topics. Their readers differ only in the topic.
func read(ctx context.Context, spans []*Span, visit Visitor) error {
	parallel := maxParallelFetches
	if len(spans) > 0 && spans[0].rd.Fetches != nil {
		parallel = 1 // readers that each wait for a second slot would deadlock
	}
	for fetches := range slices.Chunk(planFetches(spans), parallel) {
		if err := spans[0].rd.runFetches(ctx, fetches, visit); err != nil {
			return err
		}
	}
	failed := map[*Reader]bool{}
	for _, s := range spans {
		if s.failed {
			failed[s.rd] = true
		}
	}
	if len(failed) == 0 {
		return ctx.Err()
	}
	clock.Sleep(ctx, clock.System{}, retryBackoff)
	return reload(ctx, slices.Collect(maps.Keys(failed)))
}

func planFetches(spans []*Span) (fetches []*fetch) {
	stable, unstable := map[int32][]*Span{}, map[int32][]*Span{}
	for _, s := range spans {
		s.failed = false
		switch leader := s.metadata().Leader; {
		case s.Done():
		case leader < 0:
			s.fail(client.Refused(kerr.LeaderNotAvailable.Code, new("The partition has no leader.")))
		case s.unstable:
			unstable[leader] = append(unstable[leader], s)
		default:
			stable[leader] = append(stable[leader], s)
		}
	}
	for _, byLeader := range []map[int32][]*Span{stable, unstable} {
		for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
			group := byLeader[leader]
			fetches = append(fetches, &fetch{leader: leader, spans: group[:min(len(group), maxFetchPartitions)]})
		}
	}
	return fetches
}

// runFetches sends the requests at once, and visits their records in the caller's goroutine.
func (rd *Reader) runFetches(ctx context.Context, fetches []*fetch, visit Visitor) error {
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
	var wg sync.WaitGroup
	for _, f := range fetches {
		wg.Go(func() {
			f.resp, f.err = client.SendTo[*kmsg.FetchResponse](limited, rd.Client, "fetch", f.leader, f.request())
		})
	}
	wg.Wait()
	for _, f := range fetches {
		if err := f.apply(ctx, visit); err != nil {
			return err
		}
		f.resp = nil
	}
	return nil
}

func (f *fetch) request() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.SessionEpoch = maxResponseBytes, -1
	// Only read_committed says which transactions were aborted, but it stops at the last stable offset.
	if !f.spans[0].unstable {
		req.IsolationLevel = 1
	}
	rows := map[*Reader]int{}
	for _, s := range f.spans {
		row, isListed := rows[s.rd]
		if !isListed {
			row = len(req.Topics)
			rows[s.rd] = row
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: s.rd.Topic.Name, TopicID: s.rd.Topic.ID})
		}
		s.fetchBytes = min(max(4*s.fetchBytes, minPartitionBytes), maxPartitionBytes)
		if s.Bulk {
			s.fetchBytes = maxPartitionBytes
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = s.Partition, s.Next, s.fetchBytes
		req.Topics[row].Partitions = append(req.Topics[row].Partitions, p)
	}
	return req
}

func (f *fetch) apply(ctx context.Context, visit Visitor) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if f.err != nil {
		f.fail(admin.BrokerError{Broker: f.leader, Cause: f.err})
		return nil
	}
	advanced := f.resp.ThrottleMillis > 0 // a throttled response is empty, and the client delays the next request
	for _, t := range f.resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			at := slices.IndexFunc(f.spans, func(s *Span) bool { return s.Partition == p.Partition && s.rd.reads(&t) })
			if at < 0 {
				continue
			}
			handled, err := f.spans[at].apply(ctx, p, visit)
			if err != nil {
				return err
			}
			advanced = advanced || handled
		}
	}
	if !advanced {
		f.fail(errNoRecords)
	}
	return nil
}

func (f *fetch) fail(err error) {
	for _, s := range f.spans {
		s.fail(err)
	}
}

// reads reports whether a response's topic is the reader's. New versions give only the id, and old ones only the name.
func (rd *Reader) reads(t *kmsg.FetchResponseTopic) bool {
	return t.Topic == rd.Topic.Name || t.Topic == "" && t.TopicID == rd.Topic.ID
}

func (s *Span) metadata() admin.Partition { return s.rd.metadata(s.Partition) }

func (s *Span) fail(err error) {
	if s.failingSince.IsZero() {
		s.failingSince = time.Now()
	}
	if time.Since(s.failingSince) >= s.rd.RetryFor {
		s.Err = err
	}
	s.failed = true
}

// apply handles one partition of a response. It returns false if the response had nothing for it.
func (s *Span) apply(ctx context.Context, p *kmsg.FetchResponseTopicPartition, visit Visitor) (bool, error) {
	switch err := client.Refused(p.ErrorCode, nil); {
	case client.IsUnauthorized(err):
		return false, topicError{err, s.rd.Topic.Name}
	case errors.Is(err, kerr.OffsetOutOfRange):
		if start := s.rd.Offsets(ctx, []admin.Partition{s.metadata()}, admin.LogStart)[s.Partition]; start.At > s.Next {
			next := min(start.At, s.End) // retention was faster
			s.Next, s.Deleted = next, s.Deleted+next-s.Next
		} else {
			s.fail(err)
		}
	case err != nil:
		s.fail(err)
	case !s.unstable && !s.rd.Committed && p.LastStableOffset >= 0 && s.Next >= p.LastStableOffset:
		s.unstable = true
	default:
		found := s.rd.decode(ctx, s, p, visit)
		if found {
			s.failingSince = time.Time{}
		}
		return found, ctx.Err()
	}
	return true, nil
}
