package config

import (
	"strings"
	"time"
)

const (
	keyShareCodec = "share.coordinator.state.topic.compression.codec"
	lastCodec     = 4 // zstd
)

// ShareGroups holds the broker's settings that apply to all share groups.
type ShareGroups struct {
	MaxSize         int           // group.share.max.size
	MaxSessions     int           // group.share.max.share.sessions
	InitializeRetry time.Duration // group.share.initialize.retry.interval.ms, but at least offsets.commit.timeout.ms
}

// ShareGroups returns the settings that apply to all share groups.
func (s *Static) ShareGroups() ShareGroups {
	return ShareGroups{
		MaxSize:         int(s.Int("group.share.max.size")),
		MaxSessions:     int(s.Int("group.share.max.share.sessions")),
		InitializeRetry: max(s.Millis("group.share.initialize.retry.interval.ms"), s.Millis("offsets.commit.timeout.ms")),
	}
}

// ShareCoordinator holds the share.coordinator.* keys.
type ShareCoordinator struct {
	Partitions           int32         // state.topic.num.partitions
	Replicas             int16         // state.topic.replication.factor; 0 unless the operator set it
	MinISR               int16         // state.topic.min.isr
	SegmentBytes         int32         // state.topic.segment.bytes
	Codec                int32         // state.topic.compression.codec, a batch codec's number; 0 if it names none
	PruneInterval        time.Duration // state.topic.prune.interval.ms
	UpdatesPerSnapshot   int           // snapshot.update.records.per.snapshot
	ColdSnapshotInterval time.Duration // cold.partition.snapshot.interval.ms
	LoadBuffer           int           // load.buffer.size
	WriteTimeout         time.Duration // write.timeout.ms
}

// ShareCoordinator returns the settings of the share coordinator and its topic.
func (s *Static) ShareCoordinator() ShareCoordinator {
	c := ShareCoordinator{
		Partitions:           s.Int("share.coordinator.state.topic.num.partitions"),
		MinISR:               int16(s.Int("share.coordinator.state.topic.min.isr")),
		SegmentBytes:         s.Int("share.coordinator.state.topic.segment.bytes"),
		Codec:                s.Int(keyShareCodec),
		PruneInterval:        s.Millis("share.coordinator.state.topic.prune.interval.ms"),
		UpdatesPerSnapshot:   int(s.Int("share.coordinator.snapshot.update.records.per.snapshot")),
		ColdSnapshotInterval: s.Millis("share.coordinator.cold.partition.snapshot.interval.ms"),
		LoadBuffer:           int(s.Int("share.coordinator.load.buffer.size")),
		WriteTimeout:         s.Millis("share.coordinator.write.timeout.ms"),
	}
	if c.Codec < 0 || c.Codec > lastCodec {
		c.Codec = 0
	}
	if _, set := s.Raw("share.coordinator.state.topic.replication.factor"); set {
		c.Replicas = int16(s.Int("share.coordinator.state.topic.replication.factor"))
	}
	return c
}

// OffsetReset is where a share group starts in a partition that it has no state for.
type OffsetReset int8

// The values of share.auto.offset.reset.
const (
	ResetLatest OffsetReset = iota
	ResetEarliest
	ResetByDuration
)

// ShareGroup holds the settings of one share group.
type ShareGroup struct {
	Session            time.Duration // share.session.timeout.ms
	Heartbeat          time.Duration // share.heartbeat.interval.ms
	AssignmentInterval time.Duration // share.assignment.interval.ms
	LockDuration       time.Duration // share.record.lock.duration.ms
	DeliveryLimit      int16         // share.delivery.count.limit
	MaxLocks           int           // share.partition.max.record.locks
	RenewEnabled       bool          // share.renew.acknowledge.enable
	ReadCommitted      bool          // share.isolation.level
	Reset              OffsetReset   // share.auto.offset.reset
	ResetAge           time.Duration // with ResetByDuration: the age of the oldest record to deliver
}

// ShareGroup resolves a share group's overrides, image.Configs(image.ResourceGroup, id), over the broker's settings.
// It parses the overrides on every call, so a hot path keeps the result until the image changes.
func (e *Effective) ShareGroup(overrides map[string]string) ShareGroup {
	g := ShareGroup{
		Session:            e.GroupMs("share.session.timeout.ms", overrides),
		Heartbeat:          e.GroupMs("share.heartbeat.interval.ms", overrides),
		AssignmentInterval: e.GroupMs("share.assignment.interval.ms", overrides),
		LockDuration:       e.GroupMs("share.record.lock.duration.ms", overrides),
		DeliveryLimit:      int16(e.groupSetting("share.delivery.count.limit", overrides).n),
		MaxLocks:           int(e.groupSetting("share.partition.max.record.locks", overrides).n),
		RenewEnabled:       e.groupSetting("share.renew.acknowledge.enable", overrides).b,
		ReadCommitted:      e.groupSetting("share.isolation.level", overrides).text == "read_committed",
	}
	reset := e.groupSetting("share.auto.offset.reset", overrides).text
	if text, ok := strings.CutPrefix(reset, "by_duration:"); ok {
		g.Reset = ResetByDuration
		g.ResetAge, _ = ParseISODuration(text) // groupSetting returns only valid values
	} else if reset == "earliest" {
		g.Reset = ResetEarliest
	}
	return g
}
