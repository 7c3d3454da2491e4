package broker

import (
	"context"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/measure/traffic/meter"
	"weir/internal/node/metadata/image"
)

// trafficPart counts the clients' requests, and remembers who uses each topic.
func (b *Broker) trafficPart() part {
	return part{
		skip: !b.o.Node.Broker, start: do(b.openTraffic), stop: stops{closing: b.closeTraffic},
		run: func(ctx context.Context) error { return b.runOnceCaughtUp(ctx, b.traffic.Run) },
	}
}

func (b *Broker) openTraffic() {
	o := meter.Options{
		FS: b.o.FS, Dir: b.dirs.MetadataDir().Path, CleanEpoch: traffic.NoEpoch,
		Cluster: watchedCluster(b.image), Clock: b.clock, Logger: b.logger,
	}
	if b.verdict.Clean {
		o.CleanEpoch = b.verdict.VerifiedEpoch
	}
	b.traffic = meter.New(o)
}

func (b *Broker) closeTraffic(_ context.Context, e ending) error {
	if e == shutDown {
		b.traffic.WriteHint(b.lastEpoch)
	}
	return nil
}

// watchedCluster implements meter.Cluster.
type watchedCluster func() *image.Image

func (latest watchedCluster) ListBrokers() (ids []int32) {
	for b := range latest().Brokers() {
		ids = append(ids, b.ID)
	}
	return ids
}

func (latest watchedCluster) Topics(yield func(uuid.UUID, string) bool) {
	for t := range latest().Topics() {
		if !yield(t.ID, t.Name) {
			return
		}
	}
}

func (latest watchedCluster) HasTopic(id uuid.UUID) bool {
	_, found := latest().TopicByID(id)
	return found
}
