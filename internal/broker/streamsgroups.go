package broker

import (
	"context"

	"weir/internal/coordinator/group/streams"
	"weir/internal/metadata/image"
	"weir/internal/metrics"
)

// streamsSettings returns the settings of one streams group: its own, or else the broker's.
func (b *Broker) streamsSettings(img *image.Image, group string) streams.Settings {
	s := b.eff().StreamsGroup(img.Configs(image.ResourceGroup, group))
	return streams.Settings{
		MaxSize: b.o.Static.StreamsGroups().MaxSize, Session: s.Session, Heartbeat: s.Heartbeat,
		AssignmentInterval: s.AssignmentInterval, InitialDelay: s.InitialDelay, Standbys: s.Standbys,
	}
}

// streamsMetrics counts the streams groups that this broker coordinates.
func (b *Broker) streamsMetrics() metrics.StreamsGroups {
	s := b.groups.StreamsSummary(context.Background())
	return metrics.StreamsGroups{
		Empty: s.States[streams.Empty], NotReady: s.States[streams.NotReady], Assigning: s.States[streams.Assigning],
		Reconciling: s.States[streams.Reconciling], Stable: s.States[streams.Stable], Rebalances: s.Rebalances,
	}
}
