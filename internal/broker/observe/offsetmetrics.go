package observe

import (
	"context"
	"slices"
	"sync/atomic"

	"weir/internal/broker/peers"
	"weir/internal/coordinator/group"
	"weir/internal/metadata/image"
	"weir/internal/metadata/lifecycle"
	"weir/internal/metrics"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/partition"
)

// offsetMetrics reads this broker's share of the cluster's offsets. So that each series has one source, a partition is reported by
// its leader, a group by its coordinator, and the rest by the unfenced broker with the lowest id.
type offsetMetrics struct {
	node    *Node
	limit   int
	cutting atomic.Bool
}

func (m *offsetMetrics) read(ctx context.Context) metrics.Offsets {
	node := m.node
	if p := node.Lifecycle.Phase(); p != lifecycle.Running && p != lifecycle.Stopping {
		return metrics.Offsets{FollowerLag: metrics.Unknown, DrainedLag: metrics.Unknown} // its metadata may be old
	}
	img := node.Quorum.Images().Image()
	s := offsetScrape{img: img, self: node.ID, limit: m.limit, ends: endOffsets{}}
	if m.limit > 0 {
		s.addGroups(node.Groups.CommittedStates())
		s.addTopics(node.leaderOffsets)
	}
	// A replica in the ISR has reached the high watermark, so only the others need their leader's.
	behind := map[image.PartitionID]int64{}
	for id, p := range img.PartitionsOn(s.self) {
		if p.Leader == image.NoLeader || slices.Contains(p.ISR, s.self) {
			continue
		}
		if r, err := node.Replicas.Replica(id.Topic, id.Partition); err == nil { // offline replicas have their own metric
			behind[id], s.ends[id] = r.Log().LogEnd(), metrics.Unknown
		}
	}
	node.fillEndOffsets(ctx, img, s.ends) // after the commits were read, so that none is ahead of its end
	s.setLags(behind)
	s.ID, s.DrainedLag = node.ID, node.measureDrainedLag(img, s.ends)
	if cut := s.Omitted != (metrics.Omitted{}); m.cutting.Swap(cut) != cut && cut {
		node.Logger.Warn("some offsets are left out of the metrics: raise weir.metrics.offsets.limit to see them", "limit", m.limit,
			"topics", s.Omitted.Topics, "partitions", s.Omitted.Partitions, "committed_offsets", s.Omitted.Commits)
	}
	return s.Offsets
}

// leaderOffsets returns the log start and high watermark of a partition that this broker leads.
func (node *Node) leaderOffsets(id image.PartitionID, epoch int32) (oldest, end int64) {
	r, err := node.Served.Replica(id.Topic, id.Partition)
	if err == nil {
		end, err = r.Latest(epoch, partition.ReadUncommitted)
	}
	if err != nil {
		return metrics.Unknown, metrics.Unknown
	}
	return r.Log().LogStart(), end
}

// offsetScrape builds the result of one scrape.
type offsetScrape struct {
	metrics.Offsets
	img   *image.Image
	self  int32
	limit int
	ends  endOffsets // those that are needed
}

func (s *offsetScrape) addTopics(offsets func(id image.PartitionID, epoch int32) (oldest, end int64)) {
	self, registered := s.img.Broker(s.self)
	first := registered && !self.Fenced
	for other := range s.img.Brokers() {
		first = first && (other.Fenced || other.ID >= s.self)
	}
	if registered && !self.Fenced && len(self.Endpoints) > 0 {
		s.Brokers = []metrics.Broker{{ID: s.self, Address: peers.AddressOf(self.Endpoints[0])}}
	}
	for t := range s.img.Topics() {
		if first && len(s.Topics) < s.limit {
			s.Topics = append(s.Topics, metrics.TopicSize{Topic: t.Name, Partitions: int64(t.NumPartitions())})
		} else if first {
			s.Omitted.Topics++
		}
		for i, p := range t.Partitions() {
			if p.Leader != s.self && (p.Leader != image.NoLeader || !first) {
				continue
			}
			if len(s.Partitions) == s.limit {
				s.Omitted.Partitions++
				continue
			}
			oldest, end := offsets(image.PartitionID{Topic: t.ID, Partition: i}, p.LeaderEpoch)
			s.Partitions = append(s.Partitions, metrics.Partition{
				Topic: t.Name, Partition: i, Leader: p.Leader, Replicas: int32(len(p.Replicas)), InSync: int32(len(p.ISR)),
				Preferred: p.HasPreferredLeader(), Oldest: oldest, End: end,
			})
		}
	}
}

func (s *offsetScrape) addGroups(states []*group.State) {
	for _, state := range states {
		for id, g := range state.Groups() {
			s.addGroup(id, len(g.Members), state)
		}
		for id, g := range state.StreamsGroups() {
			s.addGroup(id, g.Size(), state)
		}
		for id, g := range state.Consumers() {
			s.addGroup(id, g.Size(), state)
		}
	}
}

func (s *offsetScrape) addGroup(id string, members int, state *group.State) {
	before := len(s.Commits)
	for tp, o := range state.Offsets(id) {
		t, ok := s.img.Topic(tp.Topic)
		if !ok || o.Offset < 0 || o.TopicID != (uuid.UUID{}) && o.TopicID != t.ID {
			continue // no position in a topic that exists
		}
		if _, ok := t.Partition(tp.Partition); !ok {
			continue
		}
		if len(s.Commits) == s.limit {
			s.Omitted.Commits++
			last := &s.Commits[s.limit-1]
			last.Partial = last.Partial || last.Group == id && last.Topic == tp.Topic
			continue
		}
		s.Commits = append(s.Commits, metrics.Commit{Group: id, Topic: t.Name, Partition: tp.Partition, Offset: o.Offset})
		s.ends[image.PartitionID{Topic: t.ID, Partition: tp.Partition}] = metrics.Unknown
	}
	if len(s.Commits) > before {
		s.Groups = append(s.Groups, metrics.GroupSize{Group: id, Members: int64(members)})
	}
}

// setLags uses the end offsets once they are filled in. behind has the log ends of this broker's replicas that are out of sync.
func (s *offsetScrape) setLags(behind map[image.PartitionID]int64) {
	for i := range s.Commits {
		c := &s.Commits[i]
		t, _ := s.img.Topic(c.Topic)
		c.End = s.ends[image.PartitionID{Topic: t.ID, Partition: c.Partition}]
	}
	for id, own := range behind {
		if s.ends[id] == metrics.Unknown {
			s.FollowerLag = metrics.Unknown
			return
		}
		s.FollowerLag = max(s.FollowerLag, s.ends[id]-own)
	}
}
