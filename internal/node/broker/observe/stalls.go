package observe

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/replication"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// StallReporter logs a topic's stall once, when it is seen for the second time in a row at the same offset. Its notice lasts as
// long as the stall.
type StallReporter struct {
	Logger   *slog.Logger
	previous map[topicPartition]storage.Stall
	reported map[topicStall]bool
}

type topicPartition struct {
	topic string
	id    int32
}

type topicStall struct {
	kind  notice.Kind
	topic string
}

// Check reports the partitions whose retention or compaction cannot make progress.
func (s *StallReporter) Check(replicas *replication.Manager, now time.Time) {
	current := map[topicPartition]storage.Stall{}
	replicas.EachStall(now, func(r *partition.Replica, stall storage.Stall) {
		current[topicPartition{r.Topic(), r.ID()}] = stall
	})
	s.report(current)
}

func (s *StallReporter) report(current map[topicPartition]storage.Stall) {
	lasting := map[topicStall][]topicPartition{}
	for p, stall := range current {
		if before := s.previous[p]; before.Reason == stall.Reason && before.Offset == stall.Offset {
			key := topicStall{stall.Kind, p.topic}
			lasting[key] = append(lasting[key], p)
		}
	}
	maps.DeleteFunc(s.reported, func(key topicStall, _ bool) bool {
		if lasting[key] == nil {
			notice.Forget(s.Logger, key.kind, key.topic)
		}
		return lasting[key] == nil
	})
	reported := map[topicStall]bool{}
	for key, partitions := range lasting {
		first := slices.MinFunc(partitions, func(a, b topicPartition) int { return cmp.Compare(a.id, b.id) })
		stall := current[first]
		attrs := []any{"partitions", len(partitions), "partition", first.id, "offset", stall.Offset, "cause", stall.Reason}
		if stall.Kind == notice.FutureTimestamps {
			attrs = append(attrs, "timestamp_ms", stall.TimestampMs)
		}
		if reported[key] = true; s.reported[key] {
			notice.Remember(s.Logger, key.kind, key.topic, attrs...)
		} else {
			notice.Report(s.Logger, key.kind, key.topic, attrs...)
		}
	}
	s.previous, s.reported = current, reported
}
