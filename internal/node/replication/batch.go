package replication

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

// workBatch is what one disk has to do to reach a view. It lists partitions and not changes, so it stays small however
// many images a hung disk misses.
type workBatch struct {
	m        *Manager
	o        *Options
	disk     *disk
	deadline time.Time // nobody waits for the batch after this
	done     chan struct{}

	// index has the positions of the first items. find extends it, under dispatcher.mu.
	index map[checkpoint.TopicPartition]int

	// These fields change under dispatcher.mu, and only while the batch is pending.
	view            *view
	items           []workItem
	stepDowns       []func()
	removals        []image.PartitionID
	jobs            []func(*view)
	limitsFlushMark bool
}

type workItem struct {
	name      checkpoint.TopicPartition
	needs     needs
	chosenDir uuid.UUID // for a new log whose directory nobody has named
}

// newWorkBatch needs dispatcher.mu.
func newWorkBatch(d *disk) *workBatch {
	deadline := d.o.Clock.Now().Add(cmp.Or(d.o.Pace.ApplyWait, maxApplyWait))
	if running := d.queue.running; running != nil && running.isOverdue() {
		deadline = running.deadline // or each image would wait for a slow disk again
	}
	return &workBatch{
		m:        d.m,
		o:        d.o,
		disk:     d,
		deadline: deadline,
		done:     make(chan struct{}),
		index:    map[checkpoint.TopicPartition]int{},
	}
}

// itemFor adds the partition if necessary, which binds it to this disk until the batch is done.
func (b *workBatch) itemFor(name checkpoint.TopicPartition) *workItem {
	i, found := b.find(name)
	if !found {
		i = len(b.items)
		b.items = append(b.items, workItem{name: name})
	}
	return &b.items[i]
}

func (b *workBatch) find(name checkpoint.TopicPartition) (position int, found bool) {
	for i := len(b.index); i < len(b.items); i++ {
		b.index[b.items[i].name] = i
	}
	position, found = b.index[name]
	return position, found
}

func (b *workBatch) has(name checkpoint.TopicPartition) bool {
	if b == nil {
		return false
	}
	_, found := b.find(name)
	return found
}

func (b *workBatch) isDone() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}

func (b *workBatch) isOverdue() bool {
	return b.disk.dir.Stalled() || !b.o.Clock.Now().Before(b.deadline)
}

// noteProgress comes before each step that may wait for the disk.
func (b *workBatch) noteProgress() { b.disk.dir.Applying.Step() }

func (b *workBatch) apply() {
	b.noteProgress()
	defer b.disk.dir.Applying.End()
	if b.limitsFlushMark {
		b.disk.limitFlushMark(b.view.flushed)
	}
	for _, stepDown := range b.stepDowns {
		b.noteProgress()
		stepDown()
	}
	for _, k := range b.removals { // early, because a new topic may need the name
		b.noteProgress()
		b.remove(k)
	}
	for _, job := range b.jobs {
		b.noteProgress()
		job(b.view)
	}
	b.reconfigure()
	b.placeAll(b.view.image, b.listPlacements(needsRole))

	b.m.starts.tell(b.o.Clock.Now(), b.m.image.Load())
	b.m.drops.start(b.disk)
	b.m.fetchers.Apply()
}

func (b *workBatch) remove(k image.PartitionID) {
	p := b.view.image.Partition(k)
	switch {
	case p == nil:
		b.drop(k, "its topic was deleted")
	case slices.Contains(p.Replicas, b.o.NodeID):
	// It has come back while the disk was behind, and may be in sync again.
	default:
		b.drop(k, "the partition moved to other brokers")
	}
}

// listPlacements returns the partitions that have one of these needs, and are still this broker's.
func (b *workBatch) listPlacements(wanted needs) []placement {
	var list []placement
	var t *image.Topic // of the previous item, which is usually the same
	for i, item := range b.items {
		if item.needs&wanted == 0 {
			continue
		}
		if t == nil || t.Name != item.name.Topic {
			t, _ = b.view.image.Topic(item.name.Topic)
		}
		if t == nil {
			continue
		}
		part, found := t.Partition(item.name.Partition)
		if !found || !slices.Contains(part.Replicas, b.o.NodeID) {
			continue
		}
		list = slices.Grow(list, len(b.items)-i)
		list = append(list, placement{topic: t, id: item.name.Partition, part: part, item: &b.items[i]})
	}
	return list
}

// reconfigure gives the open replicas their changed settings. It comes before any change of role, so that a new leader
// never acts on older settings than its predecessor.
func (b *workBatch) reconfigure() {
	img := b.view.image
	configs := map[*image.Topic]*config.Topic{}
	for _, p := range b.listPlacements(needsConfig | needsRacks | needsDrains | needsMirrorState) {
		r, err := b.m.Replica(p.topic.ID, p.id)
		if err != nil {
			continue // it gets its settings when it is opened
		}
		b.noteProgress()
		b.stopIfDeposed(r, p.part)
		if p.item.needs&needsRacks != 0 {
			r.SetRacks(b.view.racks)
			b.m.racks.recount.Store(true)
			b.m.isrs.everyone()
		}
		if p.item.needs&needsDrains != 0 {
			r.SetDrained(drain.ListIn(img, p.part))
			b.m.isrs.add(r)
		}
		if p.item.needs&needsConfig != 0 {
			if configs[p.topic] == nil {
				configs[p.topic] = b.view.topicConfig(p.topic.Name, b.o.Logger)
			}
			b.disk.noteConfig(r.Log().Config(), configs[p.topic])
			r.SetConfig(configs[p.topic])
			b.throttle(img, r)
		}
		if p.item.needs&needsMirrorState != 0 {
			mirrored.Set(r, img.Mirrors().Topic(p.topic.ID))
			b.m.disks.watch(r.Log()) // for trimProducers
			b.abortLeftovers(r)
		}
	}
}

// stopIfDeposed ends a leadership before the settings change what a commit needs. A leader that was cut off may learn
// of both at once, and must not commit under the weaker rule what its successor lacks.
func (b *workBatch) stopIfDeposed(r *partition.Replica, p *image.Partition) {
	if p.Leader == b.o.NodeID || !r.Status().Leading {
		return
	}
	r.Retire(&partition.NotLeaderError{
		Topic: r.Topic(), Partition: r.ID(), Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
	})
}

// isSuperseded reports whether a partition has changed since the batch's view, in which case the next batch has it.
// Verdicts follow the latest image, so one that allows a replica to follow must not let it lead in an older epoch.
func (b *workBatch) isSuperseded(k image.PartitionID, p *image.Partition) bool {
	img := b.m.image.Load()
	if img == b.view.image {
		return false
	}
	latest := img.Partition(k)
	return latest == nil || latest.PartitionEpoch != p.PartitionEpoch
}
