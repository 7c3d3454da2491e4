package track

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
)

// Versions of Fetch.
const (
	sessionVersion = 7
	// FollowerVersion is the first in which a leader can send a consumer to another replica (KIP-392).
	FollowerVersion = 11
	// TopicIDVersion is the first that names topics by id.
	TopicIDVersion = 13
)

// ErrRedirected is a response that names another replica instead of returning records.
var ErrRedirected = errors.New("the source sends its consumers to a follower")

// partitionMax leaves the size of a response to the request's limit, which can change without naming every partition again.
const partitionMax = 64 << 20

// Key names a partition of the source as a version of Fetch does: by ID or by Topic, with the other one zero.
type Key struct {
	Topic     string
	ID        uuid.UUID
	Partition int32
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), a.ID.Compare(b.ID), cmp.Compare(a.Partition, b.Partition))
}

// Result is what a response says of one partition.
type Result[T any] struct {
	Owner                   T
	Query                   Query
	Code                    int16
	Records                 []byte
	HighWatermark, LogStart int64
}

type entry[T any] struct {
	key   Key
	owner T
	query Query
	epoch int32

	known   bool // to the source's session
	dropped bool
	queued  bool
	round   int // of the last response that had it
	served  int // its place among the entries that got records

	// From the last response without an error. The source leaves a partition out while these stay the same.
	highWatermark, logStart int64
}

// Session holds the fetches of one connection. Where the source has fetch sessions (KIP-227), a request names only the
// partitions that have changed. T is the driver's value for a partition.
type Session[T comparable] struct {
	version   int16
	id, epoch int32
	entries   map[Key]*entry[T]
	live      int
	changed   []*entry[T]
	named     []*entry[T] // in the last request
	round     int
	served    int
}

// NewSession returns an empty session for requests of a version.
func NewSession[T comparable](version int16) *Session[T] {
	return &Session[T]{version: version, entries: map[Key]*entry[T]{}}
}

// Len returns the number of partitions.
func (s *Session[T]) Len() int { return s.live }

// Put sets a partition's fetch, and the source's leader epoch or -1. If the fetch or the owner is new, the next response has a
// Result for it.
func (s *Session[T]) Put(k Key, owner T, query Query, epoch int32) {
	e := s.entries[k]
	if e == nil {
		e = &entry[T]{key: k, dropped: true, highWatermark: -1}
		s.entries[k] = e
	}
	if e.dropped {
		s.live++
	} else if e.query == query && e.epoch == epoch && e.owner == owner {
		return
	}
	e.owner, e.query, e.epoch, e.dropped = owner, query, epoch, false
	s.queue(e)
}

// Drop ends a partition's fetch, unless another owner has taken it over.
func (s *Session[T]) Drop(k Key, owner T) {
	if e := s.entries[k]; e != nil && !e.dropped && e.owner == owner {
		e.dropped = true
		s.live--
		s.queue(e)
	}
}

func (s *Session[T]) queue(e *entry[T]) {
	if !e.queued {
		e.queued, s.changed = true, append(s.changed, e)
	}
}

// Request returns the next request, and whether a partition's fetch has changed. Its response goes to Response.
func (s *Session[T]) Request(maxWaitMs, maxBytes int32) (req *kmsg.FetchRequest, changed bool) {
	req = kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = s.version, maxWaitMs, 1, maxBytes
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	s.named, changed = s.named[:0], len(s.changed) > 0
	for _, e := range s.changed {
		if e.queued = false; !e.dropped {
			s.named = append(s.named, e)
			continue
		}
		if delete(s.entries, e.key); e.known && s.epoch > 0 {
			req.ForgottenTopics = appendForgotten(req.ForgottenTopics, e.key)
		}
	}
	s.changed = s.changed[:0]
	if s.epoch == 0 {
		// Only the first partition with records may exceed the limit, so each has to come first in its turn.
		s.named = slices.AppendSeq(s.named[:0], maps.Values(s.entries))
		slices.SortFunc(s.named, func(a, b *entry[T]) int { return cmp.Or(cmp.Compare(a.served, b.served), compareKeys(a.key, b.key)) })
	}
	for _, e := range s.named {
		e.known, req.Topics = true, appendFetch(req.Topics, e.key, e.query, e.epoch)
	}
	return req, changed
}

