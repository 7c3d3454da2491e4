package broker

import (
	"strconv"

	"weir/internal/api"
	"weir/internal/base/loggers"
	"weir/internal/config"
	"weir/internal/coordinator"
	"weir/internal/coordinator/sharestore"
	"weir/internal/protocol/batch"
)

// openShareState creates the share coordinator and its client.
func (b *Broker) openShareState() {
	s, logger := b.o.Static, b.log(loggers.Coordinator)
	settings := s.ShareCoordinator()
	topic := api.NewCoordinated(nil, shareStateTopic(s))
	b.shareState = sharestore.New(sharestore.Options{
		Config: settings, Compression: batch.Codec(settings.Codec), NodeID: b.o.Node.NodeID, RetryFor: ms(int64(s.Int("request.timeout.ms"))),
		Image:       b.image,
		CreateTopic: func() { topic.CreateTopic(b.quorum.Images(), b.quorum, logger) },
		Connect:     func(node int32, clientID string) coordinator.Node { return b.peers.Connect(node, clientID) },
		Buffers:     b.buffers, Clock: b.clock, Logger: logger,
	})
}

// shareStateTopic returns how __share_group_state is created. Only the coordinator may delete from it.
func shareStateTopic(s *config.Static) api.InternalTopic {
	c := s.ShareCoordinator()
	t := api.InternalTopic{
		Name: sharestore.Topic, Partitions: c.Partitions, Replicas: c.Replicas,
		Configs: map[string]string{
			"cleanup.policy": "delete", "compression.type": "producer", "retention.ms": "-1",
			"min.insync.replicas": strconv.Itoa(int(c.MinISR)), "segment.bytes": strconv.Itoa(int(c.SegmentBytes)),
		},
	}
	if s.Long("log.retention.bytes") >= 0 {
		t.Configs["retention.bytes"] = "-1"
	}
	return t
}
