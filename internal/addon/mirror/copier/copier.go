// Package copier copies the mirror partitions that this broker leads from their sources, and reports their status.
//
//	copier.go   follows the image and the leaderships; one task does what needs no source
//	part.go     one partition: its core (package track), where it is fetched from, and its status
//	local.go    reads and writes of its replica
//	link.go     one task for each link gives its partitions to fetchers
//	leaders.go  who leads them at the source
//	fetcher.go  one task for each connection plans and sends the fetches
//	results.go  what it does with their results
//	problem.go  errors, and their causes in a status
//
// A partition that fails leaves its fetcher, and its link finds it one again after a pause of its own. The order of locks is
// part, then link or Copier. None is held during a request or a write.
package copier

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/network/window"
	"weir/internal/node/replication/partition"
)

// Options configures a Copier.
type Options struct {
	ClusterID string // of this cluster
	Connect   func(mirror.Source) (source.Dialer, error)
	// Read reads a replica in both tiers, and does not wait for the remote store; nil: there is only the local log.
	Read func(*partition.Replica, partition.ReadRequest) (partition.Read, error)
	// Windows is the memory by which fetches may grow on a long link; nil: they do not.
	Windows *window.Budget
	Buffers *batch.Pool
	Clock   clock.Clock
	Logger  *slog.Logger
	Tuning
}

// Tuning holds the durations and sizes.
type Tuning struct {
	Timeout                time.Duration // of a connection or a request, beyond MaxWait
	MaxWait                time.Duration // how long the source may hold a fetch
	MinBackoff, MaxBackoff time.Duration
	// Refresh is the interval at which leaders are looked up without a reason. A deposed one may report no error.
	Refresh time.Duration
	// Grace is how long a source must look shorter or created again before the partition stops.
	Grace time.Duration
	// MinFetch is the size of a fetch on a short link.
	MinFetch int32
	// MaxUnreplicated is how many bytes of a partition, apart from the last response, may wait for its followers.
	MaxUnreplicated int64
}

// DefaultTuning returns the values of a real node.
func DefaultTuning() Tuning {
	return Tuning{
		Timeout: 30 * time.Second, MaxWait: 500 * time.Millisecond, MinBackoff: 10 * time.Millisecond, MaxBackoff: time.Second,
		Refresh: 30 * time.Second, Grace: 10 * time.Second, MinFetch: 2 << 20, MaxUnreplicated: 16 << 20,
	}
}

// Copier copies the mirror partitions of one broker. It must see each image before the replicas do.
type Copier struct {
	o    Options
	wake chan struct{}

	mu      sync.Mutex
	mirrors mirror.Set
	parts   map[uuid.UUID]map[int32]*part
	due     []*part // for Run to look at now
	later   []*part // and after a pause
	changed bool    // mirrors, since Run has looked at the links

	links map[string]*link // of Run
	tasks atomic.Int64     // that Run waits for
	ended chan struct{}
}

// New returns a Copier without partitions.
func New(o Options) *Copier {
	if o.Read == nil {
		o.Read = (*partition.Replica).Read
	}
	return &Copier{
		o: o, wake: make(chan struct{}, 1), ended: make(chan struct{}, 1),
		parts: map[uuid.UUID]map[int32]*part{}, links: map[string]*link{},
	}
}

// Apply takes the state of the mirrors from an image.
func (c *Copier) Apply(img *image.Image, d *image.Delta) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.mirrors
	if c.mirrors = img.Mirrors(); c.mirrors == old {
		return
	}
	c.changed = true
	topics := d.ChangedMirrorTopics()
	if !slices.Equal(slices.Collect(old.Links()), slices.Collect(c.mirrors.Links())) {
		topics = c.topicsLocked()
	}
	for _, id := range topics {
		c.due = append(c.due, c.partsLocked(id)...)
	}
	wake.Signal(c.wake)
}

func (c *Copier) topicsLocked() []uuid.UUID {
	return slices.SortedFunc(maps.Keys(c.parts), uuid.UUID.Compare)
}

func (c *Copier) partsLocked(id uuid.UUID) []*part {
	return slices.SortedFunc(maps.Values(c.parts[id]), func(a, b *part) int { return cmp.Compare(a.replica.ID(), b.replica.ID()) })
}

// Leads implements replication.Leaderships.
func (c *Copier) Leads(r *partition.Replica, leaderEpoch int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.parts[r.TopicID()][r.ID()]
	if old != nil && old.replica == r && old.epoch == leaderEpoch {
		return
	}
	c.removeLocked(old)
	if c.mirrors.Topic(r.TopicID()).Writable() {
		return
	}
	if c.parts[r.TopicID()] == nil {
		c.parts[r.TopicID()] = map[int32]*part{}
	}
	p := newPart(c, r, leaderEpoch)
	c.parts[r.TopicID()][r.ID()], c.due = p, append(c.due, p)
	wake.Signal(c.wake)
}

// LeadsNot implements replication.Leaderships.
func (c *Copier) LeadsNot(r *partition.Replica) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.parts[r.TopicID()][r.ID()]; p != nil && p.replica == r {
		c.removeLocked(p)
	}
}

