package replication

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"weir/internal/base/clock"
	"weir/internal/base/wake"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/racks"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/fitness"
	"weir/internal/replication/isr"
	"weir/internal/replication/mirrored"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/dirs"
)

// Apply brings the replicas to the state of the image. It is called from one
// goroutine, with each delta in order.
func (m *Manager) Apply(img *image.Image, d *image.Delta) {
	finishTransfers := m.transferLeaders(img, d)
	defer finishTransfers()
	m.applying.Lock()
	defer m.applying.Unlock()
	before := m.image.Swap(img)
	rule, reconfigured := m.racks.rule, len(d.ChangedConfigs()) > 0
	if reconfigured || len(d.ChangedBrokers()) > 0 {
		rule = racks.Copy(img)
	}
	newRule := !rule.Equal(m.racks.rule)
	if reconfigured || newRule {
		m.stopDeposed(img, d)
	}
	if newRule {
		m.setRackRule(rule)
	}
	m.configure(img, d)
	if img.NumBrokers() != before.NumBrokers() {
		m.fetchers.resize()
	}
	m.setMirrors(img, d)
	defer m.fetchers.apply()
	if !m.joined.Load() {
		m.deleteRemoved(d)
		m.join(img)
		return
	}
	if len(d.ChangedBrokers()) > 0 {
		m.isrs.everyone() // one that was unfenced may join ISRs
	}
	for _, t := range d.DeletedTopics() {
		for p := range t.Partitions() {
			m.drop(image.PartitionID{Topic: t.ID, Partition: p}, "its topic was deleted")
		}
	}
	if !m.o.Dirs.AllLoaded() {
		m.deleteRemoved(d)
	}
	m.placeKeys(img, m.listAffected(img, d))
}

// stopDeposed ends the leaderships that a delta gives to others, before it changes what a commit needs. A leader that was
// cut off may learn of both at once, and must not commit under the weaker rule what its successor lacks.
func (m *Manager) stopDeposed(img *image.Image, d *image.Delta) {
	for _, id := range d.ChangedTopics() {
		for _, i := range d.ChangedPartitions(id) {
			p := img.Partition(image.PartitionID{Topic: id, Partition: i})
			r, err := m.Replica(id, i)
			if err != nil || p == nil || p.Leader == m.o.NodeID || !r.Status().Leading {
				continue
			}
			r.Retire(&partition.NotLeaderError{Topic: r.Topic(), Partition: i, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch})
		}
	}
}

// listAffected returns the partitions whose role or verdict a delta may have changed.
func (m *Manager) listAffected(img *image.Image, d *image.Delta) (keys []image.PartitionID) {
	for _, id := range d.ChangedTopics() {
		for _, p := range d.ChangedPartitions(id) {
			keys = append(keys, image.PartitionID{Topic: id, Partition: p})
		}
	}
	configs := d.ChangedConfigs()
	for _, res := range configs {
		if t, ok := img.Topic(res.Name); ok && res.Type == image.ResourceTopic && tiered(img, t.Name) {
			for p := range t.Partitions() {
				keys = append(keys, image.PartitionID{Topic: t.ID, Partition: p})
			}
		}
	}
	if len(configs) > 0 || d.FeaturesChanged() {
		keys = append(keys, m.ledger.listTroubled()...)
	}
	return keys
}

// placeKeys is placeAll for those of the partitions that exist.
func (m *Manager) placeKeys(img *image.Image, keys []image.PartitionID) {
	slices.SortFunc(keys, image.PartitionID.Compare)
	list := make([]placement, 0, len(keys))
	for _, k := range slices.Compact(keys) {
		if t, ok := img.TopicByID(k.Topic); ok {
			if part, ok := t.Partition(k.Partition); ok {
				list = append(list, placement{topic: t, id: k.Partition, part: part})
			}
		}
	}
	m.placeAll(img, list)
}

