package image

import (
	"maps"
	"slices"

	"weir/internal/common/base/sorted"
)

// Equal reports whether two partitions are in the same state.
func (p *Partition) Equal(q *Partition) bool {
	if p == q {
		return true
	}
	if p == nil || q == nil {
		return false
	}
	return p.Leader == q.Leader && p.LeaderEpoch == q.LeaderEpoch && p.PartitionEpoch == q.PartitionEpoch && p.Recovering == q.Recovering &&
		slices.Equal(p.Replicas, q.Replicas) && slices.Equal(p.Directories, q.Directories) && slices.Equal(p.ISR, q.ISR) &&
		slices.Equal(p.ELR, q.ELR) && slices.Equal(p.LastKnownELR, q.LastKnownELR) && slices.Equal(p.Adding, q.Adding) && slices.Equal(p.Removing, q.Removing)
}

// Equal reports whether two registrations say the same.
func (b *Broker) Equal(c *Broker) bool {
	return b == c || b.ID == c.ID && b.Epoch == c.Epoch && b.Incarnation == c.Incarnation && b.MigratingZk == c.MigratingZk &&
		b.Fenced == c.Fenced && b.InControlledShutdown == c.InControlledShutdown && equalPtr(b.Rack, c.Rack) &&
		slices.Equal(b.Endpoints, c.Endpoints) && slices.Equal(b.Features, c.Features) && slices.Equal(b.Dirs, c.Dirs) &&
		slices.Equal(b.CordonedDirs, c.CordonedDirs) && (b.CordonedDirs == nil) == (c.CordonedDirs == nil)
}

// Equal reports whether two registrations say the same.
func (c *Controller) Equal(o *Controller) bool {
	return c == o || c.ID == o.ID && c.Incarnation == o.Incarnation && c.ZkMigrationReady == o.ZkMigrationReady &&
		slices.Equal(c.Endpoints, o.Endpoints) && slices.Equal(c.Features, o.Features)
}

// Equal reports whether the same levels are finalized.
func (f Features) Equal(g Features) bool {
	return f.Metadata == g.Metadata && maps.Equal(f.levels, g.levels)
}

// Equal reports whether two images hold the same state, wherever in the log they stand. It costs O(n): for tests and assertions.
func (i *Image) Equal(j *Image) bool {
	same := i.features.Equal(j.features) && i.nextProducerID == j.nextProducerID && i.partitions == j.partitions &&
		i.brokers.Len() == j.brokers.Len() && i.controllers.Len() == j.controllers.Len() && i.topics.Len() == j.topics.Len() &&
		i.topicsByID.Len() == j.topicsByID.Len() && i.configs.Len() == j.configs.Len() && i.placed.Len() == j.placed.Len()
	if !same || !sorted.Equal(i.protections, j.protections) || !sorted.Equal(i.holds, j.holds) {
		return false
	}
	if !sorted.Equal(i.drains, j.drains) || !sorted.Equal(i.rejoining, j.rejoining) {
		return false
	}
	if !sorted.Equal(i.growing, j.growing) {
		return false
	}
	for range i.mirrors.Diff(j.mirrors) {
		return false
	}
	differs := func() { same = false }
	diff(i.brokers, j.brokers, func(int32) { differs() }, (*Broker).Equal)
	diff(i.controllers, j.controllers, func(int32) { differs() }, (*Controller).Equal)
	diff(i.configs, j.configs, func(Resource) { differs() }, maps.Equal[map[string]string])
	diff(i.losses, j.losses, func(PartitionID) { differs() }, slices.Equal[Losses])
	diff(i.topics, j.topics, func(string) { differs() }, func(t, u *Topic) bool {
		tByID, _ := i.TopicByID(t.ID)
		uByID, _ := j.TopicByID(u.ID)
		ok := tByID == t && uByID == u && t.ID == u.ID && t.Name == u.Name && t.NumPartitions() == u.NumPartitions()
		return ok && slices.EqualFunc(t.chunks, u.chunks, func(a, b *chunk) bool {
			return a.number == b.number && slices.EqualFunc(a.partitions, b.partitions, (*Partition).Equal)
		})
	})
	return same && i.equalIndex(j) && equalStored(i.quotas, j.quotas) && equalStored(i.aclRecords, j.aclRecords) &&
		equalStored(i.scram, j.scram) && equalStored(i.tokens, j.tokens) && equalStored(i.unknown, j.unknown)
}

func (i *Image) equalIndex(j *Image) bool {
	for set, s := range sorted.All(i.placed) {
		t, ok := j.placed.Get(set)
		if !ok || s.size != t.size {
			return false
		}
		same := true
		diff(s.words, t.words, func(PartitionID) { same = false }, func(a, b *word) bool { return a.bits == b.bits })
		if !same {
			return false
		}
	}
	return true
}

func equalPtr[T comparable](a, b *T) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}
