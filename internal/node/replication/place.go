package replication

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// placement is what the image says of one partition.
type placement struct {
	topic *image.Topic
	id    int32
	part  *image.Partition
	item  *workItem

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
func (b *workBatch) placeAll(img *image.Image, list []placement) {
	var fresh []*placement
	for i := range list {
		p := &list[i]
		b.noteProgress()
		if b.isSuperseded(p.key(), p.part) {
			// Only the new role can wait: what a deposed leader still takes with acks=0 is lost.
			if r, err := b.m.Replica(p.topic.ID, p.id); err == nil {
				b.stopIfDeposed(r, p.part)
			}
			continue
		}
		if r := b.findHealthy(img, p); r != nil {
			b.assignRole(r, p.part)
			continue
		}
		err := b.enforce(img, p)
		r, _ := b.m.Replica(p.topic.ID, p.id)
		switch {
		case err != nil && r != nil:
			b.m.fail(r, err, 0)
			r.Log().AbortCompaction()
		case err != nil:
			b.m.offline(p.key(), p.topic.Name, err)
		case r == nil:
			fresh = append(fresh, p)
		default:
			b.assignRole(r, p.part)
		}
	}
	b.openAll(img, fresh)
	for _, p := range fresh {
		b.noteProgress()
		if p.err != nil {
			b.m.ledger.update(p.key(), func(s *state) { s.reasons |= fitness.Unavailable })
			b.m.offline(p.key(), p.topic.Name, p.err)
			continue
		}
		b.assignRole(p.replica, p.part)
	}
}

// openers is how many logs are made at a time.
const openers = 4

// openAll makes the replicas, and their logs when needed.
func (b *workBatch) openAll(img *image.Image, list []*placement) {
	configs := map[string]*config.Topic{}
	for _, p := range list {
		if configs[p.topic.Name] == nil {
			configs[p.topic.Name] = b.view.topicConfig(p.topic.Name, b.o.Logger)
		}
	}
	var opening sync.WaitGroup
	workers := clock.Parallelism(b.o.Clock, openers)
	for share := range slices.Chunk(list, len(list)/workers+1) {
		opening.Go(func() {
			for _, p := range share {
				b.noteProgress()
				p.replica, p.err = b.open(img, p, configs[p.topic.Name])
			}
		})
	}
	opening.Wait()
}

// assignRole gives a replica the role that the image says.
func (b *workBatch) assignRole(r *partition.Replica, p *image.Partition) {
	b.m.racks.recount.Store(true)
	s := b.m.ledger.updateOpen(r, func(s *state) {
		s.active = s.active || p.Leader != partition.None
		if len(p.ISR) > 1 && slices.Contains(p.ISR, b.o.NodeID) {
			s.shortfall = shortfall{}
		}
	})
	if b.isSuperseded(replicaKey(r), p) {
		b.stopIfDeposed(r, p)
		return
	}
	if b.m.drops.holdForDrop(r) {
		return
	}
	if p.Leader != b.o.NodeID {
		r.Follow(p.Leader, p.LeaderEpoch, p.PartitionEpoch)
		b.m.leadsNot(r)
		b.m.fetchers.Follow(r, p.Leader, p.LeaderEpoch, slices.Contains(p.ISR, b.o.NodeID))
		return
	}
	b.m.fetchers.Unfollow(r)
	if s.verdict.Action == fitness.Refill { // an earlier assignment has overtaken LOST, which is sent again
		return
	}
	before := r.Status()
	if before.LeaderEpoch < p.LeaderEpoch && !b.resumeAfterRemote(r, p) {
		return
	}
	if p.Recovering && before.LeaderEpoch < p.LeaderEpoch && !b.truncateToCut(r) {
		return
	}
	if before.LeaderEpoch != p.LeaderEpoch {
		b.reportLoss(r, p, s.shortfall)
	}
	drained := drain.ListIn(b.view.image, p)
	r.Lead(isr.Assignment{
		Replicas: p.Replicas, ISR: p.ISR, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Joining:    p.ListJoining(),
		Recovering: p.Recovering,
		Racks:      b.view.racks,
		Drained:    drained,
	}, b.o.Clock.Now())
	if before.LeaderEpoch == p.LeaderEpoch && b.view.image.Drains().Len() > 0 { // a reassignment may need one of them
		r.SetDrained(drained)
	}
	// A new leader has nothing to propose before its followers have fetched, or have lagged until a sweep.
	awaitsFetches := before.LeaderEpoch != p.LeaderEpoch && !p.Recovering && !slices.ContainsFunc(p.ISR, b.isSilent)
	if (!awaitsFetches || len(drained) > 0) && !r.Settled() {
		b.m.isrs.add(r)
	}
	if before.LeaderEpoch != p.LeaderEpoch {
		b.m.starts.note(p.Replicas)
		b.abortLeftovers(r)
	}
	if b.o.Leaderships != nil {
		b.o.Leaderships.Leads(r, p.LeaderEpoch)
	}
}

// leadsNot tells that a replica does not lead.
func (m *Manager) leadsNot(r *partition.Replica) {
	if m.o.Leaderships != nil {
		m.o.Leaderships.LeadsNot(r)
	}
}

// open makes a replica, and its log when there is none.
func (b *workBatch) open(img *image.Image, p *placement, c *config.Topic) (*partition.Replica, error) {
	k, t, id := p.key(), p.topic, p.id
	b.m.mu.RLock()
	_, wasHere := b.m.replicas[k]
	b.m.mu.RUnlock()
	name := p.name()
	// The image may say LOST, or not show a move yet.
	known := cmp.Or(b.m.ledger.get(k).home, p.part.Directory(b.o.NodeID))
	there := b.m.disks.byID(known) != nil
	want := known
	if !there { // its disk has been replaced
		want = uuid.Zero
	}
	if d, ok := b.m.moves.preference(name); ok {
		want = d
	}
	had := b.findShortfall(p, known)
	log, dir := b.o.Dirs.Log(name)
	if log == nil {
		err := b.mayStandOffline(there, wasHere || !b.m.joined.Load())
		if err != nil {
			return nil, err
		}
		log, dir, err = b.createLog(p, want)
		if err != nil {
			return nil, err
		}
	} else if err := log.AssignTopicID(t.ID); err != nil {
		return nil, err
	}
	log.Start(c, b.o.Remote)
	if err := b.m.moves.checkCopy(name, log, dir); err != nil {
		return nil, err
	}
	if err := b.m.moves.followLatePreference(name); err != nil {
		b.o.Logger.Warn("cannot move a new replica to the requested log directory",
			"partition", name.String(), "err", err)
	}
	if log.AwaitsFlush() { // otherwise a new leader hides acknowledged records until the next tick
		if err := log.SyncRecords(); err != nil { // Tick retries, and acts on a failed disk
			b.o.Logger.Warn("cannot flush a recovered log; retrying", "partition", name.String(), "err", err)
		}
	}
	o := b.m.common
	o.Topic, o.TopicID, o.ID, o.Log = t.Name, t.ID, id, log
	r := partition.New(o)
	b.throttle(img, r)
	mirrored.Set(r, img.Mirrors().Topic(t.ID))
	b.m.drops.recallDropped(r)
	b.m.ledger.update(k, func(s *state) {
		s.replica, s.home, s.reasons, s.shortfall = r, dir.ID, s.reasons&^fitness.Unavailable, had
	})
	b.m.mu.Lock()
	b.m.replicas[k] = &entry{replica: r, disk: b.m.disks.byDir(dir)}
	b.m.mu.Unlock()
	b.m.disks.watch(log)
	if b.m.Moving(name) { // a copy that was begun earlier goes on
		b.m.disks.wakeMovers()
	}
	return r, nil
}

// createLog uses the named directory. Otherwise it uses the plan's choice, or another if that is full or has failed.
func (b *workBatch) createLog(p *placement, named uuid.UUID) (*storage.Log, *dirs.Dir, error) {
	chosen := p.item.chosenDir
	if named == uuid.Zero && chosen != uuid.Zero {
		log, dir, err := b.o.Dirs.Create(p.name(), p.topic.ID, chosen, false)
		if err == nil || (b.o.Dirs.ByID(chosen) != nil && !storage.Transient(err)) {
			return log, dir, err
		}
	}
	return b.o.Dirs.Create(p.name(), p.topic.ID, named, false)
}

// mayStandOffline refuses to make an empty log for a partition that was here before, when the controller does not know
// its directory: it may stand in one that is offline now. Apache Kafka keeps such a replica offline too while it runs;
// we do so after a start as well, or its records would be replaced by nothing without a word.
func (b *workBatch) mayStandOffline(known, wasHere bool) error {
	offline := b.o.Dirs.OfflineDirs()
	if len(offline) == 0 || !wasHere || known {
		return nil
	}
	return fmt.Errorf("its log directory is not known and may be %s, which is offline: "+
		"bring that back, or take it out of log.dirs to begin with an empty log", offline[0].Path)
}

// drop ends a replica that this broker no longer has, and deletes its log, a
// copy that is being made of it included.
func (b *workBatch) drop(k image.PartitionID, why string) {
	b.m.mu.Lock()
	e := b.m.replicas[k]
	delete(b.m.replicas, k)
	b.m.mu.Unlock()
	b.m.refills.endWait(checkpoint.TopicPartition{Topic: b.m.ledger.get(k).topic, Partition: k.Partition})
	b.m.ledger.remove(k)
	if e == nil {
		return
	}
	name := checkpoint.TopicPartition{Partition: k.Partition}
	if e.replica != nil {
		name.Topic = e.replica.Topic()
		e.replica.Retire(&NotHostedError{k.Topic, k.Partition})
		b.m.leadsNot(e.replica)
		b.m.fetchers.Stop(e.replica)
	} else {
		name.Topic = e.offline.Topic
		if log, _ := b.o.Dirs.Log(name); log != nil && log.TopicID() != k.Topic {
			return // it is offline because the log there is another topic's
		}
	}
	err := errors.Join(b.o.Dirs.Delete(name, true), b.o.Dirs.Delete(name, false))
	if err != nil && !errors.Is(err, storage.ErrClosed) {
		b.o.Logger.Error("cannot delete a log", "partition", name.String(), "why", why, "err", err)
		return
	}
	b.o.Logger.Info("replica removed", "topic", name.Topic, "partition", k.Partition, "because", why)
}