// placeAgain places partitions although the image has not changed.
func (m *Manager) placeAgain(keys []image.PartitionID) {
	if len(keys) == 0 {
		return
	}
	m.applying.Lock()
	defer m.applying.Unlock()
	m.placeKeys(m.image.Load(), keys)
	m.fetchers.apply()
}

// join opens every replica that the image gives this broker, once it holds the
// broker's own registration. Images before that are the past, as it is read from
// the metadata log: by them, topics created since would seem unknown, and their
// logs be moved out of the way, or logs be made for topics deleted since.
func (m *Manager) join(img *image.Image) {
	if epoch := m.o.Epoch(); epoch < 0 || img.Provenance.Offset < epoch {
		return
	}
	m.o.Dirs.RecordExtents(m.o.Epoch())
	m.resolveDuplicates(img)
	m.o.Dirs.Logs(func(p checkpoint.TopicPartition, l *storage.Log, _ *dirs.Dir, future bool) bool {
		m.markIfStray(img, p, l.TopicID(), future)
		return true
	})
	for _, f := range m.o.Dirs.Failures() {
		m.markIfStray(img, f.Partition, uuid.Zero, false)
	}
	m.o.Dirs.First(func(p checkpoint.TopicPartition) bool {
		t := m.mine(img, p)
		return t != nil && m.shared(img, t, p.Partition)
	})
	var mine []placement
	for id, part := range img.PartitionsOn(m.o.NodeID) {
		if t, ok := img.TopicByID(id.Topic); ok {
			mine = append(mine, placement{topic: t, id: id.Partition, part: part})
		}
	}
	m.placeAll(img, mine)
	m.joined.Store(true)
	m.startFlushMark(img)
}

// configure takes changed broker and topic configurations.
func (m *Manager) configure(img *image.Image, d *image.Delta) {
	node := strconv.Itoa(int(m.o.NodeID))
	all := false
	topics := map[string]bool{}
	for _, r := range d.ChangedConfigs() {
		switch {
		case r.Type == image.ResourceBroker && (r.Name == "" || r.Name == node):
			all = true
		case r.Type == image.ResourceTopic:
			topics[r.Name] = true
		}
	}
	for _, id := range d.ChangedMirrorTopics() {
		if t, ok := img.TopicByID(id); ok {
			topics[t.Name] = true
		}
	}
	if all {
		m.setEffective(config.NewEffective(m.o.Static, img.Configs(image.ResourceBroker, ""), img.Configs(image.ResourceBroker, node)))
		m.limit()
		m.fetchers.resize()
	}
	if !all && len(topics) == 0 {
		return
	}
	m.revokeFlushMark(img)
	resolved := map[string]*config.Topic{}
	for _, r := range m.list() {
		if !all && !topics[r.Topic()] {
			continue
		}
		c := resolved[r.Topic()]
		if c == nil {
			c = m.topicConfig(img, r.Topic())
			resolved[r.Topic()] = c
		}
		r.SetConfig(c)
		m.throttle(img, r)
	}
	m.planFlushMark(img)
}

// mine is the topic of a partition of which this broker has a replica, nil when it has none.
func (m *Manager) mine(img *image.Image, p checkpoint.TopicPartition) *image.Topic {
	t, ok := img.Topic(p.Topic)
	if !ok {
		return nil
	}
	if part, ok := t.Partition(p.Partition); !ok || !slices.Contains(part.Replicas, m.o.NodeID) {
		return nil
	}
	return t
}

// resolveDuplicates decides between logs of several topics that had one name.
func (m *Manager) resolveDuplicates(img *image.Image) {
	err := m.o.Dirs.Settle(func(p checkpoint.TopicPartition) uuid.UUID {
		if t := m.mine(img, p); t != nil {
			return t.ID
		}
		return uuid.Zero
	})
	if err != nil {
		m.o.Logger.Error("logs of several topics of one name are left", "err", err)
	}
}

