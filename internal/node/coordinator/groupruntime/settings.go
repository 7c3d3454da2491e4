package groupruntime

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/metadata/image"
)

// WithSettings returns o with the configured settings. It does not call current, which returns the configuration with its
// dynamic values; the coordinator does whenever it needs the settings of a group.
func (o Options) WithSettings(s *config.Static, current func() *config.Effective) (Options, error) {
	o.Config = &group.Config{
		Classic:    classic.Config{MaxSize: int(s.Int("group.max.size")), InitialDelay: s.Millis("group.initial.rebalance.delay.ms")},
		MinSession: s.Millis("group.min.session.timeout.ms"), MaxSession: s.Millis("group.max.session.timeout.ms"),
		Retention:  clock.Duration(s.Long(config.KeyOffsetsRetention), time.Minute),
		CheckEvery: s.Millis("offsets.retention.check.interval.ms"), MaxMetadata: int(s.Int("offset.metadata.max.bytes")),
		Consumer: consumerConfig(s), Settings: perGroup(current, consumerSettings), Streams: perGroup(current, streamsSettings),
		Share: share.Config{
			MaxSize: int(s.Int("group.share.max.size")), Settings: perGroup(current, shareSettings),
			InitializeRetry: max(s.Millis("group.share.initialize.retry.interval.ms"), s.Millis("offsets.commit.timeout.ms")),
		},
	}
	o.Config.KeepsOffsets = s.Long(config.KeyOffsetsRetention) == config.KeepOffsets
	o.Partitions, o.Timeout = s.Int("offsets.topic.num.partitions"), s.Millis("offsets.commit.timeout.ms")
	o.LoadBuffer = int(s.Int("offsets.load.buffer.size"))
	o.DisconnectTimeout = func() time.Duration { return current().Millis("weir.group.disconnect.timeout.ms") }
	var err error
	o.Compression, err = offsetsCodec(s.Int("offsets.topic.compression.codec"))
	return o, err
}

// consumerConfig is what consumer groups of KIP-848 depend on.
func consumerConfig(s *config.Static) consumer.Config {
	policy := strings.ToLower(s.String("group.consumer.migration.policy"))
	return consumer.Config{
		MaxSize: int(s.Int("group.consumer.max.size")), ClassicMaxSize: int(s.Int("group.max.size")),
		Assignors: s.ConsumerAssignors(), RegexRefresh: s.Millis("group.consumer.regex.refresh.interval.ms"),
		Upgrade: policy == "bidirectional" || policy == "upgrade", Downgrade: policy == "bidirectional" || policy == "downgrade",
	}
}

// perGroup returns a function that resolves the settings of one group: its own, or else the broker's.
func perGroup[S any](current func() *config.Effective, read func(config.Group) S) func(*image.Image, string) S {
	return func(img *image.Image, id string) S {
		return read(current().Group(img.Configs(image.ResourceGroup, id)))
	}
}

func consumerSettings(g config.Group) consumer.Settings {
	return consumer.Settings{
		Session: g.Millis("consumer.session.timeout.ms"), Heartbeat: g.Millis("consumer.heartbeat.interval.ms"),
		AssignmentInterval: g.Millis("consumer.assignment.interval.ms"),
	}
}

func shareSettings(g config.Group) consumer.Settings {
	return consumer.Settings{
		Session: g.Millis("share.session.timeout.ms"), Heartbeat: g.Millis("share.heartbeat.interval.ms"),
		AssignmentInterval: g.Millis("share.assignment.interval.ms"),
	}
}

func streamsSettings(g config.Group) streams.Settings {
	return streams.Settings{
		MaxSize: int(g.Broker.Int("group.streams.max.size")), Standbys: int(g.Int("streams.num.standby.replicas")),
		Session: g.Millis("streams.session.timeout.ms"), Heartbeat: g.Millis("streams.heartbeat.interval.ms"),
		AssignmentInterval: g.Millis("streams.assignment.interval.ms"), InitialDelay: g.Millis("streams.initial.rebalance.delay.ms"),
		RackTags: g.List("streams.rack.aware.assignment.tags"), OffsetInterval: g.Millis("streams.task.offset.interval.ms"),
		RecoveryLag: g.Long("streams.acceptable.recovery.lag"),
	}
}

// offsetsCodec reads offsets.topic.compression.codec, which names a codec by its number.
func offsetsCodec(n int32) (batch.Codec, error) {
	if c := batch.Codec(n); n >= 0 && n <= int32(batch.Zstd) {
		return c, nil
	}
	return batch.None, fmt.Errorf("offsets.topic.compression.codec=%d: there is no such codec, only 0 (none) to 4 (zstd)", n)
}

// memoryDivisor gives the default limit as a part of the node's memory.
const memoryDivisor = 20

// NewPool registers the limit on the groups of a node with that much memory.
func NewPool(set *limit.Set, s *config.Static, memory int64) *limit.Pool {
	return limit.NewPool(set, limit.Spec{
		Name: "group_bytes", Max: cmp.Or(s.Long("weir.groups.max.bytes"), memory/memoryDivisor),
		Setting: "weir.groups.max.bytes or offsets.retention.minutes", Effect: "clients that keep creating groups, members or offsets are refused",
	})
}
