package api

import (
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// redirectIfLeaving sends a consumer to the leaders if this broker is stopping or fenced, or may have been fenced
// since the fetch arrived. One that names no leader epoch would otherwise go on reading here. KafkaJS hangs when a
// fetch succeeds at a broker that has meanwhile left its metadata.
func (f *consumerFetch) redirectIfLeaving(atArrival *image.Image) {
	img := f.handler.Images.Image()
	self, registered := img.Broker(f.handler.NodeID)
	selfAtArrival, _ := atArrival.Broker(f.handler.NodeID)
	// After a brief cut, one image can bring both the fencing and its end. Each replaces the broker's entry.
	if !registered || self.Active() && self == selfAtArrival {
		return
	}
	for _, p := range f.order {
		if p.replica == nil || p.leaderEpoch != partition.None || p.row.ErrorCode != 0 {
			continue
		}
		if err := checkLedSince(atArrival, p); err != nil {
			f.dropRecords(p.row)
			f.fail(p, err)
		}
	}
}

// checkLedSince returns an error unless this broker leads a partition, and has done so since an image.
func checkLedSince(earlier *image.Image, p *fetchPart) error {
	if err := p.replica.CheckEpoch(partition.None); err != nil {
		return err
	}
	status := p.replica.Status()
	before := partitionOf(earlier, p)
	if before == nil || before.LeaderEpoch == status.LeaderEpoch {
		return nil
	}
	return &partition.NotLeaderError{
		Topic: p.topic, Partition: p.key.partition, Leader: status.Leader, LeaderEpoch: status.LeaderEpoch,
	}
}
