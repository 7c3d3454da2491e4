package broker

import (
	"weir/internal/coordinator/group/streams"
	"weir/internal/coordinator/groups"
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

func streamsMetrics(s *groups.Summary) metrics.StreamsGroups {
	return metrics.StreamsGroups{
		Empty: s.Streams[streams.Empty], NotReady: s.Streams[streams.NotReady], Assigning: s.Streams[streams.Assigning],
		Reconciling: s.Streams[streams.Reconciling], Stable: s.Streams[streams.Stable], Rebalances: s.StreamsRebalances,
	}
}
