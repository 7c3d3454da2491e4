package sim

import (
	"slices"
	"strings"

	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
)

// A power cut or an unclean election may take the tail of a log. Each promise to a client therefore carries the moment of
// its request, and holds until a partition on which it depends has a later loss.

// moment is an offset of the metadata log that all running nodes have applied. A request of that moment cannot reach a
// leader that an earlier election has replaced.
type moment int64

// loss is an unclean election that may have dropped committed records.
type loss struct {
	at    moment
	epoch int32
	kept  int64 // the committed records below this offset have survived
	end   int64 // of the new leader's log, which may have other records from kept on
}

// uncleanTopics says which topics besides wildTopic have unclean.leader.election.enable=true.
type uncleanTopics string

const (
	uncleanData uncleanTopics = "data"
	uncleanAll  uncleanTopics = "all"
)

func (s Settings) allowsUnclean(topic string) bool {
	return topic == wildTopic || s.Unclean == uncleanAll || s.Unclean == uncleanData && !strings.HasPrefix(topic, "__")
}

// drawLosses makes losses more frequent for the clients of coordinators, whose state spans several logs.
func (s *Settings) drawLosses(d *rng.Source) {
	s.Blackouts = oneOf(d, 0, 0, 1, 1, 2)
	s.Unclean = oneOf(d, "", "", "", "", uncleanData, uncleanAll)
	s.Ending = "" // the endings need an idle cluster
}

func (c *checker) now() moment {
	lowest, running := c.meta.next, false
	for _, n := range c.w.nodes {
		if n.up {
			lowest, running = min(lowest, n.q.Images().Image().Provenance.Offset), true
		}
	}
	if running { // a restarted node serves nothing until it has caught up
		c.applied = max(c.applied, moment(lowest))
	}
	return c.applied
}

// awaitsLeader reports whether the winner of an unclean election has yet to show what is left.
func (t *truth) awaitsLeader() bool { return t.cut < t.unclean }

func (t *truth) lostSince(m moment) bool {
	return t.awaitsLeader() || len(t.losses) > 0 && t.losses[len(t.losses)-1].at > m
}

func (t *truth) everLost() bool { return t.lostSince(0) }

// maySkipLost reports whether a batch may leave out the sequences from next on. They must not belong to its own
// transaction, or to a batch that its producer is still sending.
func (c *checker) maySkipLost(b batch.Batch, next int32) bool {
	e := entryOf(b)
	if b.IsTransactional() {
		x, _ := c.outcomes.parse(b)
		return x.firstSeq == e.seq
	}
	return !slices.ContainsFunc(c.w.producers, func(p *producer) bool {
		return p.pid == e.pid && slices.ContainsFunc(p.open, func(s *sending) bool { return next <= s.seq && s.seq < e.seq })
	})
}

// lower returns what the losses since m have left of an offset.
func (t *truth) lower(offset int64, m moment) int64 {
	if t.awaitsLeader() {
		return 0
	}
	for _, l := range t.losses {
		if l.at > m {
			offset = min(offset, l.kept)
		}
	}
	return offset
}

// lostSince reports whether any partition has had a loss.
func (c *checker) lostSince(m moment) bool {
	return slices.ContainsFunc(c.parts, func(t *truth) bool { return t.lostSince(m) })
}

// mayLose reports whether a fault so far permits the loss of committed records.
func (c *checker) mayLose(t *truth) bool {
	mayHaveLost := func(n *node) bool { return c.isHarmed(n, t) && t.reached[n.id-1] > 0 }
	return t.wild || slices.ContainsFunc(c.w.nodes, mayHaveLost)
}

// isHarmed reports whether a fault may have taken records of a partition from a node.
func (c *checker) isHarmed(n *node, t *truth) bool {
	return c.harmed[n.id] || c.lostPower[n.id] && !c.w.set.flushes(t.topic)
}

func (c *checker) notePowerCut(n *node) { c.lostPower[n.id] = true }

// lostIn reports whether any of some partitions has had a loss.
func (c *checker) lostIn(since moment, ids ...image.PartitionID) bool {
	return slices.ContainsFunc(ids, func(id image.PartitionID) bool { return c.byID[id].lostSince(since) })
}

// noteLoss rewinds what the checks know of a partition.
func (c *checker) noteLoss(t *truth, l loss) {
	w := c.w
	w.logger.Info("- loss", "partition", t.name, "epoch", l.epoch, "committed", t.end(), "kept", l.kept, "end", l.end)
	if !c.mayLose(t) {
		w.fail("%s has lost the committed records from %d to %d, which no fault permits", t.name, l.kept, t.end())
	}
	if l.kept < t.end() {
		w.count.Events.add("lost tails of " + t.topic)
	}
	t.losses = append(t.losses, l)
	if c.outcomes != nil && t.id == w.output {
		c.outcomes.rewind(l.kept)
	}
	if c.shares != nil && t.topic == safeTopic {
		c.shares.rewind(t.id.Partition, l)
	}
}

// awaitClients requires the clients of coordinators to complete new work after the last loss, while the producers still write.
func (w *World) awaitClients() {
	if w.set.Workers {
		w.await(w.workersResumed, "a transactional id or a partition of the input gets no transaction through")
	}
	if w.set.Shares {
		w.await(w.check.shares.resumed, "the share group gets no new records")
	}
}