// markIfStray renames a log that the image does not give this broker, or it would block a later replica. Only the operator
// deletes it, because it may be the last copy. topicID is zero if the log has none or cannot be opened.
func (m *Manager) markIfStray(img *image.Image, p checkpoint.TopicPartition, topicID uuid.UUID, future bool) {
	if t := m.mine(img, p); t != nil && (topicID == uuid.Zero || topicID == t.ID) {
		return
	}
	if err := m.o.Dirs.MarkStray(p, future); err != nil {
		m.o.Logger.Error("cannot move a stray log", "partition", p.String(), "err", err)
	}
}

// placement is what the image says of one partition.
type placement struct {
	topic *image.Topic
	id    int32
	part  *image.Partition

	replica *partition.Replica // set by openAll, or err
	err     error
}

func (p *placement) key() image.PartitionID {
	return image.PartitionID{Topic: p.topic.ID, Partition: p.id}
}

func (p *placement) name() checkpoint.TopicPartition {
	return checkpoint.TopicPartition{Topic: p.topic.Name, Partition: p.id}
}

// placeAll makes this broker's parts of partitions what the image says. Those that are
// here already come first: a leader that is awaited does not wait for logs to be made.
func (m *Manager) placeAll(img *image.Image, list []placement) {
	var fresh []*placement
	for i := range list {
		p := &list[i]
		if !slices.Contains(p.part.Replicas, m.o.NodeID) {
			m.drop(p.key(), "the partition moved to other brokers")
			continue
		}
		if r := m.findHealthy(img, p); r != nil {
			m.assignRole(r, p.part)
			continue
		}
		err := m.enforce(img, p)
		r, _ := m.Replica(p.topic.ID, p.id)
		switch {
		case err != nil && r != nil:
			m.fail(r, err, 0)
			r.Log().AbortCompaction()
		case err != nil:
			m.offline(p.key(), p.topic.Name, err)
		case r == nil:
			fresh = append(fresh, p)
		default:
			m.assignRole(r, p.part)
		}
	}
	m.openAll(img, fresh)
	for _, p := range fresh {
		if p.err != nil {
			m.update(p.key(), func(s *state) { s.reasons |= fitness.Unavailable })
			m.offline(p.key(), p.topic.Name, p.err)
			continue
		}
		m.assignRole(p.replica, p.part)
	}
	m.starts.tell(m.o.Clock.Now(), img)
	m.startDrops()
}

// openers is how many logs are made at a time.
const openers = 4

// openAll makes the replicas, and their logs when needed.
func (m *Manager) openAll(img *image.Image, list []*placement) {
	configs := map[string]*config.Topic{}
	for _, p := range list {
		if configs[p.topic.Name] == nil {
			configs[p.topic.Name] = m.topicConfig(img, p.topic.Name)
		}
	}
	var g errgroup.Group
	workers := clock.Parallelism(m.o.Clock, openers)
	for share := range slices.Chunk(list, len(list)/workers+1) {
		g.Go(func() error {
			for _, p := range share {
				p.replica, p.err = m.open(img, p, configs[p.topic.Name])
			}
			return nil
		})
	}
	_ = g.Wait() // errors stand in the placements
}

