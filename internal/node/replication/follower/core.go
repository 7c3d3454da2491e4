package follower

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/invariant"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// None is the leader epoch of a log that has none.
const None int32 = -1

// Start is where a partition stands when it is given to a leader, or after its
// log was changed.
type Start struct {
	// LeaderEpoch is the epoch that we believe the leader to be in. Answers of an
	// older one are void.
	LeaderEpoch int32
	// Offset is the next offset to fetch: the log's end.
	Offset int64
	// LastEpoch is the leader epoch of the record before Offset, None when unknown.
	LastEpoch int32
	LogStart  int64
}

// Options are the settings of a Core. Times are in milliseconds.
type Options struct {
	Self         int32 // this broker's node id
	MaxWaitMs    int32 // replica.fetch.wait.max.ms
	MinBytes     int32 // replica.fetch.min.bytes
	MaxBytes     int32 // replica.fetch.response.max.bytes
	PartitionMax int32 // replica.fetch.max.bytes
	// Version.Window raises only the limits that the operator has left at their defaults.
	MaxBytesGrows, PartitionMaxGrows bool
	// BackoffMs is the first pause after a failure; it doubles up to BackoffMaxMs
	// (replica.fetch.backoff.ms).
	BackoffMs, BackoffMaxMs int64
}

// Core is the fetch state of one leader. One goroutine uses it.
type Core struct {
	o     Options
	parts map[image.PartitionID]*part

	// send holds the partitions that the next request names; forget those that it
	// takes out of the session.
	send   []*part
	forget []*part
	// ignored holds the partitions whose rows were not applied since the last request.
	ignored map[image.PartitionID]bool

	session struct {
		id    int32
		epoch int32 // of the next request; 0 starts a new session
	}
	delayed []*part              // in no order; revive drops those that are gone
	asked   bool                 // a request is under way
	retryAt int64                // the leader did not answer: not before
	pause   backoff.Delay[int64] // after a failure of a whole request
	round   int64                // responses so far
	large   largeSeries
}

// state is what a partition waits for.
type state uint8

const (
	fetching state = iota
	busy
	delayed
	failed
	gone
)

// part is one partition.
//
// Invariant: what is queued is in send, and after pruneSend nothing else; inSession and not queued
// means that the leader knows place.
type part struct {
	key       image.PartitionID
	at        Start
	state     state
	queued    bool // in Core.send
	inSession bool // the leader's session has it
	again     int64
	pause     backoff.Delay[int64]
	// heavyUntil is the round until which it counts as having a backlog.
	heavyUntil int64
}

// New makes a Core without partitions.
func New(o Options) *Core {
	return &Core{o: o, parts: map[image.PartitionID]*part{}, ignored: map[image.PartitionID]bool{}}
}

// Len is the number of partitions.
func (c *Core) Len() int { return len(c.parts) }

// Add begins to fetch a partition, or begins anew in another leader epoch. An
// outcome that is still due for it is ignored.
func (c *Core) Add(k image.PartitionID, at Start) {
	if old := c.parts[k]; old != nil {
		c.drop(old)
	}
	p := &part{key: k, at: at}
	c.parts[k] = p
	c.enqueue(p)
}

// Remove ends the fetching of a partition.
func (c *Core) Remove(k image.PartitionID) {
	if p := c.parts[k]; p != nil {
		c.drop(p)
		delete(c.parts, k)
	}
}

func (c *Core) drop(p *part) {
	c.leaveSession(p)
	p.state = gone
}

// enqueue lets the next request name p.
func (c *Core) enqueue(p *part) {
	p.state = fetching
	if !p.queued {
		p.queued = true
		c.send = append(c.send, p)
	}
}

// leaveSession lets the next request forget p, unless it names it again.
func (c *Core) leaveSession(p *part) {
	p.queued = false
	if p.inSession {
		p.inSession = false
		c.forget = append(c.forget, p)
	}
}

// Version is how a request is versioned and who asks.
type Version struct {
	Fetch       int16
	BrokerEpoch int64 // of this broker's registration
	// Hold tells of a partition whether it must not be asked for now, because a
	// limit is exceeded; it is asked again after holdMs. Nil: none.
	Hold func(image.PartitionID) bool
	// Window is the size of a response that fills the link.
	Window int32
	// Spread says that the leader's partitions use more connections than are configured. A response is then no larger than
	// Window, so that the additional connections take only the memory that their windows account for.
	Spread bool
	// Throttled, if set, names the partitions that keep their configured size. A throttle acts between fetches, so a larger
	// one would overshoot it.
	Throttled func(image.PartitionID) bool
}

// holdMs is how long a partition is put aside that a limit holds back.
const holdMs = 100

// Request returns the next request. When there is nothing to ask for yet it is
// nil, and at is when to call again, math.MaxInt64 when not before something
// else happens.
func (c *Core) Request(nowMs int64, v Version) (req *kmsg.FetchRequest, at int64) {
	invariant.Check(!c.asked, "follower: a request while another is under way")
	c.pruneSend()
	c.revive(nowMs)
	if c.Paused(nowMs) {
		return nil, c.retryAt
	}
	for k := range c.ignored { // a session sends a high watermark or log start only once
		if p := c.parts[k]; p != nil && p.state == fetching {
			c.session.epoch = 0
		}
	}
	if clear(c.ignored); c.session.epoch == 0 {
		c.nameAll()
	}
	c.hold(nowMs, v.Hold)
	if !c.anything() {
		return nil, c.nextRevival()
	}
	c.asked = true
	req = c.build(v)
	if next := c.nextRevival(); next-nowMs < int64(req.MaxWaitMillis) { // what was put aside does not wait for what has nothing new
		req.MaxWaitMillis = int32(max(next-nowMs, 1))
	}
	return req, nowMs
}

