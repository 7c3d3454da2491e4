package broker

import (
	"weir/internal/base/loggers"
	"weir/internal/share/delivery"
)

// openDelivery creates what serves share groups from the partitions that this broker leads.
func (b *Broker) openDelivery() {
	b.delivery = delivery.New(delivery.Options{
		Store: b.shareState.Client, Image: b.image, Config: b.eff,
		MaxSessions: b.o.Static.ShareGroups().MaxSessions, Clock: b.clock, Logger: b.log(loggers.Coordinator),
	})
}