// assignRole gives a replica the role that the image says.
func (m *Manager) assignRole(r *partition.Replica, p *image.Partition) {
	m.racks.recount.Store(true)
	s := m.updateOpen(r, func(s *state) {
		s.active = s.active || p.Leader != partition.None
		if len(p.ISR) > 1 && slices.Contains(p.ISR, m.o.NodeID) {
			s.shortfall = shortfall{}
		}
	})
	if m.holdForDrop(r) {
		return
	}
	if p.Leader != m.o.NodeID {
		r.Follow(p.Leader, p.LeaderEpoch, p.PartitionEpoch)
		m.leadsNot(r)
		m.fetchers.follow(r, p.Leader, p.LeaderEpoch, !slices.Contains(p.ISR, m.o.NodeID))
		return
	}
	m.fetchers.unfollow(r)
	if s.verdict.Action == fitness.Refill { // an earlier assignment has overtaken LOST, which is sent again
		return
	}
	before := r.Status()
	if before.LeaderEpoch < p.LeaderEpoch && !m.resumeAfterRemote(r, p) {
		return
	}
	if p.Recovering && before.LeaderEpoch < p.LeaderEpoch && !m.truncateToCut(r) {
		return
	}
	if before.LeaderEpoch != p.LeaderEpoch {
		m.starts.note(p.Replicas)
		m.reportLoss(r, p, s.shortfall)
	}
	r.Lead(isr.Assignment{
		Replicas: p.Replicas, ISR: p.ISR, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, Recovering: p.Recovering,
		Racks: m.racks.rule,
	}, m.o.Clock.Now())
	// A new leader has nothing to propose before its followers have fetched, or have lagged until a sweep.
	awaitsFetches := before.LeaderEpoch != p.LeaderEpoch && !p.Recovering && !slices.ContainsFunc(p.ISR, m.isSilent)
	if !awaitsFetches && !r.Settled() {
		m.isrs.add(r)
	}
	if before.LeaderEpoch != p.LeaderEpoch {
		m.abortLeftovers(r)
	}
	if m.o.Leaderships != nil {
		m.o.Leaderships.Leads(r, p.LeaderEpoch)
	}
}

// leadsNot tells that a replica does not lead.
func (m *Manager) leadsNot(r *partition.Replica) {
	if m.o.Leaderships != nil {
		m.o.Leaderships.LeadsNot(r)
	}
}

// open makes a replica, and its log when there is none.
func (m *Manager) open(img *image.Image, p *placement, c *config.Topic) (*partition.Replica, error) {
	k, t, id := p.key(), p.topic, p.id
	m.mu.RLock()
	_, wasHere := m.replicas[k]
	m.mu.RUnlock()
	name := p.name()
	known := cmp.Or(m.ledger.get(k).home, p.part.Directory(m.o.NodeID)) // the image may say LOST, or not show a move yet
	there := m.hasDir(known)
	want := known
	if !there { // its disk has been replaced
		want = uuid.Zero
	}
	if d, ok := m.preference(name); ok {
		want = d
	}
	had := m.findShortfall(p, known)
	log, dir := m.o.Dirs.Log(name)
	if log == nil {
		err := m.mayStandOffline(there, wasHere || !m.joined.Load())
		if err != nil {
			return nil, err
		}
		if log, dir, err = m.o.Dirs.Create(name, t.ID, want, false); err != nil {
			return nil, err
		}
	} else if err := log.AssignTopicID(t.ID); err != nil {
		return nil, err
	}
	log.Start(c, m.o.Remote)
	if err := m.checkCopy(name, log, dir); err != nil {
		return nil, err
	}
	if err := m.followLatePreference(name); err != nil {
		m.o.Logger.Warn("cannot move a new replica to the requested log directory", "partition", name.String(), "err", err)
	}
	if log.AwaitsFlush() { // otherwise a new leader hides acknowledged records until the next tick
		if err := log.Flush(-1); err != nil { // Tick retries, and acts on a failed disk
			m.o.Logger.Warn("cannot flush a recovered log; retrying", "partition", name.String(), "err", err)
		}
	}
	o := m.common
	o.Topic, o.TopicID, o.ID, o.Log = t.Name, t.ID, id, log
	r := partition.New(o)
	m.throttle(img, r)
	mirrored.Set(r, img.Mirrors().Topic(t.ID))
	m.recallDropped(r)
	m.update(k, func(s *state) {
		s.replica, s.home, s.reasons, s.shortfall = r, dir.ID, s.reasons&^fitness.Unavailable, had
	})
	m.mu.Lock()
	m.replicas[k] = &entry{replica: r}
	m.mu.Unlock()
	m.watchLog(log)
	if m.Moving(name) { // a copy that was begun earlier goes on
		wake.Signal(m.moves)
	}
	return r, nil
}

