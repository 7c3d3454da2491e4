package manager

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// Manager is a broker's side of tiered storage, except for reads. It implements logview.Source and replication.Leaderships.
type Manager struct {
	o       Options
	wake    chan struct{}
	tasks   atomic.Int64
	ended   chan struct{} // a task has ended
	running atomic.Bool
	lease   leaseState
	others  leaseWatch

	// These belong to Run.
	followers    map[int32]*follower
	topicMissing bool
	creation     retry
	nextTick     time.Time

	// publishing keeps an older view from replacing a newer one. It is taken before mu and a feed's lock.
	publishing sync.Mutex

	// mu is taken with a log's locks held, so nothing that takes those is called under it.
	mu struct {
		sync.Mutex
		image       *image.Image
		topic       metadataTopic
		members     map[image.PartitionID]*member
		feeds       map[image.PartitionID]*feed
		reassign    bool // the feeds or their leaders may have changed
		leading     map[image.PartitionID]leadership
		jobs        map[image.PartitionID]*job
		dirty       []*job
		pools       [lanes]pool
		health      health
		quota       debt
		writers     map[int32][]coordinator.Node
		activity    map[string]tier.Activity
		unchecked   []*member // wait for a worker that checks their copies
		checkers    int
		nextOrphans time.Time
	}
}

// member is a local replica that may have remote segments. Its fields are guarded by Manager.mu.
type member struct {
	id     image.PartitionID
	name   tier.Partition
	feeds  feeds      // empty while the metadata topic does not exist
	view   *tier.View // nil until they are loaded
	checks checks
	// removed is set when the topic has been deleted. The member then stays until its segments are gone.
	removed bool
	// adopted means that this broker has not seen that deletion, and so may delete no finished copy.
	adopted bool
	// rank is the replica's place in the order in which the replicas try to delete them. The last leader has 0.
	rank int
}

type leadership struct {
	replica *partition.Replica
	epoch   int32
}

// New returns a manager that has seen no image. It starts nothing.
func New(o Options) *Manager {
	m := &Manager{o: o, wake: make(chan struct{}, 1), ended: make(chan struct{}, 1), followers: map[int32]*follower{}}
	m.mu.image, m.mu.members, m.mu.feeds = image.New(), map[image.PartitionID]*member{}, map[image.PartitionID]*feed{}
	m.mu.leading, m.mu.jobs = map[image.PartitionID]leadership{}, map[image.PartitionID]*job{}
	m.mu.writers, m.mu.activity = map[int32][]coordinator.Node{}, map[string]tier.Activity{}
	m.others.last.Store(&leaseSurvey{restored: o.Clock.Now()})
	return m
}

// View returns a local replica's remote segments, and whether their metadata has been read to its end.
func (m *Manager) View(topicID uuid.UUID, index int32) (view *tier.View, loaded bool) {
	if m == nil {
		return nil, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.mu.members[image.PartitionID{Topic: topicID, Partition: index}]; p != nil {
		return p.view, p.view != nil
	}
	return nil, false
}

// Wake has a partition looked at soon, if this broker leads it.
func (m *Manager) Wake(topicID uuid.UUID, index int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.markLocked(m.mu.jobs[image.PartitionID{Topic: topicID, Partition: index}])
}

// Leads implements replication.Leaderships.
func (m *Manager) Leads(r *partition.Replica, leaderEpoch int32) {
	id := image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.leading[id] = leadership{r, leaderEpoch}
	m.assignJobLocked(id)
}

// LeadsNot implements replication.Leaderships.
func (m *Manager) LeadsNot(r *partition.Replica) {
	id := image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.leading[id].replica == r {
		delete(m.mu.leading, id)
		m.assignJobLocked(id)
	}
}

// Apply follows the image. It must see each delta before the replicas do.
func (m *Manager) Apply(img *image.Image, d *image.Delta) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.image = img
	m.followTopicLocked(d)
	// A snapshot that lacks a topic is evidence only if the broker was up to date before it.
	removed := d.RemovedTopics()
	if m.running.Load() {
		removed = slices.Concat(removed, d.DeletedTopics())
	}
	for _, t := range removed {
		m.removeTopicLocked(t, d.Base())
	}
	for _, t := range d.DeletedTopics() {
		delete(m.mu.activity, t.Name)
		m.updateTopicLocked(t)
	}
	for _, id := range d.ChangedTopics() {
		for _, index := range d.ChangedPartitions(id) {
			m.updateMemberLocked(image.PartitionID{Topic: id, Partition: index})
		}
	}
	for _, res := range d.ChangedConfigs() {
		if t, ok := img.Topic(res.Name); ok && res.Type == image.ResourceTopic {
			m.updateTopicLocked(t)
		}
	}
	if m.mu.reassign {
		wake.Signal(m.wake)
	}
}

