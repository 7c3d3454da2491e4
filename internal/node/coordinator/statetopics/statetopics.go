package statetopics

import (
	"log/slog"

	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/image"
)

// Watch reports changes that cut coordinators off from their state. Weir's controller refuses to add
// partitions to their topics, but Apache Kafka's does not.
type Watch struct {
	Logger  *slog.Logger
	Running func() bool // false while the broker replays the past
}

// Apply implements the quorum's subscriber.
func (w Watch) Apply(img *image.Image, d *image.Delta) {
	for _, x := range internalTopics {
		before, existed := d.Base().Topic(x.name)
		if !existed || !w.Running() {
			continue
		}
		switch now, exists := img.TopicByID(before.ID); {
		case !exists:
			notice.Report(w.Logger, notice.StateTopicDeleted, x.name)
		case now.NumPartitions() != before.NumPartitions():
			w.Logger.Error("an internal topic has got more partitions: most groups or transactional ids now belong to a partition that lacks their state; "+
				"stop their clients and restore their offsets, which weir dump-log still shows in the old partitions",
				"topic", x.name, "before", before.NumPartitions(), "now", now.NumPartitions())
		}
	}
}
