package broker

import (
	"context"
	"time"

	"weir/internal/base/clock"
	"weir/internal/broker/floors"
)

// floorsPart stores the retention floors of protected topics, and ends those of removed settings.
func (b *Broker) floorsPart() part {
	var recorder *floors.Recorder
	return part{
		skip: !b.o.Node.Broker,
		start: do(func() {
			recorder = floors.New(adjust(b, floors.Options{
				NodeID: b.o.Node.NodeID, Static: b.o.Static, Controller: b.quorum, Clock: b.clock, Logger: b.logger,
				DeletionTime: b.deletionTime, ListShortTopics: b.replicas.ListShortTopics, ExpiryInterval: time.Second,
			}))
			b.quorum.Subscribe(recorder)
		}),
		run: func(ctx context.Context) error {
			return b.runOnceCaughtUp(ctx, func(ctx context.Context) {
				var expiry clock.WaitGroup
				expiry.Go(b.clock, func() { recorder.RunExpiry(ctx) })
				recorder.Run(ctx)
				expiry.Wait(b.clock)
			})
		},
	}
}