func (c *Copier) removeLocked(p *part) {
	if p == nil {
		return
	}
	id := p.replica.TopicID()
	if delete(c.parts[id], p.replica.ID()); len(c.parts[id]) == 0 {
		delete(c.parts, id)
	}
	c.due = append(c.due, p)
	wake.Signal(c.wake)
}

// Status returns the partitions of a mirror topic that this broker leads, in order.
func (c *Copier) Status(topic uuid.UUID) []mirror.Status {
	c.mu.Lock()
	parts := c.partsLocked(topic)
	c.mu.Unlock()
	var all []mirror.Status
	for _, p := range parts {
		if s, ok := p.status(); ok {
			all = append(all, s)
		}
	}
	return all
}

// Run copies until ctx ends, and returns when nothing is written any more.
func (c *Copier) Run(ctx context.Context) {
	var pause <-chan struct{}
	stop := func() bool { return false }
	for ctx.Err() == nil {
		c.mu.Lock()
		due, mirrors, changed, waiting := c.due, c.mirrors, c.changed, len(c.later) > 0
		c.due, c.changed = nil, false
		c.mu.Unlock()
		if changed {
			c.updateLinks(mirrors)
		}
		c.updateParts(ctx, due, mirrors)
		if waiting && pause == nil {
			pause, stop = clock.After(c.o.Clock, c.o.MaxWait/5)
		}
		if fired := clock.Select(ctx, c.o.Clock, pause, c.wake, nil); fired != nil && fired == pause {
			c.mu.Lock()
			for _, p := range c.later {
				p.postponed = false
			}
			c.due, c.later, pause = append(c.due, c.later...), nil, nil
			c.mu.Unlock()
		}
	}
	stop()
	for c.tasks.Load() > 0 {
		clock.Select(context.WithoutCancel(ctx), c.o.Clock, c.ended, nil, nil)
	}
}

// start runs a task that Run waits for.
func (c *Copier) start(task func()) {
	c.tasks.Add(1)
	clock.Go(c.o.Clock, func() {
		defer wake.Signal(c.ended)
		defer c.tasks.Add(-1)
		task()
	})
}

// postpone has Run look at a partition after a pause.
func (c *Copier) postpone(p *part) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !p.postponed {
		if p.postponed, c.later = true, append(c.later, p); len(c.later) == 1 {
			wake.Signal(c.wake)
		}
	}
}

// updateLinks ends the links whose source has changed. Their partitions are due, and start new ones.
func (c *Copier) updateLinks(mirrors mirror.Set) {
	for _, name := range slices.Sorted(maps.Keys(c.links)) {
		l, now := c.links[name], mirrors.Link(name)
		if now == nil || now.Source != l.source || now.SourceClusterID != l.clusterID {
			l.end()
			delete(c.links, name)
		} else {
			l.throttle.setRate(now.BytesPerSecond)
		}
	}
}

// updateParts brings partitions up to their topics' states, and does the work that needs no source.
func (c *Copier) updateParts(ctx context.Context, due []*part, mirrors mirror.Set) {
	type result struct {
		part *part
		done bool
		err  error
	}
	var results []result
	for _, p := range due {
		if c.update(ctx, p, mirrors) {
			done, err := p.maintain()
			results = append(results, result{p, done, err})
		}
	}
	var unflushed []*part
	for _, r := range results { // one write stores the log starts of a directory
		err := cmp.Or(r.part.commitLogStart(), r.err)
		if err == nil && r.part.needsFlush() {
			unflushed = append(unflushed, r.part)
		} else if r.part.setLocalError(err); !r.done || err != nil {
			c.postpone(r.part)
		}
	}
	c.startFlushes(ctx, unflushed)
}

// update configures a partition, and reports whether it is still a mirror that is led here.
func (c *Copier) update(ctx context.Context, p *part, mirrors mirror.Set) bool {
	id := p.replica.TopicID()
	c.mu.Lock()
	current, stale := c.parts[id][p.replica.ID()] == p, c.mirrors != mirrors
	topic := mirrors.Topic(id)
	if current && !stale && topic.Writable() {
		c.removeLocked(p)
	}
	c.mu.Unlock()
	if !current || topic.Writable() {
		p.configure(nil, nil, mirror.Problem{})
		return false
	}
	var l *link
	var problem mirror.Problem
	switch settings := mirrors.Link(topic.Link); {
	case topic.Err != nil:
		problem = mirror.Problem{Cause: mirror.BadLink, Message: "the topic's stored state is invalid: " + topic.Err.Error()}
	case settings != nil && settings.Err != nil:
		problem = mirror.Problem{Cause: mirror.BadLink, Message: settings.Err.Error()}
	case !mirrors.Copies(topic):
	case settings.SourceClusterID == "":
		problem = mirror.Problem{Cause: mirror.Unreachable, Message: "the link has not learned the source's cluster id yet"}
	default:
		if l = c.links[topic.Link]; l == nil {
			l = startLink(ctx, c, settings)
			c.links[topic.Link] = l
		}
	}
	p.configure(topic, l, problem)
	return true
}
