package sim

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/mirror"
)

const mirroredGroup = "readers"

// groupOffset is the position of the mirrored group in one partition of one cluster.
type groupOffset struct {
	sent   int64 // the highest of the cluster's own consumer
	stored int64 // the last committed record in the coordinator's log
	lowest int64 // of those since the last promotion began; a commit that timed out may arrive after a later one
	copied bool  // the link has stored it since the partition last became a mirror
	own    bool  // the cluster's own consumer has written one since the partition last became a mirror

	expired bool // at least once

	loweredFrom, loweredTo int64 // by the last loss
}

// served returns the lowest offset that the coordinator may return. It lowers a repeated commit when that is read.
func (g *groupOffset) served() int64 {
	if g.stored == g.loweredFrom {
		return g.loweredTo
	}
	return g.stored
}

func (s *side) group(partition string) *groupOffset {
	g := s.offsets[partition]
	if g == nil {
		g = &groupOffset{sent: -1, lowest: -1, stored: -1}
		s.offsets[partition] = g
	}
	return g
}

// commitOffsets is a consumer without membership. It commits rising offsets with a leader epoch, which mirrored ones lack.
func (s *side) commitOffsets() {
	w := s.w
	c, far := &client{w: w, lanes: s.newLanes()}, &client{w: s.other.w, lanes: s.other.newLanes()}
	for ; s.writing; w.pause(60, 200) {
		targets := s.writable()
		if len(targets) == 0 {
			continue
		}
		l := oneOf(w.random(), targets...)
		g := s.group(l.t.name)
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = l.t.id.Partition, max(g.sent, l.end()-int64(w.random().IntN(4)), 0), 0, &s.name
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.Generation = 9, mirroredGroup, -1
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: l.t.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
		g.sent = p.Offset
		s.noteResults(l, p.Offset)
		_, _ = c.ask(w.offsets, "group", req) // the checks read the outcome from the log
		if w.oneIn(3) {
			s.commitMovingGroup(c, far, l, p.Offset)
		}
	}
}

// learnOffsets checks a committed batch of the group coordinator.
func (s *side) learnOffsets(b batch.Batch) error {
	for r, err := range b.Records(nil) {
		var parsed group.Record
		if err == nil {
			parsed, err = group.ParseRecord(b.ProducerID(), r.Key, r.Value)
		}
		if err == nil && parsed.Offset != nil {
			err = s.learnOffset(r.Offset, parsed.Offset)
		}
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
	}
	return nil
}

func (s *side) learnOffset(at int64, r *group.OffsetRecord) error {
	name := fmt.Sprintf("%s-%d", r.Key.Topic, r.Key.Partition)
	if r.Key.Group == movingGroup {
		return s.learnMovingOffset(at, name, r.Value)
	}
	g, l, v := s.group(name), s.ledger(name), r.Value
	s.stored = append(s.stored, storedOffset{at, g, *g})
	if v == nil {
		g.stored, g.lowest = -1, -1
		return s.checkExpiry(l, g)
	}
	// The coordinator starts an added partition at offset 0, but never in place of a commit.
	isStart := r.Key.Partition > 0 && v.Offset == 0 && v.LeaderEpoch < 0 && v.Metadata == ""
	if isStart && g.stored < 0 && (l == nil || !l.mirror.active()) {
		g.stored, g.sent = 0, max(g.sent, 0)
		return nil
	}
	// After a possible loss the coordinator stores each offset again, lowered to where the log ended.
	reconciled := l != nil && len(l.electedAt) > 0 && v.LeaderEpoch < 0 &&
		(v.Offset == g.stored || v.Offset < g.stored && l.resumesAfterLoss(v.Offset))
	if reconciled && v.Offset < g.stored {
		s.w.count.Events.add("offsets lowered after a loss")
		g.loweredFrom, g.loweredTo = g.stored, v.Offset
	}
	g.stored = v.Offset
	g.lowest = min(g.lowest, g.served())
	if reconciled {
		s.w.count.Reconciled++
		return nil
	}
	if g.copied = v.LeaderEpoch < 0 || v.Metadata != s.name; !g.copied {
		if g.own = l != nil && !l.mirror.active(); g.own && l.mirror != nil {
			s.w.count.LaterCommits++
		}
		return nil
	}
	s.w.count.SyncedOffsets++
	switch theirs := s.other.group(name); {
	case l == nil || l.mirror == nil || v.LeaderEpoch >= 0:
		return fmt.Errorf("%+v is stored for %s, which is no mirror, or with a leader epoch of the source", *v, name)
	case g.own:
		return fmt.Errorf("the mirrored offset %d of %s replaces one that was committed after the mirror ended", v.Offset, name)
	case v.Offset > l.highestEnd():
		return fmt.Errorf("the mirrored offset %d of %s lies beyond its committed records, which end at %d", v.Offset, name, l.end())
	case v.Offset > max(theirs.sent, g.sent):
		return fmt.Errorf("the mirrored offset %d of %s lies beyond the consumer, which has reached %d", v.Offset, name, theirs.sent)
	}
	return s.checkResults(l, v.Offset)
}

// resumesAfterLoss reports whether an offset is where a loss has cut the log, or skips only deleted records after that.
func (l *ledger) resumesAfterLoss(offset int64) bool {
	return slices.ContainsFunc(l.electedAt, func(end int64) bool {
		return end <= offset && offset <= max(end, l.leaderStart)
	})
}

// results is where a cluster's partitions ended when its consumer committed an offset in input.
type results struct {
	input  *ledger
	offset int64
	ends   map[*ledger]int64
}

func (s *side) noteResults(input *ledger, offset int64) {
	r := results{input, offset, map[*ledger]int64{}}
	for _, l := range s.writable() {
		r.ends[l] = l.end()
	}
	s.results = append(s.results, r)
}

// checkResults requires the mirrors to have all that the source had when its consumer reached a copied offset.
func (s *side) checkResults(input *ledger, offset int64) error {
	copying := func(m *mirrored) bool {
		return m.followsOnlySource() && m.state.State == mirror.Mirroring && len(m.stops) == 0
	}
	i := slices.IndexFunc(s.other.results, func(r results) bool { return r.input == input.mirror.source && r.offset >= offset })
	if i < 0 || !copying(input.mirror) || offset <= input.mirror.deletedBelow() {
		return nil
	}
	for _, l := range s.w.ledgers {
		// After an election, a former leader may report an older end. The link may not know of an added partition yet.
		if !copying(l.mirror) || l.mirror.source.t.newest.LeaderEpoch > 0 || l.t.id.Partition > 0 {
			continue
		}
		s.w.count.CoveredOffsets++
		if want := s.other.results[i].ends[l.mirror.source]; l.highestEnd() < want {
			return fmt.Errorf("the mirrored offset %d of %s is ahead of its results: %s ends at %d, not %d", offset, input.t.name, l.t.name, l.end(), want)
		}
	}
	return nil
}