// Paused reports whether the pause after a failed request still lasts.
func (c *Core) Paused(nowMs int64) bool { return nowMs < c.retryAt }

// hold puts aside what a limit holds back.
func (c *Core) hold(nowMs int64, held func(image.PartitionID) bool) {
	if held == nil {
		return
	}
	for _, p := range c.send {
		if held(p.key) {
			c.leaveSession(p)
			p.again, p.state = nowMs+holdMs, delayed
			c.delayed = append(c.delayed, p)
		}
	}
	c.pruneSend()
}

// pruneSend drops what leaveSession has unqueued, in one pass: a failover removes thousands of partitions at once.
func (c *Core) pruneSend() {
	c.send = slices.DeleteFunc(c.send, func(p *part) bool { return !p.queued })
}

// anything reports whether a request has a purpose: something to tell, or a
// session to wait in.
func (c *Core) anything() bool {
	if len(c.send) > 0 || len(c.forget) > 0 {
		return true
	}
	for _, p := range c.parts {
		if p.inSession {
			return true
		}
	}
	return false
}

// nameAll queues everything that can be fetched, for a full request.
func (c *Core) nameAll() {
	c.forget = nil
	for _, p := range c.parts {
		p.inSession = false
		if p.state == fetching {
			c.enqueue(p)
		}
	}
	slices.SortFunc(c.send, func(a, b *part) int { return a.key.Compare(b.key) }) // the same in every run
}

// Close returns the request that ends the session, or nil if there is none or the last request has failed.
func (c *Core) Close(v Version) *kmsg.FetchRequest {
	if c.session.epoch == 0 {
		return nil
	}
	req := c.newRequest(v)
	req.SessionID, req.SessionEpoch = c.session.id, -1
	return req
}

func (c *Core) newRequest(v Version) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version = v.Fetch
	if v.Fetch >= 15 {
		req.ReplicaState.ID, req.ReplicaState.Epoch = c.o.Self, v.BrokerEpoch
	} else {
		req.ReplicaID = c.o.Self
	}
	return req
}

func (c *Core) build(v Version) *kmsg.FetchRequest {
	req := c.newRequest(v)
	maxBytes, partitionMax := c.limits(v.Window, v.Spread)
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = c.o.MaxWaitMs, c.o.MinBytes, maxBytes
	req.SessionID, req.SessionEpoch = c.session.id, c.session.epoch
	var rows wire.ByTopic[kmsg.FetchRequestTopic]
	for _, p := range c.send {
		p.queued, p.inSession = false, true
		t := rows.Of(p.key.Topic, kmsg.NewFetchRequestTopic)
		t.TopicID = p.key.Topic
		rp := kmsg.NewFetchRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.FetchOffset = p.key.Partition, p.at.LeaderEpoch, p.at.Offset
		rp.LastFetchedEpoch, rp.LogStartOffset, rp.PartitionMaxBytes = p.at.LastEpoch, p.at.LogStart, partitionMax
		if partitionMax != c.o.PartitionMax && v.Throttled != nil && v.Throttled(p.key) {
			rp.PartitionMaxBytes = c.o.PartitionMax
		}
		t.Partitions = append(t.Partitions, rp)
	}
	req.Topics = rows.Topics
	c.send = c.send[:0]
	c.forgetIn(req)
	return req
}

// heavyRounds is for how many responses a partition keeps its share of the window after it has sent much.
const heavyRounds = 8

// limits returns the limits of a response and of each partition in it. Partitions with a backlog share the window, or
// each would take a whole response in turn while all others wait.
func (c *Core) limits(window int32, spread bool) (maxBytes, partitionMax int32) {
	maxBytes, partitionMax = c.o.MaxBytes, c.o.PartitionMax
	if spread {
		maxBytes = min(maxBytes, window)
	}
	if window <= partitionMax {
		return maxBytes, partitionMax
	}
	if c.o.MaxBytesGrows {
		maxBytes = max(maxBytes, window)
	}
	if c.o.PartitionMaxGrows {
		var heavy int32
		for _, p := range c.parts {
			if p.heavyUntil > c.round {
				heavy++
			}
		}
		partitionMax = max(partitionMax, min(window, maxBytes)/max(heavy, 1))
	}
	return maxBytes, partitionMax
}

// forgetIn takes partitions out of the session, but not those that were added again.
func (c *Core) forgetIn(req *kmsg.FetchRequest) {
	var rows wire.ByTopic[kmsg.FetchRequestForgottenTopic]
	for _, p := range c.forget {
		if now := c.parts[p.key]; now != nil && now.inSession {
			continue
		}
		t := rows.Of(p.key.Topic, kmsg.NewFetchRequestForgottenTopic)
		t.TopicID = p.key.Topic
		t.Partitions = append(t.Partitions, p.key.Partition)
	}
	req.ForgottenTopics = rows.Topics
	c.forget = nil
}

// delay puts p aside for a pause that doubles while it goes on failing.
func (c *Core) delay(p *part, nowMs int64) {
	c.leaveSession(p)
	p.again, p.state = nowMs+p.pause.Next(c.o.BackoffMs, c.o.BackoffMaxMs), delayed
	c.delayed = append(c.delayed, p)
}

// revive takes up what has been delayed long enough.
func (c *Core) revive(nowMs int64) {
	c.delayed = slices.DeleteFunc(c.delayed, func(p *part) bool {
		if p.state == gone {
			return true
		}
		if p.again > nowMs {
			return false
		}
		c.enqueue(p)
		return true
	})
}

func (c *Core) nextRevival() int64 {
	next := int64(math.MaxInt64)
	for _, p := range c.delayed {
		next = min(next, p.again)
	}
	return next
}
