package image

import (
	"maps"
	"math/bits"
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

// Delta takes records one after another and becomes the next image. It is used by one goroutine and dropped after Apply.
type Delta struct {
	base    *Image
	next    *Image // the working copy; only its own struct and what belongs to draft are written to
	changed changes
	atBegin *changes // what had changed when the open metadata transaction began in this delta

	draft    *sorted.Draft // nil until a topic changes after freeze
	snapshot bool
	shared   map[uint64]*Partition       // see share
	merged   map[*Partition]*mergeResult // by the state before
}

// changes says what differs between a delta's base and its working copy.
type changes struct {
	topics   map[uuid.UUID]bitmap // topics created or changed, with the partitions that did
	deleted  map[uuid.UUID]*Topic // topics of the base that are gone
	removed  []*Topic             // by a record
	configs  map[Resource]struct{}
	brokers  map[int32]struct{}
	mirrors  map[string]struct{} // keys; nil without any
	features bool
	quotas   bool

	protections  []string // keys
	deletedUsers []string
}

// bitmap is a set of partition numbers. A key is the first number that its word covers.
type bitmap map[int32]uint64

func newChanges() changes {
	return changes{
		topics:  map[uuid.UUID]bitmap{},
		deleted: map[uuid.UUID]*Topic{},
		configs: map[Resource]struct{}{}, brokers: map[int32]struct{}{},
	}
}

func (c *changes) clone() *changes {
	n := *c
	n.topics = make(map[uuid.UUID]bitmap, len(c.topics))
	for id, m := range c.topics {
		n.topics[id] = maps.Clone(m)
	}
	n.removed = slices.Clone(c.removed)
	n.deleted, n.configs = maps.Clone(c.deleted), maps.Clone(c.configs)
	n.brokers = maps.Clone(c.brokers)
	n.mirrors = maps.Clone(c.mirrors)
	n.protections, n.deletedUsers = slices.Clip(c.protections), slices.Clip(c.deletedUsers)
	return &n
}

// NewDelta starts a delta on an image.
func NewDelta(base *Image) *Delta {
	next := *base
	return &Delta{base: base, next: &next, changed: newChanges()}
}

// NewSnapshotDelta starts a delta that builds the state of a snapshot from nothing, with what differs from base reported as changed
// when FinishSnapshot has been called.
func NewSnapshotDelta(base *Image) *Delta {
	return &Delta{base: base, next: New(), changed: newChanges(), snapshot: true}
}

// IsSnapshot reports whether the delta skips a part of the log, whose changes it knows only by their result.
func (d *Delta) IsSnapshot() bool { return d.snapshot }

// FinishSnapshot works out what differs from the base after all records of a snapshot have been replayed. What the snapshot
// does not mention is gone.
func (d *Delta) FinishSnapshot() {
	c := newChanges()
	for t := range d.base.Topics() {
		if _, ok := d.next.TopicByID(t.ID); !ok {
			c.deleted[t.ID] = t
		}
	}
	for t := range d.next.Topics() {
		old, existed := d.base.TopicByID(t.ID)
		for i, p := range t.Partitions() {
			if existed {
				if q, ok := old.Partition(i); ok && q.Equal(p) {
					continue
				}
			}
			c.touch(t.ID, i)
		}
		if !existed && t.NumPartitions() == 0 {
			c.touchTopic(t.ID)
		}
	}
	diff(d.base.configs, d.next.configs, func(r Resource) { c.configs[r] = struct{}{} }, maps.Equal[map[string]string])
	diff(d.base.brokers, d.next.brokers, func(id int32) { c.brokers[id] = struct{}{} }, (*Broker).Equal)
	for key := range d.base.mirrors.Diff(d.next.mirrors) {
		c.touchMirrors(key)
	}
	touchProtection := func(key string) { c.protections = append(c.protections, key) }
	diff(d.base.protections, d.next.protections, touchProtection, func(a, b string) bool { return a == b })
	c.features = !d.base.features.Equal(d.next.features)
	c.quotas = true
	d.changed = c
	diff(d.base.holds, d.next.holds, d.touchHold, func(a, b string) bool { return a == b })
}

// diff calls changed for each key whose value differs between two maps or is missing in one.
func diff[K, V any](a, b sorted.Map[K, V], changed func(K), equal func(V, V) bool) {
	for k, v := range sorted.All(a) {
		if w, ok := b.Get(k); !ok || !equal(v, w) {
			changed(k)
		}
	}
	for k := range sorted.All(b) {
		if _, ok := a.Get(k); !ok {
			changed(k)
		}
	}
}

// Base returns the image the delta started from.
func (d *Delta) Base() *Image { return d.base }

// Image returns the state after the records replayed so far, with the base's provenance. It stays as it is when more are replayed.
func (d *Delta) Image() *Image { return d.Apply(d.base.Provenance) }

// Apply returns the next image, which reaches up to the given place of the log.
func (d *Delta) Apply(p Provenance) *Image {
	n := d.freeze()
	n.Provenance, n.latestMs = p, max(n.latestMs, p.TimestampMs)
	return n
}

// ChangedTopics returns the ids of topics that were created or that have a changed partition, ordered by id.
func (d *Delta) ChangedTopics() []uuid.UUID {
	return slices.SortedFunc(maps.Keys(d.changed.topics), uuid.UUID.Compare)
}

// ChangedPartitions returns the partitions of a topic that were created or changed, ascending.
func (d *Delta) ChangedPartitions(id uuid.UUID) []int32 {
	var list []int32
	words := d.changed.topics[id]
	for _, first := range slices.Sorted(maps.Keys(words)) {
		for rest := words[first]; rest != 0; rest &= rest - 1 {
			list = append(list, first+int32(bits.TrailingZeros64(rest)))
		}
	}
	return list
}

// DeletedTopics returns the topics of the base image that are gone, ordered by id.
func (d *Delta) DeletedTopics() []*Topic {
	return slices.SortedFunc(maps.Values(d.changed.deleted), func(a, b *Topic) int { return a.ID.Compare(b.ID) })
}

// RemovedTopics returns the topics whose RemoveTopicRecord this delta has replayed. Unlike DeletedTopics, it includes those
// that the delta has also created, and not those that a snapshot merely lacks.
func (d *Delta) RemovedTopics() []*Topic { return d.changed.removed }

// ChangedConfigs returns the resources of which a value was set or removed, ordered by type and name.
func (d *Delta) ChangedConfigs() []Resource {
	return slices.SortedFunc(maps.Keys(d.changed.configs), compareResources)
}

// ChangedBrokers returns the ids of brokers that were registered, changed or unregistered, ascending.
func (d *Delta) ChangedBrokers() []int32 { return slices.Sorted(maps.Keys(d.changed.brokers)) }

// FeaturesChanged reports whether a finalized level changed.
func (d *Delta) FeaturesChanged() bool { return d.changed.features }

func (c *changes) touchTopic(id uuid.UUID) bitmap {
	m, ok := c.topics[id]
	if !ok {
		m = bitmap{}
		c.topics[id] = m
	}
	return m
}

func (c *changes) touch(id uuid.UUID, partition int32) {
	first, bit := locate(PartitionID{id, partition})
	c.touchTopic(id)[first.Partition] |= bit
}

// setPartition puts a partition's new state into the working copy.
func (d *Delta) setPartition(t *Topic, i int32, p *Partition) {
	before := d.putPartition(t, i, p)
	if before == nil {
		d.next.partitions++
	}
	d.reindex(PartitionID{t.ID, i}, before, p)
	d.changed.touch(t.ID, i)
}

// begin, end and abort handle metadata transactions (KIP-868).
func (d *Delta) begin() {
	before := d.freeze()
	before.Provenance = d.base.Provenance
	d.next.beforeTxn = before
	d.atBegin = d.changed.clone()
}

func (d *Delta) end() {
	d.next.beforeTxn = nil
	d.atBegin = nil
}

func (d *Delta) abort() {
	restored := *d.next.beforeTxn
	d.next = &restored
	if d.atBegin != nil {
		d.changed = *d.atBegin
	} else {
		// The transaction began before this delta: what the delta's own records changed is undone, and readers never saw it.
		d.changed = newChanges()
	}
	d.atBegin = nil
}

// maxShared bounds the states that a delta remembers for share and merge.
const maxShared = 4096

// share returns an equal state that this delta has stored before, or else p. Partitions that are created or changed together
// have few different states, and are then held in memory once.
func (d *Delta) share(p *Partition) *Partition {
	hash := uint64(p.PartitionEpoch)
	for _, ids := range [...][]int32{{p.Leader, p.LeaderEpoch}, p.Replicas, p.ISR} {
		for _, id := range ids {
			hash = (hash ^ uint64(id)) * 0x9e3779b97f4a7c15
		}
	}
	if q := d.shared[hash]; p.Equal(q) {
		return q
	}
	if d.shared == nil || len(d.shared) >= maxShared {
		d.shared = map[uint64]*Partition{}
	}
	d.shared[hash] = p
	return p
}

// mergeResult is the last change that was applied to a state.
type mergeResult struct {
	change records.PartitionChangeRecord
	after  *Partition
}

// merge is Partition.Merge and share. A failover applies the same change to all partitions that share a state.
func (d *Delta) merge(before *Partition, r *records.PartitionChangeRecord) (*Partition, error) {
	if last := d.merged[before]; last != nil && sameChange(&last.change, r) {
		return last.after, nil
	}
	after, err := before.Merge(r)
	if err != nil {
		return nil, err
	}
	if d.merged == nil || len(d.merged) >= maxShared {
		d.merged = map[*Partition]*mergeResult{}
	}
	after = d.share(after)
	d.merged[before] = &mergeResult{*r, after}
	return after, nil
}
