package replication

import (
	"cmp"
	"slices"

	"weir/internal/common/base/topicset"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// needs is the set of things that a replica has to take from the image.
type needs uint8

const (
	needsRole needs = 1 << iota // also its verdict, and its log if it has none
	needsConfig
	needsRacks
	needsDrains
	needsMirrorState
)

// view is an image with the settings that follow from it. It is immutable. A disk that is behind uses the settings of
// its own view: a deposed leader must not commit under a weaker rule from a later image.
type view struct {
	image        *image.Image
	settings     *config.Effective
	inherited    policy.Inheritance // settings, with the cleanup that the cluster demands
	racks        racks.Rule
	flushed      topicset.Set // the topics that flush every record
	flushChanges int64        // rises with each change of them, from 1
}

// plan sorts work into the batches of the disks. Its methods run under dispatcher.mu and touch no disk.
type plan struct {
	m       *Manager
	view    *view
	chooser *dirs.Chooser
	batches []*workBatch
	// mustFinish are the batches that change the state of a mirror. The copier and the coordinators act on the
	// published state, so no replica may still accept the writes that it forbids.
	mustFinish []*workBatch
}

// publish makes a view the latest. Doing so within its plan keeps a disk from seeing it without the work that it needs.
func (p *plan) publish(v *view) {
	p.view = v
	p.m.dispatcher.view.Store(v)
	p.m.image.Store(v.image)
}

// add plans work for a partition, if this broker has a replica of it.
func (p *plan) add(k image.PartitionID, n needs) {
	name, hosted := hostedName(p.view.image, k, p.m.o.NodeID)
	if !hosted {
		return
	}
	d := p.findDisk(name, k)
	chosen := d == nil && n&needsRole != 0
	if chosen {
		d = p.m.disks.byDir(p.chooser.Choose(name.Topic))
	}
	b := p.batchOf(d)
	item := b.itemFor(name)
	item.needs |= n
	if n&needsMirrorState != 0 {
		p.mustFinish = append(p.mustFinish, b)
	}
	if chosen {
		item.chosenDir = b.disk.dir.ID
	}
}

func (p *plan) addRoles(keys []image.PartitionID) {
	slices.SortFunc(keys, image.PartitionID.Compare) // a simulation must replay exactly
	for _, k := range keys {
		p.add(k, needsRole)
	}
}

func (p *plan) addTopic(t *image.Topic, n needs) {
	for index := range t.Partitions() {
		p.add(image.PartitionID{Topic: t.ID, Partition: index}, n)
	}
}

func (p *plan) addAll(n needs) {
	for k := range p.view.image.PartitionsOn(p.m.o.NodeID) {
		p.add(k, n)
	}
}

// addRemoval plans to delete a replica, if the previous image gave it to this broker.
func (p *plan) addRemoval(before *image.Image, k image.PartitionID) {
	name, hosted := hostedName(before, k, p.m.o.NodeID)
	if !hosted {
		return
	}
	b := p.batchOf(p.findDisk(name, k))
	// The replica stays if it returns before the disk gets here, and no change is planned for it while it is away.
	b.itemFor(name).needs |= needsConfig | needsRacks | needsDrains | needsMirrorState
	b.removals = append(b.removals, k)
}

// addJob plans a call that must not overlap with other work on the partition.
func (p *plan) addJob(name checkpoint.TopicPartition, job func(*view)) {
	k := image.PartitionID{Partition: name.Partition}
	if t, found := p.view.image.Topic(name.Topic); found {
		k.Topic = t.ID
	}
	b := p.batchOf(p.findDisk(name, k))
	b.itemFor(name)
	b.jobs = append(b.jobs, job)
}

// addStepDown plans the end of a leadership. Unlike a job, it precedes the replica's removal on a disk that is behind.
func (p *plan) addStepDown(r *partition.Replica, stepDown func()) {
	b := p.batchOf(p.findDisk(replicaName(r), replicaKey(r)))
	b.itemFor(replicaName(r))
	b.stepDowns = append(b.stepDowns, stepDown)
}

// findDisk returns the disk that must do the work on a partition, or nil if any may.
func (p *plan) findDisk(name checkpoint.TopicPartition, k image.PartitionID) *disk {
	all := p.m.disks
	if len(all) == 1 {
		return all[0]
	}
	// Unfinished work decides first. It goes by name, because a topic that is created again reuses the folder's name.
	for _, d := range all {
		if d.queue.running.has(name) || d.queue.pending.has(name) {
			return d
		}
	}
	if _, dir := p.m.o.Dirs.Log(name); dir != nil {
		return all.byDir(dir)
	}
	var listed uuid.UUID
	if part := p.view.image.Partition(k); part != nil {
		listed = part.Directory(p.m.o.NodeID)
	}
	return all.byID(cmp.Or(p.m.moves.peekPreference(name), p.m.ledger.get(k).home, listed))
}

// batchOf returns the batch that a disk will apply next. With nil it takes any disk that responds.
func (p *plan) batchOf(d *disk) *workBatch {
	if d == nil {
		d = p.m.disks.pickResponsive()
	}
	if d.queue.pending == nil {
		d.queue.pending = newWorkBatch(d)
	}
	b := d.queue.pending
	b.view = p.view
	if !slices.Contains(p.batches, b) {
		p.batches = append(p.batches, b)
	}
	return b
}

// hostedName returns the name of a partition, and whether a broker has a replica of it.
func hostedName(img *image.Image, k image.PartitionID, broker int32) (checkpoint.TopicPartition, bool) {
	t, found := img.TopicByID(k.Topic)
	if !found {
		return checkpoint.TopicPartition{}, false
	}
	part, found := t.Partition(k.Partition)
	name := checkpoint.TopicPartition{Topic: t.Name, Partition: k.Partition}
	return name, found && slices.Contains(part.Replicas, broker)
}

func replicaName(r *partition.Replica) checkpoint.TopicPartition {
	return checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}
}
