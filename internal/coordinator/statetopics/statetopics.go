package broker

import (
	"log/slog"

	"weir/internal/metadata/image"
)

// stateTopicWatch reports changes that cut coordinators off from their state. Weir's controller refuses to add
// partitions to their topics, but Apache Kafka's does not.
type stateTopicWatch struct {
	logger  *slog.Logger
	running func() bool // false while the broker replays the past
}

// Apply implements the quorum's subscriber.
func (w stateTopicWatch) Apply(img *image.Image, d *image.Delta) {
	for _, x := range internalTopics {
		before, existed := d.Base().Topic(x.name)
		if !existed || !w.running() {
			continue
		}
		switch now, exists := img.TopicByID(before.ID); {
		case !exists:
			w.logger.Warn("an internal topic was deleted, and with it all state of its coordinators", "topic", x.name)
		case now.NumPartitions() != before.NumPartitions():
			w.logger.Error("an internal topic has got more partitions: most groups or transactional ids now belong to a partition that lacks their state; "+
				"stop their clients and restore their offsets, which weir dump-log still shows in the old partitions",
				"topic", x.name, "before", before.NumPartitions(), "now", now.NumPartitions())
		}
	}
}
