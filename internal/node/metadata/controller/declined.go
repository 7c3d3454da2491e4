package controller

import (
	"weir/internal/common/base/backoff"
	"weir/internal/node/metadata/image"
)

// A preferred replica may give the leadership away whenever it gets it, for example while it lacks its oldest segments.
// Nothing tells the controller when that ends, so the periodic check tries again after pauses that grow.

const maxDeclinePauseMs = 24 * 3600_000

// decline remembers that a preferred replica has given the leadership away.
type decline struct {
	pause   backoff.Delay[int64]
	retryMs int64 // the periodic check does not elect the replica before this time
}

// noteDecline is for a replica that its broker has reported as offline. Only a repetition causes a pause.
func (c *Core) noteDecline(broker int32, id image.PartitionID, p *image.Partition, nowMs int64) {
	ses, interval := c.soft.brokers[broker], c.o.RebalanceIntervalMs
	if ses == nil || p.Leader != broker || !p.HasPreferredLeader() {
		return
	}
	d := ses.declines[id]
	if hasLedMeanwhile := nowMs > d.retryMs+2*interval; hasLedMeanwhile {
		d.pause.Reset()
	}
	d.retryMs = nowMs + d.pause.Last()
	d.pause.Next(interval, maxDeclinePauseMs)
	if ses.declines == nil {
		ses.declines = map[image.PartitionID]decline{}
	}
	ses.declines[id] = d
}
