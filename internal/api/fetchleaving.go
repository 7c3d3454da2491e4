package api

import "weir/internal/replication/partition"

// redirectIfLeaving sends a consumer to the leaders if this broker is stopping or fenced. One that names no leader
// epoch would otherwise go on reading here. KafkaJS hangs when a fetch succeeds at a broker that has meanwhile left
// its metadata.
func (d *fetching) redirectIfLeaving() {
	if d.follower >= 0 {
		return
	}
	self, registered := d.f.Images.Image().Broker(d.f.NodeID)
	if !registered || self.Active() {
		return
	}
	for _, p := range d.order {
		result := d.results[p]
		if p.replica == nil || p.leaderEpoch != partition.None || result.ErrorCode != 0 {
			continue
		}
		if err := p.replica.CheckEpoch(partition.None); err != nil {
			d.undo(result)
			d.fail(p, err)
		}
	}
}