// mayStandOffline refuses to make an empty log for a partition that was here before, when the controller does not know
// its directory: it may stand in one that is offline now. Apache Kafka keeps such a replica offline too while it runs;
// we do so after a start as well, or its records would be replaced by nothing without a word.
func (m *Manager) mayStandOffline(known, wasHere bool) error {
	offline := m.o.Dirs.OfflineDirs()
	if len(offline) == 0 || !wasHere || known {
		return nil
	}
	return fmt.Errorf("its log directory is not known and may be %s, which is offline: bring that back, or take it out of log.dirs to begin with an empty log", offline[0].Path)
}

// hasDir tells whether id is that of a log directory of this broker, live or failed.
func (m *Manager) hasDir(id uuid.UUID) bool {
	is := func(d *dirs.Dir) bool { return d.ID == id }
	return id != uuid.Zero && !id.Reserved() && (slices.ContainsFunc(m.o.Dirs.Dirs(), is) || slices.ContainsFunc(m.o.Dirs.OfflineDirs(), is))
}

// offline records why there is no replica to use, and logs that unless it is no news.
func (m *Manager) offline(k image.PartitionID, topic string, err error) {
	if storage.Transient(err) {
		m.ledger.retryLater(k)
	}
	m.mu.Lock()
	old := m.replicas[k]
	m.replicas[k] = &entry{offline: &OfflineError{Topic: topic, Partition: k.Partition, Err: err}}
	m.mu.Unlock()
	repeated := old != nil && old.offline != nil && (old.offline.Err.Error() == err.Error() || storage.Transient(old.offline) && storage.Transient(err))
	if !repeated && !errors.Is(err, ErrRecovering) {
		m.o.Logger.Error("replica is offline", "topic", topic, "partition", k.Partition, "err", err)
	}
}

// fail closes a replica and adds reasons to its state, unless it went meanwhile.
func (m *Manager) fail(r *partition.Replica, err error, reasons fitness.Reasons) {
	m.updateOpen(r, func(s *state) {
		s.replica = nil
		s.reasons = s.reasons&^(fitness.Damaged|fitness.Blocking|fitness.Unpatchable) | reasons
	})
	k := replicaKey(r)
	e := &OfflineError{Topic: r.Topic(), Partition: r.ID(), Err: err}
	m.mu.Lock()
	present := m.replicas[k] != nil && m.replicas[k].replica == r
	if present {
		m.replicas[k] = &entry{offline: e}
	}
	m.mu.Unlock()
	if present {
		m.o.Logger.Error("replica is offline", "topic", r.Topic(), "partition", r.ID(), "err", err)
		r.Retire(e)
		m.leadsNot(r)
		m.fetchers.stop(r)
	}
}

// drop ends a replica that this broker no longer has, and deletes its log, a
// copy that is being made of it included.
func (m *Manager) drop(k image.PartitionID, why string) {
	m.mu.Lock()
	e := m.replicas[k]
	delete(m.replicas, k)
	m.mu.Unlock()
	if e == nil {
		return
	}
	m.ledger.remove(k)
	name := checkpoint.TopicPartition{Partition: k.Partition}
	if e.replica != nil {
		name.Topic = e.replica.Topic()
		e.replica.Retire(&NotHostedError{k.Topic, k.Partition})
		m.leadsNot(e.replica)
		m.fetchers.stop(e.replica)
	} else {
		name.Topic = e.offline.Topic
		if log, _ := m.o.Dirs.Log(name); log != nil && log.TopicID() != k.Topic {
			return // it is offline because the log there is another topic's
		}
	}
	err := errors.Join(m.o.Dirs.Delete(name, true), m.o.Dirs.Delete(name, false))
	if err != nil && !errors.Is(err, storage.ErrClosed) {
		m.o.Logger.Error("cannot delete a log", "partition", name.String(), "why", why, "err", err)
		return
	}
	m.o.Logger.Info("replica removed", "topic", name.Topic, "partition", k.Partition, "because", why)
}
