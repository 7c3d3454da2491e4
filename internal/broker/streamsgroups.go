package broker

import (
	"weir/internal/coordinator/group/streams"
	"weir/internal/metadata/image"
)

// streamsSettings returns the settings of one streams group: its own, or else the broker's.
func (b *Broker) streamsSettings(img *image.Image, group string) streams.Settings {
	s := b.eff().StreamsGroup(img.Configs(image.ResourceGroup, group))
	return streams.Settings{
		MaxSize: b.o.Static.StreamsGroups().MaxSize, Session: s.Session, Heartbeat: s.Heartbeat,
		AssignmentInterval: s.AssignmentInterval, InitialDelay: s.InitialDelay, Standbys: s.Standbys,
	}
}
