package observe

import (
	"context"
	"slices"
	"sync/atomic"

	"weir/internal/node/broker/peers"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metrics"
	"weir/internal/node/replication/partition"
)

// offsetMetrics reads this broker's share of the cluster's offsets. So that each series has one source, a partition is reported by
// its leader, a group by its coordinator, and the rest by the unfenced broker with the lowest id.
type offsetMetrics struct {
	node    *Node
	limit   int
	times   *lagTimes
	chooser groupChooser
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
		s.addGroups(&m.chooser, node.Groups.CommittedStates(), node.Clock.Now().UnixMilli())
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
	nowMs := node.Clock.Now().UnixMilli()
	if queries := s.readBacklogs(ctx, m.times, node.Replicas.Effective(), nowMs); len(queries) > 0 {
		s.setBacklogs(queries, &m.times.memory, node.Groups.CommittedStates(), nowMs)
	}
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

	liveCommits int // how many of the first commits are those of live groups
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

func (s *offsetScrape) addGroups(chooser *groupChooser, states []*group.State, nowMs int64) {
	chosen, offsets := chooser.choose(s.img, states, s.limit, nowMs)
	for _, g := range chosen {
		s.addGroup(g)
		if g.liveness != idle {
			s.liveCommits = len(s.Commits)
		}
	}
	s.Omitted.Commits = offsets - int64(len(s.Commits))
}

func (s *offsetScrape) addGroup(g candidate) {
	s.Groups = append(s.Groups, metrics.GroupSize{Group: g.id, Members: int64(g.members)})
	for tp, o := range g.state.Offsets(g.id) {
		t, ok := findTopic(s.img, tp, o)
		if !ok {
			continue
		}
		if len(s.Commits) == s.limit {
			last := &s.Commits[s.limit-1]
			last.Partial = last.Topic == tp.Topic
			return
		}
		c := metrics.Commit{Group: g.id, Topic: t.Name, Partition: tp.Partition, Offset: o.Offset}
		s.Commits = append(s.Commits, c)
		s.ends[image.PartitionID{Topic: t.ID, Partition: tp.Partition}] = metrics.Unknown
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
