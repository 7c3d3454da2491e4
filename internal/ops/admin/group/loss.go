package group

import (
	"fmt"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Loss is the most that a deletion costs a group.
type Loss struct {
	Deleted     int64 // unread records in Partitions
	Uncommitted int64 // deleted records in the partitions where it has no offset
	Skipped     int64 // records in Jumps that stay, but that consumers with default settings jump over
	Partitions  []client.Partition
	Jumps       []client.Partition
}

// PredictLoss returns what the group misses if logs start at the given offsets before it reads on.
func (s *Status) PredictLoss(starts Offsets) (loss Loss) {
	// Share groups go on at the log start, and so does Kafka Streams by default.
	jumps := s.Kind() != ShareKind && !s.IsStreams()
	for _, p := range Sorted(s.Positions) {
		at, start := s.Positions[p], starts[p]
		if at.Offset < 0 {
			loss.Uncommitted += lag.Backlog{Offset: at.End - at.Retained, Start: start, End: at.End}.CountLost()
			continue
		}
		deleted := lag.Backlog{Offset: at.Next(), Start: start, End: max(at.End, start)}.CountLost()
		if deleted == 0 {
			continue
		}
		loss.Deleted, loss.Partitions = loss.Deleted+deleted, append(loss.Partitions, p)
		if jumps && start < at.End {
			loss.Skipped, loss.Jumps = loss.Skipped+at.End-start, append(loss.Jumps, p)
		}
	}
	return loss
}

// FormatSeekToStart returns the command that moves a group to the start of some partitions.
func FormatSeekToStart(id, topic string, partitions []int32) string {
	return fmt.Sprintf("weir group seek %s start --topic %s:%s", cli.Quote(id), topic, cli.Join(partitions, ","))
}
