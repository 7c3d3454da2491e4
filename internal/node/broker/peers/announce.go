package peers

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/image"
)

const maxAnnouncedPartitions = 2000

// Announcer is what a broker needs to announce its log ends.
type Announcer struct {
	Self, Controller func(context.Context, kmsg.Request) (kmsg.Response, error)
	BrokerEpoch      func() int64
}

// AnnounceLogEnds tells the controller where this broker's leaderless replicas end, until ctx ends. It repeats that several times
// in a session, because a new controller knows nothing, and a replica that is silent for a session no longer counts as live.
func (d *Dialer) AnnounceLogEnds(ctx context.Context, via Announcer) {
	for {
		if clock.Sleep(ctx, d.o.Clock, d.sessionTimeout()/4); ctx.Err() != nil {
			return
		}
		for some := range slices.Chunk(listLeaderless(d.o.Image(), d.o.Node.NodeID), maxAnnouncedPartitions) {
			if err := d.announce(ctx, via, some); err != nil { // a controller that needs them warns
				d.o.Logger.Debug("the controller did not take this broker's log ends; retrying", "err", err)
				break
			}
		}
	}
}

func (d *Dialer) announce(ctx context.Context, via Announcer, partitions []logend.Partition) error {
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, d.sessionTimeout())
	defer cancel()
	a := logend.Announcement{Broker: d.o.Node.NodeID, BrokerEpoch: via.BrokerEpoch(), Partitions: partitions}
	q := logend.NewQuery(partitions)
	for req := q.Next(); req != nil; req = q.Next() {
		q.Handle(via.Self(ctx, req))
	}
	a.Reports = q.Reports()
	req := a.Request(d.cluster)
	if req == nil {
		return nil
	}
	res, err := via.Controller(ctx, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.(*kmsg.FetchResponse).ErrorCode)
}

func listLeaderless(img *image.Image, broker int32) (found []logend.Partition) {
	for id, p := range img.Leaderless() {
		if t, ok := img.TopicByID(id.Topic); ok && slices.Contains(p.Replicas, broker) {
			found = append(found, logend.Partition{Topic: t.Name, TopicID: t.ID, ID: id.Partition, LeaderEpoch: p.LeaderEpoch})
		}
	}
	return found
}
