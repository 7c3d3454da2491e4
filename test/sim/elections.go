package sim

import (
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

// logOf returns the node's log of a partition, or nil if it has none open.
func (n *node) logOf(t *truth) *storage.Log {
	if !n.up {
		return nil
	}
	r, err := n.replicas.Replica(t.id.Topic, t.id.Partition)
	if err != nil {
		return nil
	}
	return r.Log()
}

// holding is what one log holds of a partition.
type holding struct {
	base      int64 // of its first batch; its end if it is empty
	committed int64 // end of the last committed batch in it; 0 if it has none
	lastEpoch int32 // of its last batch; -1 if it is empty
}

func (c *checker) holding(n *node, t *truth, log *storage.Log) holding {
	h := holding{base: log.LogEnd(), lastEpoch: -1}
	c.each(n, log, log.LogStart(), log.LogEnd(), func(b batch.Batch) bool {
		e := entryOf(b)
		h.base, h.lastEpoch = min(h.base, e.base), e.epoch
		if t.at(e.base) == any(e) {
			h.committed = e.last + 1
		}
		return true
	})
	return h
}

// electedUncleanly checks that a leader from outside the ISR and ELR destroys no committed record that a live replica
// holds. From then on its log decides what is committed.
func (c *checker) electedUncleanly(n *node, t *truth, log *storage.Log, epoch int32) {
	winner := c.holding(n, t, log)
	for _, id := range t.rivals {
		o := c.w.node(id)
		c.checkAbsentRival(t, o, max(winner.committed, log.LogStart()))
		if o == n || o.logOf(t) == nil {
			continue
		}
		rival := c.holding(o, t, o.logOf(t))
		if rival.committed > max(winner.committed, log.LogStart()) {
			c.w.fail("%s: node %d leads in epoch %d with committed records below %d (last epoch %d); node %d holds them below %d (%d)",
				t.name, n.id, epoch, winner.committed, winner.lastEpoch, id, rival.committed, rival.lastEpoch)
		}
	}
	for i := range t.views {
		t.views[i].compared = 0
	}
	if winner.committed == t.end() && !t.wild && t.cut < 0 && epoch == t.unclean && t.uncleanRun == 1 {
		t.unclean, t.uncleanRun = -1, 0 // nothing was ever lost, so every check applies again
		c.w.count.Lossless++
		return
	}
	kept := winner.committed
	if kept == 0 {
		kept = min(log.LogStart(), t.end())
	}
	rivalled := t.wild && len(t.newest.Replicas) > 1    // a replaced leader may still commit records
	revived := len(t.losses) > 0 && log.LogEnd() > kept // what an earlier loss took may be back
	if kept < t.end() || rivalled || revived {
		c.noteLoss(t, loss{at: t.uncleanAt, epoch: epoch, kept: kept, end: log.LogEnd()})
	}
	t.cut = epoch
	t.committed = slices.DeleteFunc(t.committed, func(e entry) bool { return e.last >= winner.committed })
	if len(t.committed) == 0 {
		t.floor = winner.base
	}
	clear(t.sequences)
	for _, e := range t.committed {
		if e.pid >= 0 {
			t.sequences[e.pid] = t.sequences[e.pid].after(e)
		}
	}
}

// rivals lists the replicas that an unclean election has to consider now. A topic that allows such elections waits only
// briefly, so there a replica counts if it is unfenced, not offline, and no fault has kept the controller from querying it.
// The last members of the ISR are being fenced, which a later batch may record.
func (c *checker) rivals(t *truth, lastISR []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(t.newest.Replicas), func(id int32) bool {
		n := c.w.node(id)
		b, ok := c.meta.image.Broker(id)
		return t.wild && (!ok || !b.Active() || !b.HasOnlineDir(t.newest.Directory(id)) ||
			!n.serving() || n.member.Epoch() != b.Epoch || n.unprobed || slices.Contains(lastISR, id))
	})
}
