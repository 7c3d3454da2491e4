package broker

import (
	"weir/internal/base/loggers"
	"weir/internal/metrics"
	"weir/internal/share"
	"weir/internal/share/delivery"
)

// openDelivery creates what serves share groups from the partitions that this broker leads.
func (b *Broker) openDelivery() {
	b.delivery = delivery.New(delivery.Options{
		Store: b.shareState.Client, Image: b.image, Config: b.eff,
		MaxSessions: b.o.Static.ShareGroups().MaxSessions, Clock: b.clock, Logger: b.log(loggers.Coordinator),
	})
}

func (b *Broker) deliveryMetrics() metrics.ShareDelivery {
	s := b.delivery.Stats()
	m := metrics.ShareDelivery{
		Sessions: int64(s.Sessions), SessionPartitions: s.SessionPartitions, Evictions: s.Disconnects,
		Accepted: s.Acknowledged[share.Accept], Released: s.Acknowledged[share.Release],
		Rejected: s.Acknowledged[share.Reject], Renewed: s.Acknowledged[share.Renew],
		FailedLoads: s.FailedLoads, FailedWrites: s.FailedWrites, Exhausted: s.Exhausted,
	}
	for _, p := range s.Partitions {
		m.Partitions = append(m.Partitions, metrics.SharePartition{
			Group: p.Group, Topic: p.Topic, Partition: p.Partition, InFlight: p.InFlight, Ranges: int64(p.Ranges), Expired: p.Expired,
		})
	}
	return m
}
