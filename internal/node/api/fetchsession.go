package api

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// Fetch sessions (KIP-227) let a client name its partitions once; later fetches
// name only what changes, and answers hold only partitions that have news.
//
// A session watches its partitions' replicas and keeps the list of those that
// changed since they were last answered. So a fetch costs work for partitions
// with news, not for all partitions of the session.
//
// A fetch without a session uses a throw-away one, so there is one code path.

// Epochs that are no place in a session (FetchMetadata).
const (
	sessionEpochFinal int32 = -1 // no session wanted; ends the one named
	sessionEpochNew   int32 = 0  // a full fetch that starts a session
)

// partKey names a partition as the client does: by id, or by name before v13.
type partKey struct {
	id        uuid.UUID
	topic     string
	partition int32
}

// fetchPart is one partition of a session. It is the Watcher of its replica.
type fetchPart struct {
	s   *fetchSession
	key partKey

	// What the client asked for; guarded by the session's busy lock.
	offset, logStart      int64
	maxBytes              int
	leaderEpoch, epochFor int32

	topic   string // resolved name, empty when unknown
	topicID uuid.UUID
	replica *partition.Replica // watched; nil while there is none

	// What the client was told last; -1 before the first answer.
	sentHW, sentLogStart int64

	missing int8 // see rankMissing; guarded by busy
	// row is the partition's part of the running fetch's response, and nil between fetches; guarded by busy.
	row *wire.FetchPartition

	queued bool // in s.news; guarded by s.newsMu

	skipped *emptyRun // set while the read after it waits for the remote store
}

// fetchSession is a client's set of partitions.
//
// Lock order: busy, then a replica's watch lock, then newsMu.
type fetchSession struct {
	id        int32
	usesIDs   bool
	follower  bool // replicas' sessions outlive consumers' when the cache is full; fixed
	created   time.Time
	replicaID atomic.Int32 // of the latest request
	// owner is the only client that can use or end the session; zero without an authorizer. Errors in a response would show
	// another client which topics it holds.
	owner acl.Subject

	// busy is held while a fetch of this session runs. A second one at the same
	// time is a client's mistake and is refused.
	busy  sync.Mutex
	epoch int32                  // the next fetch must carry it; guarded by the cache's mu
	parts map[partKey]*fetchPart // guarded by busy

	authorizedAt     int64             // the image offset of the last reauthorize; guarded by busy
	authorizedGroups *principal.Groups // the owner's at that time

	newsMu sync.Mutex
	// news lists the partitions to read, in fair order; guarded by newsMu. Without busy it may only be appended to.
	news []*fetchPart
	// spareNews is empty, and lends its memory to the next news; guarded by busy.
	spareNews []*fetchPart
	wake      chan struct{}
}

func newFetchSession(follower bool) *fetchSession {
	return &fetchSession{follower: follower, parts: map[partKey]*fetchPart{}, wake: make(chan struct{}, 1)}
}

// Changed puts the partition on the list of those to read. A follower does not wake for a high watermark, which alone is
// no reason to answer it: it goes with the next answer.
func (p *fetchPart) Changed(_ *partition.Replica, n partition.Change) {
	p.s.enqueue(p)
	if n != partition.Committed || !p.s.follower {
		p.s.rouse()
	}
}

// Follower implements partition.FollowerWatcher.
func (p *fetchPart) Follower() int32 { return p.s.replicaID.Load() }

func (s *fetchSession) enqueue(p *fetchPart) {
	s.newsMu.Lock()
	if !p.queued {
		p.queued = true
		s.news = append(s.news, p)
	}
	s.newsMu.Unlock()
}

// rouse ends the wait of a fetch, to read what is on the list.
func (s *fetchSession) rouse() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// take returns the partitions with news and empties the list; busy is held.
func (s *fetchSession) take() []*fetchPart {
	s.newsMu.Lock()
	defer s.newsMu.Unlock()
	list := s.news
	s.news, s.spareNews = s.spareNews, nil
	for _, p := range list {
		p.queued = false
	}
	return list
}

// pending returns the partitions that have news now. The result is valid until the next take; busy is held.
func (s *fetchSession) pending() []*fetchPart {
	s.newsMu.Lock()
	defer s.newsMu.Unlock()
	return slices.Clip(s.news)
}

