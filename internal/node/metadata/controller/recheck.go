package controller

import (
	"iter"
	"maps"
	"slices"

	"weir/internal/node/metadata/image"
)

// Unclean recovery checks all leaderless partitions periodically and on an operator's request. News of one broker
// concerns only that broker's partitions. Otherwise a restart of all brokers would cost brokers times partitions.

// recoverSoon makes the next Tick, which is due at once, check all leaderless partitions.
func (c *Core) recoverSoon() { c.soft.nextUncleanMs = 0 }

// recheckSoon is recoverSoon for the partitions of one broker.
func (c *Core) recheckSoon(broker int32) {
	if c.o.UncleanIntervalMs > 0 {
		c.soft.recheckMs[broker] = 0
	}
}

// checkLeaderless runs unclean recovery for the partitions that are due.
func (c *Core) checkLeaderless(nowMs int64, d *image.Delta, res *Result) {
	brokers := c.takeRechecks(nowMs)
	all := due(&c.soft.nextUncleanMs, c.o.UncleanIntervalMs, nowMs)
	if !all && len(brokers) == 0 {
		return
	}
	img := d.Image()
	if !all {
		c.recoverLeaderless(nowMs, leaderlessOn(img, brokers), d, res)
		c.soft.nextUncleanMs = min(c.soft.nextUncleanMs, nowMs+recoveryCheckMs) // which also frees what has ended
		return
	}
	overdue, finished := c.recoverLeaderless(nowMs, img.Leaderless(), d, res)
	c.warnOfOverdue(nowMs, overdue, res)
	if finished {
		c.dropEndedRecoveries(img)
	}
}

// takeRechecks returns the brokers whose partitions are due, in no order, and forgets them.
func (c *Core) takeRechecks(nowMs int64) []int32 {
	var brokers []int32
	for broker, dueMs := range c.soft.recheckMs {
		if dueMs <= nowMs {
			brokers = append(brokers, broker)
			delete(c.soft.recheckMs, broker)
		}
	}
	return brokers
}

func (c *Core) dropEndedRecoveries(img *image.Image) {
	maps.DeleteFunc(c.soft.recoveries, func(id image.PartitionID, _ *recovery) bool {
		p := img.Partition(id)
		return p == nil || !isLeaderless(p)
	})
}

func isLeaderless(p *image.Partition) bool { return p.Leader == image.NoLeader }

// leaderlessOn yields, in order, the leaderless partitions that have a replica on one of the brokers.
func leaderlessOn(img *image.Image, brokers []int32) iter.Seq2[image.PartitionID, *image.Partition] {
	return func(yield func(image.PartitionID, *image.Partition) bool) {
		if !hasLeaderless(img) {
			return // an ordinary failover must not pay for a scan
		}
		var ids []image.PartitionID
		for _, broker := range brokers {
			ids = append(ids, matching(img.PartitionsOn(broker), isLeaderless)...)
		}
		slices.SortFunc(ids, image.PartitionID.Compare)
		for _, id := range slices.Compact(ids) {
			if !yield(id, img.Partition(id)) {
				return
			}
		}
	}
}

func hasLeaderless(img *image.Image) bool {
	for range img.Leaderless() {
		return true
	}
	return false
}