func (m *Manager) image() *image.Image {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.image
}

// followTopicLocked starts over when the metadata topic appears or goes.
func (m *Manager) followTopicLocked(d *image.Delta) {
	var now metadataTopic
	if t, ok := m.mu.image.Topic(tier.MetadataTopic); ok {
		now = metadataTopic{t.ID, int32(t.NumPartitions())}
		m.mu.reassign = m.mu.reassign || slices.Contains(d.ChangedTopics(), t.ID)
	}
	if now == m.mu.topic {
		return
	}
	if m.running.Load() && m.mu.topic.partitions > 0 && len(m.mu.members) > 0 {
		notice.Report(m.o.Logger, notice.RemoteMetadataDamaged, tier.MetadataTopic, "cause", "it was deleted or has got more partitions")
	}
	if now.partitions > m.o.Partitions {
		m.o.Logger.Warn("the list of remote segments has more partitions than rlmm.config.remote.log.metadata.topic.num.partitions; using all of them",
			"partitions", now.partitions, "configured", m.o.Partitions)
	}
	m.mu.topic, m.mu.reassign = now, true
	clear(m.mu.feeds)
	for _, p := range sortedValues(m.mu.members) {
		m.joinFeedLocked(p)
	}
}

// mayHaveSegments reports whether a topic is tiered, or may have to delete what it has tiered before.
func mayHaveSegments(img *image.Image, topic string) bool {
	overrides := img.Configs(image.ResourceTopic, topic)
	return !config.HoldsState(topic) &&
		(config.Tiered(overrides) || strings.EqualFold(config.Trim(overrides["remote.log.delete.on.disable"]), "true"))
}

func (m *Manager) updateTopicLocked(t *image.Topic) {
	for index := range t.Partitions() {
		m.updateMemberLocked(image.PartitionID{Topic: t.ID, Partition: index})
	}
}

// updateMemberLocked makes a partition a member or not, as the image says. One that was tiered stays a member as long as its
// replica is here, so that its segments still expire.
func (m *Manager) updateMemberLocked(id image.PartitionID) {
	img := m.mu.image
	p, state := m.mu.members[id], img.Partition(id)
	switch {
	case state == nil && p != nil && p.removed:
	case state == nil || !slices.Contains(state.Replicas, m.o.NodeID):
		m.dropMemberLocked(p)
	case p != nil:
		p.removed, p.adopted = false, false // a restore may bring a topic id back
		m.mu.reassign = m.mu.reassign || len(p.feeds) == 0
	default:
		if t, _ := img.TopicByID(id.Topic); mayHaveSegments(img, t.Name) {
			m.addMemberLocked(tier.Partition{TopicID: t.ID, Topic: t.Name, Index: id.Partition})
		}
	}
	m.assignJobLocked(id)
}

// removeTopicLocked keeps the local replicas of a deleted topic as members. Each of them can finish the deletion, so it does
// not depend on one broker.
func (m *Manager) removeTopicLocked(t *image.Topic, before *image.Image) {
	if _, exists := m.mu.image.TopicByID(t.ID); exists {
		return
	}
	_, known := before.TopicByID(t.ID) // otherwise its settings came and went within the delta
	for index, state := range t.Partitions() {
		id := image.PartitionID{Topic: t.ID, Partition: index}
		p, place := m.mu.members[id], slices.Index(state.Replicas, m.o.NodeID)
		if p == nil && place >= 0 && !known && m.mu.topic.partitions > 0 {
			p = m.addMemberLocked(tier.Partition{TopicID: t.ID, Topic: t.Name, Index: index})
		}
		if p == nil {
			continue
		}
		if p.removed, p.rank = true, max(place, 0)+1; state.Leader == m.o.NodeID {
			p.rank = 0
		}
		m.assignJobLocked(id)
	}
}

func (m *Manager) addMemberLocked(name tier.Partition) *member {
	p := &member{id: image.PartitionID{Topic: name.TopicID, Partition: name.Index}, name: name}
	m.mu.members[p.id], p.checks.results = p, map[*tier.Segment]checkResult{}
	m.joinFeedLocked(p)
	return p
}

func (m *Manager) joinFeedLocked(p *member) {
	p.feeds, p.view, m.mu.reassign = nil, nil, true
	m.noteViewLocked(p)
	if m.mu.topic.partitions == 0 {
		return
	}
	for _, count := range []int32{m.mu.topic.partitions, min(m.mu.topic.partitions, m.o.Partitions)} {
		f := m.openFeedLocked(tier.MetadataPartition(p.id.Topic, p.id.Partition, count))
		p.feeds = slices.Compact(append(p.feeds, f))
	}
}