// requeue puts partitions that were not read to the end back in front; busy is held. It takes over list's memory.
func (s *fetchSession) requeue(list []*fetchPart) {
	if len(list) == 0 {
		s.spareNews = list
		return
	}
	s.newsMu.Lock()
	defer s.newsMu.Unlock()
	front := list[:0]
	for _, p := range list {
		if !p.queued {
			p.queued = true
			front = append(front, p)
		}
	}
	s.news, s.spareNews = append(front, s.news...), s.news[:0]
}

// update takes the partitions a request names; busy is held. Named ones are
// read anew.
func (s *fetchSession) update(req *kmsg.FetchRequest) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			q := &t.Partitions[j]
			key := partKey{topic: t.Topic, partition: q.Partition}
			if req.Version >= 13 {
				key = partKey{id: uuid.UUID(t.TopicID), partition: q.Partition}
			}
			p := s.parts[key]
			if p == nil {
				p = &fetchPart{s: s, key: key, sentHW: -1, sentLogStart: -1}
				s.parts[key] = p
			}
			p.offset, p.logStart, p.maxBytes = q.FetchOffset, q.LogStartOffset, int(q.PartitionMaxBytes)
			p.leaderEpoch, p.epochFor = max(q.CurrentLeaderEpoch, partition.None), max(q.LastFetchedEpoch, partition.None)
			s.enqueue(p)
		}
	}
	for _, t := range req.ForgottenTopics {
		for _, n := range t.Partitions {
			key := partKey{topic: t.Topic, partition: n}
			if req.Version >= 13 {
				key = partKey{id: uuid.UUID(t.TopicID), partition: n}
			}
			if p := s.parts[key]; p != nil {
				p.unwatch()
				delete(s.parts, key)
			}
		}
	}
	if len(req.ForgottenTopics) > 0 {
		s.newsMu.Lock()
		// The old lists may still point to forgotten partitions beyond their ends.
		s.news = slices.DeleteFunc(slices.Clone(s.news), func(p *fetchPart) bool { return s.parts[p.key] != p })
		s.spareNews = nil
		s.newsMu.Unlock()
	}
}

// tooManyUnknown reports whether partitions that do not exist take too much memory for their session to be cached. Nothing else
// limits them, as each request may add more. The client goes on with full fetches. Each partition that exists allows one more:
// a follower that learns of a large topic before its leader would otherwise send all its partitions again at each retry.
// read has every partition that does not exist, and total is the size of the session.
func tooManyUnknown(read []*fetchPart, total int) bool {
	const partSize, limit = 256, 128 << 10
	size, known := 0, total
	for _, p := range read {
		if p.missing != 0 {
			size += partSize + len(p.key.topic)
			known--
		}
	}
	return size > limit+known*partSize
}

// close stops watching; busy is held and the session no longer used.
func (s *fetchSession) close() {
	for _, p := range s.parts {
		p.unwatch()
	}
	s.parts = nil
}

func (p *fetchPart) unwatch() {
	if p.replica != nil {
		p.replica.Unwatch(p)
		p.replica = nil
	}
}

// resolve finds the replica that serves the partition now, and watches it.
func (p *fetchPart) resolve(img *image.Image, rs Replicas) error {
	t, err := p.lookup(img)
	if err != nil {
		p.unwatch()
		return err
	}
	p.topic, p.topicID = t.Name, t.ID
	replica, err := find(img, rs, t, p.key.partition)
	if err != nil {
		p.unwatch()
		return err
	}
	if replica != p.replica {
		p.unwatch()
		p.replica = replica
		replica.Watch(p)
	}
	return nil
}

func (p *fetchPart) lookup(img *image.Image) (*image.Topic, error) {
	if p.s.usesIDs {
		if t, ok := img.TopicByID(p.key.id); ok {
			return t, nil
		}
		return nil, kerr.UnknownTopicID
	}
	if t, ok := img.Topic(p.key.topic); ok {
		return t, nil
	}
	return nil, errUnknownPartition
}

// partitionOf returns nil if the image does not have the partition.
func partitionOf(img *image.Image, p *fetchPart) *image.Partition {
	t, ok := img.TopicByID(p.topicID)
	if !ok {
		return nil
	}
	q, _ := t.Partition(p.key.partition)
	return q
}
