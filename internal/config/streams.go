package config

import "time"

// StreamsGroups holds the broker's settings that apply to all streams groups.
type StreamsGroups struct {
	MaxSize int // group.streams.max.size
}

// StreamsGroups returns the settings that apply to all streams groups.
func (s *Static) StreamsGroups() StreamsGroups {
	return StreamsGroups{MaxSize: int(s.Int("group.streams.max.size"))}
}

// StreamsGroup holds the settings of one streams group.
type StreamsGroup struct {
	Session            time.Duration // streams.session.timeout.ms
	Heartbeat          time.Duration // streams.heartbeat.interval.ms
	AssignmentInterval time.Duration // streams.assignment.interval.ms
	InitialDelay       time.Duration // streams.initial.rebalance.delay.ms
	Standbys           int           // streams.num.standby.replicas
}

// StreamsGroup resolves a streams group's overrides, image.Configs(image.ResourceGroup, id), over the broker's settings.
func (e *Effective) StreamsGroup(overrides map[string]string) StreamsGroup {
	return StreamsGroup{
		Session:            e.GroupMs("streams.session.timeout.ms", overrides),
		Heartbeat:          e.GroupMs("streams.heartbeat.interval.ms", overrides),
		AssignmentInterval: e.GroupMs("streams.assignment.interval.ms", overrides),
		InitialDelay:       e.GroupMs("streams.initial.rebalance.delay.ms", overrides),
		Standbys:           int(e.groupSetting("streams.num.standby.replicas", overrides).n),
	}
}