func (m *Manager) openFeedLocked(index int32) *feed {
	id := image.PartitionID{Topic: m.mu.topic.id, Partition: index}
	if m.mu.feeds[id] == nil {
		m.mu.feeds[id] = newFeed(id)
	}
	return m.mu.feeds[id]
}

// updateFeedsLocked keeps all feeds while there are members, and otherwise those that this broker leads, to look for orphans.
func (m *Manager) updateFeedsLocked() {
	for index := range m.mu.topic.partitions {
		id := image.PartitionID{Topic: m.mu.topic.id, Partition: index}
		if len(m.mu.members) > 0 || m.leadsLocked(id) {
			m.openFeedLocked(index)
		} else {
			delete(m.mu.feeds, id)
		}
	}
}

func (m *Manager) leadsLocked(id image.PartitionID) bool {
	p := m.mu.image.Partition(id)
	return p != nil && p.Leader == m.o.NodeID
}

func (m *Manager) dropMemberLocked(p *member) {
	if p == nil || m.mu.members[p.id] != p {
		return
	}
	delete(m.mu.members, p.id)
	m.mu.reassign = true
}

// assignJobLocked starts or ends a partition's job, after its member or its leadership has changed.
func (m *Manager) assignJobLocked(id image.PartitionID) {
	p, lead, old := m.mu.members[id], m.mu.leading[id], m.mu.jobs[id]
	if p != nil && p.removed {
		lead = leadership{}
	}
	wanted := p != nil && (p.removed || lead.replica != nil)
	if old != nil && wanted && old.member == p && old.leadership == lead {
		m.markLocked(old)
		return
	}
	if old != nil {
		old.cancel()
		delete(m.mu.jobs, id)
	}
	if wanted {
		now := m.o.Clock.Now()
		j := &job{member: p, leadership: lead, began: now, changed: now, expiresMs: tier.Never, attempts: map[uuid.UUID]attempt{}}
		j.ctx, j.cancel = context.WithCancel(context.Background())
		m.mu.jobs[id] = j
		m.markLocked(j)
	}
}

// listUnloaded returns the members that lack a view, in order.
func (m *Manager) listUnloaded() (ids []image.PartitionID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, p := range m.mu.members {
		if p.view == nil {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// publish hands the views of some or all partitions to their members.
func (m *Manager) publish(ids []image.PartitionID, all bool) {
	var members []*member
	m.mu.Lock()
	if all {
		members, m.mu.nextOrphans = sortedValues(m.mu.members), time.Time{}
	}
	for _, id := range ids {
		if p := m.mu.members[id]; p != nil {
			members = append(members, p)
		}
	}
	m.mu.Unlock()
	for _, p := range members {
		m.refresh(p)
	}
}

// refresh gives a member the view of its feed. Building a view takes time, so mu is not held for it.
func (m *Manager) refresh(p *member) {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	var view *tier.View
	f, complete := m.findFeeds(p)
	if complete {
		view = f.view(p.id)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Equal(p.feeds, f) || p.view == view {
		return
	}
	if p.view = view; newestCopy(view) != nil {
		m.lease.sawCopy.Store(true)
	}
	m.noteViewLocked(p)
}

// findFeeds adds to a member's feeds any other that lists its segments. A first view waits for all that can be read.
func (m *Manager) findFeeds(p *member) (all feeds, complete bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for index := range m.mu.topic.partitions {
		id := image.PartitionID{Topic: m.mu.topic.id, Partition: index}
		if f := m.mu.feeds[id]; f != nil && f.loaded.Load() {
			if _, listed := f.listed.Load(p.id); listed && !slices.Contains(p.feeds, f) {
				p.feeds = append(slices.Clip(p.feeds), f)
			}
		} else if state := m.mu.image.Partition(id); p.view == nil && state != nil && state.Leader != image.NoLeader && (f == nil || !f.failing.Load()) {
			return p.feeds, false
		}
	}
	return p.feeds, true
}

// noteViewLocked tells a member's job that its view has changed.
func (m *Manager) noteViewLocked(p *member) {
	if j := m.mu.jobs[p.id]; j != nil {
		j.changed = m.o.Clock.Now()
		m.markLocked(j)
	}
}

// feedsOf returns nil until the member has a view.
func (m *Manager) feedsOf(p *member) feeds {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.view == nil {
		return nil
	}
	return p.feeds
}
