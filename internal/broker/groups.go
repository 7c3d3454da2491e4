package broker

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/internal/api"
	"weir/internal/base/clock"
	"weir/internal/base/loggers"
	"weir/internal/base/rng"
	"weir/internal/config"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/classic"
	"weir/internal/coordinator/group/consumer"
	"weir/internal/coordinator/groups"
	"weir/internal/metadata/image"
	"weir/internal/protocol/batch"
)

// openGroups makes the group coordinator. It leads what package replication tells it.
func (b *Broker) openGroups() error {
	s := b.o.Static
	codec, err := offsetsCodec(s.Int("offsets.topic.compression.codec"))
	if err != nil {
		return err
	}
	b.groups = groups.New(groups.Options{
		Config: &group.Config{
			Classic: classic.Config{
				MaxSize: int(s.Int("group.max.size")), InitialDelay: ms(int64(s.Int("group.initial.rebalance.delay.ms"))),
			},
			MinSession: ms(int64(s.Int("group.min.session.timeout.ms"))), MaxSession: ms(int64(s.Int("group.max.session.timeout.ms"))),
			Retention:  clock.Duration(int64(s.Int("offsets.retention.minutes")), time.Minute),
			CheckEvery: ms(s.Long("offsets.retention.check.interval.ms")), MaxMetadata: int(s.Int("offset.metadata.max.bytes")),
			Consumer: consumerConfig(s), Settings: b.consumerSettings, Streams: b.streamsSettings, Share: b.shareGroupConfig(),
		},
		Partitions: s.Int("offsets.topic.num.partitions"), Timeout: ms(int64(s.Int("offsets.commit.timeout.ms"))),
		LoadBuffer: int(s.Int("offsets.load.buffer.size")), Compression: codec,
		Image: b.image, Txns: b.txns, ShareState: b.shareState.Client,
		Buffers: b.buffers, Clock: b.clock, ClockGuard: b.clockGuard, Rand: rng.System(), Logger: b.log(loggers.Coordinator),
	})
	return nil
}

// consumerConfig is what consumer groups of KIP-848 depend on.
func consumerConfig(s *config.Static) consumer.Config {
	policy := strings.ToLower(s.String("group.consumer.migration.policy"))
	return consumer.Config{
		MaxSize: int(s.Int("group.consumer.max.size")), ClassicMaxSize: int(s.Int("group.max.size")),
		Assignors: s.ConsumerAssignors(), RegexRefresh: ms(int64(s.Int("group.consumer.regex.refresh.interval.ms"))),
		Upgrade: policy == "bidirectional" || policy == "upgrade", Downgrade: policy == "bidirectional" || policy == "downgrade",
	}
}

// consumerSettings are those of one consumer group: its own, or else the broker's.
func (b *Broker) consumerSettings(img *image.Image, group string) consumer.Settings {
	eff, own := b.eff(), img.Configs(image.ResourceGroup, group)
	return consumer.Settings{
		Session: eff.GroupMs("consumer.session.timeout.ms", own), Heartbeat: eff.GroupMs("consumer.heartbeat.interval.ms", own),
		AssignmentInterval: eff.GroupMs("consumer.assignment.interval.ms", own),
	}
}

// offsetsCodec reads offsets.topic.compression.codec, which names a codec by its number.
func offsetsCodec(n int32) (batch.Codec, error) {
	if c := batch.Codec(n); n >= 0 && n <= int32(batch.Zstd) {
		return c, nil
	}
	return batch.None, fmt.Errorf("offsets.topic.compression.codec=%d: there is no such codec, only 0 (none) to 4 (zstd)", n)
}

// groupTopic is how __consumer_offsets is created.
func (b *Broker) groupTopic() api.InternalTopic {
	s := b.o.Static
	t := api.InternalTopic{
		Name: groups.OffsetsTopic, Partitions: s.Int("offsets.topic.num.partitions"),
		Configs: map[string]string{
			"cleanup.policy": "compact", "compression.type": "producer",
			"segment.bytes": strconv.Itoa(int(s.Int("offsets.topic.segment.bytes"))),
		},
	}
	if _, set := s.Raw("offsets.topic.replication.factor"); set {
		t.Replicas = int16(s.Int("offsets.topic.replication.factor"))
	}
	return t
}