func appendFetch(topics []kmsg.FetchRequestTopic, k Key, query Query, epoch int32) []kmsg.FetchRequestTopic {
	if n := len(topics); n == 0 || topics[n-1].Topic != k.Topic || topics[n-1].TopicID != k.ID {
		topics = append(topics, kmsg.FetchRequestTopic{Topic: k.Topic, TopicID: k.ID})
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = k.Partition, epoch, query.Offset, partitionMax
	if query.Peek {
		p.PartitionMaxBytes = 1
	}
	t := &topics[len(topics)-1]
	t.Partitions = append(t.Partitions, p)
	return topics
}

func appendForgotten(topics []kmsg.FetchRequestForgottenTopic, k Key) []kmsg.FetchRequestForgottenTopic {
	if n := len(topics); n == 0 || topics[n-1].Topic != k.Topic || topics[n-1].TopicID != k.ID {
		topics = append(topics, kmsg.FetchRequestForgottenTopic{Topic: k.Topic, TopicID: k.ID})
	}
	t := &topics[len(topics)-1]
	t.Partitions = append(t.Partitions, k.Partition)
	return topics
}

// Response returns the results in a response. complete says that nothing has changed for the other partitions.
// After an error the session must not be used again.
func (s *Session[T]) Response(res *kmsg.FetchResponse) (results []Result[T], complete bool, err error) {
	incremental := s.epoch > 0
	switch res.ErrorCode {
	case 0:
	case kerr.FetchSessionIDNotFound.Code, kerr.InvalidFetchSessionEpoch.Code, kerr.FetchSessionTopicIDError.Code:
		if incremental {
			s.id, s.epoch = 0, 0
			return nil, false, nil
		}
		fallthrough
	default:
		return nil, false, fmt.Errorf("the source refused a fetch: %w", kerr.ErrorForCode(res.ErrorCode))
	}
	s.round++
	for i := range res.Topics {
		t := &res.Topics[i]
		for j := range t.Partitions {
			if results, err = s.appendResult(results, t, &t.Partitions[j]); err != nil {
				return nil, false, err
			}
		}
	}
	// A quota empties the response, whatever has changed. Such a response may also carry no session id.
	throttled := res.ThrottleMillis > 0 && len(res.Topics) == 0
	for _, e := range s.named {
		if e.round != s.round && incremental && throttled {
			s.queue(e)
		} else if e.round != s.round && incremental && e.highWatermark >= 0 {
			results = append(results, Result[T]{Owner: e.owner, Query: e.query, HighWatermark: e.highWatermark, LogStart: e.logStart})
		}
	}
	if s.version < sessionVersion || res.SessionID == 0 || !incremental && throttled {
		s.epoch = 0
	} else {
		s.id, s.epoch = res.SessionID, s.epoch%math.MaxInt32+1
	}
	return results, incremental && !throttled, nil
}

func (s *Session[T]) appendResult(results []Result[T], t *kmsg.FetchResponseTopic, p *kmsg.FetchResponseTopicPartition) ([]Result[T], error) {
	k := Key{Topic: t.Topic, Partition: p.Partition}
	if s.version >= TopicIDVersion {
		k = Key{ID: t.TopicID, Partition: p.Partition}
	}
	e := s.entries[k]
	if e == nil || e.round == s.round {
		return nil, fmt.Errorf("the source's fetch response has a partition %d that was not asked for, or has it twice", p.Partition)
	}
	if s.version >= FollowerVersion && p.ErrorCode == 0 && p.PreferredReadReplica >= 0 && len(p.RecordBatches) == 0 {
		return nil, ErrRedirected
	}
	e.round, e.highWatermark, e.logStart = s.round, p.HighWatermark, p.LogStartOffset
	if p.ErrorCode != 0 {
		e.highWatermark = -1
	}
	if len(p.RecordBatches) > 0 {
		s.served++
		e.served = s.served
	}
	return append(results, Result[T]{
		Owner: e.owner, Query: e.query, Code: p.ErrorCode, Records: p.RecordBatches, HighWatermark: p.HighWatermark, LogStart: p.LogStartOffset,
	}), nil
}
