package records

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/base/clock"
	"weir/internal/console/topics"
	"weir/internal/console/web"
	"weir/internal/protocol/batch"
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

// span is a range of offsets that is being read.
type span struct {
	partition int32
	next      int64
	end       int64 // exclusive
	err       error // why it was given up

	unstable     bool  // next is at or beyond the last stable offset
	fetchBytes   int32 // grows with each fetch
	failingSince time.Time
}

func (s *span) done() bool { return s.err != nil || s.next >= s.end }

// A visitor returns false to leave the record, and the rest of its span, for a later read. The record's bytes are valid
// only during the call.
type visitor func(*span, *record) bool

type reader struct {
	client    *client.Client
	topic     *topics.Topic
	fetches   semaphore
	buffers   *batch.Pool
	committed bool          // return only what a read_committed consumer gets
	retryFor  time.Duration // how long a partition may fail before it is given up
	retrying  bool          // a partition failed in this read
}

func (a *area) newReader(r *web.Request, t *topics.Topic, retryFor time.Duration) *reader {
	return &reader{client: r.Client, topic: t, fetches: a.fetches, buffers: &a.buffers, committed: r.Value("committed") != "", retryFor: retryFor}
}

func (rd *reader) offsets(ctx context.Context, partitions []topics.Partition, q topics.Query) map[int32]topics.Offset {
	timeout := offsetsTimeout
	if q >= 0 {
		timeout = fetchTimeout // a lookup by time reads the disk
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if q == topics.HighWatermark && rd.committed {
		q = topics.LastStable
	}
	return rd.topic.Offsets(ctx, rd.client, partitions, q)
}

func (rd *reader) reload(ctx context.Context) error {
	t, err := rd.topic.Reload(ctx, rd.client)
	if err == nil {
		rd.topic = t
	}
	return err
}

// metadata returns a partition without a leader if a lagging broker did not list it.
func (rd *reader) metadata(partition int32) topics.Partition {
	if all := rd.topic.Partitions; int(partition) < len(all) && all[partition].ID == partition {
		return all[partition]
	}
	return topics.Partition{ID: partition, Leader: -1}
}

// read advances the unfinished spans by one fetch from each leader. An error of one partition ends only its span.
func (rd *reader) read(ctx context.Context, spans []*span, visit visitor) error {
	stable, unstable := map[int32][]*span{}, map[int32][]*span{}
	rd.retrying = false
	for _, s := range spans {
		switch leader := rd.metadata(s.partition).Leader; {
		case s.done():
		case leader < 0:
			rd.fail(s, client.Refused(kerr.LeaderNotAvailable.Code, new("The partition has no leader.")))
		case s.unstable:
			unstable[leader] = append(unstable[leader], s)
		default:
			stable[leader] = append(stable[leader], s)
		}
	}
	for _, byLeader := range []map[int32][]*span{stable, unstable} {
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
	return rd.reload(ctx)
}

func (rd *reader) readAll(ctx context.Context, spans []*span, visit visitor) error {
	for slices.ContainsFunc(spans, func(s *span) bool { return !s.done() }) {
		if err := rd.read(ctx, spans, visit); err != nil {
			return err
		}
	}
	return nil
}

func (rd *reader) fail(s *span, err error) {
	if s.failingSince.IsZero() {
		s.failingSince = time.Now()
	}
	if time.Since(s.failingSince) >= rd.retryFor {
		s.err = err
	}
	rd.retrying = true
}

func (rd *reader) request(spans []*span) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.SessionEpoch = maxResponseBytes, -1
	// Only read_committed says which transactions were aborted, but it stops at the last stable offset.
	if !spans[0].unstable {
		req.IsolationLevel = 1
	}
	topic := kmsg.FetchRequestTopic{Topic: rd.topic.Name, TopicID: rd.topic.ID}
	for _, s := range spans {
		s.fetchBytes = min(max(4*s.fetchBytes, minPartitionBytes), maxPartitionBytes)
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = s.partition, s.next, s.fetchBytes
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req
}

func (rd *reader) fetch(ctx context.Context, leader int32, spans []*span, visit visitor) error {
	if err := rd.fetches.acquire(ctx); err != nil {
		return err
	}
	defer rd.fetches.release()
	limited, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	resp, err := client.AskNode[*kmsg.FetchResponse](limited, rd.client, "fetch", leader, rd.request(spans))
	if err == nil {
		err = client.Refused(resp.ErrorCode, nil)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		for _, s := range spans {
			rd.fail(s, topics.BrokerError{Broker: leader, Cause: err})
		}
		return nil
	}
	advanced := resp.ThrottleMillis > 0 // a throttled response is empty, and the client delays the next request
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if at := slices.IndexFunc(spans, func(s *span) bool { return s.partition == p.Partition }); at >= 0 {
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
func (rd *reader) apply(ctx context.Context, s *span, p *kmsg.FetchResponseTopicPartition, visit visitor) (bool, error) {
	switch err := client.Refused(p.ErrorCode, nil); {
	case web.IsDenied(err):
		return false, web.Needs(err, "READ on topic %s", rd.topic.Name)
	case errors.Is(err, kerr.OffsetOutOfRange):
		if start := rd.offsets(ctx, []topics.Partition{rd.metadata(s.partition)}, topics.LogStart)[s.partition]; start.At > s.next {
			s.next = min(start.At, s.end) // retention was faster
		} else {
			rd.fail(s, err)
		}
	case err != nil:
		rd.fail(s, err)
	case !s.unstable && !rd.committed && p.LastStableOffset >= 0 && s.next >= p.LastStableOffset:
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
