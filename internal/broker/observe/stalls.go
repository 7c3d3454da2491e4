package observe

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/replication"
	"weir/internal/replication/partition"
	"weir/internal/storage"
)

// StallReporter logs a stall once, when it is seen for the second time in a row at the same offset.
type StallReporter struct {
	Logger   *slog.Logger
	previous map[string]storage.Stall // by partition
	reported map[string]bool
}

// Check logs the partitions whose retention or compaction cannot make progress.
func (s *StallReporter) Check(replicas *replication.Manager, now time.Time) {
	current := map[string]storage.Stall{}
	replicas.Each(func(r *partition.Replica) {
		if stall, ok := r.Log().CleanupStall(now); ok {
			current[r.String()] = stall
		}
	})
	s.report(current)
}

// report writes one line for each reason, so that a cause that affects many partitions does not flood the log.
func (s *StallReporter) report(current map[string]storage.Stall) {
	const maxNamed = 10
	reported, byReason := map[string]bool{}, map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(current)) {
		stall := current[name]
		if reported[name] = s.previous[name] == stall; reported[name] && !s.reported[name] {
			byReason[stall.Reason] = append(byReason[stall.Reason], fmt.Sprintf("%s at offset %d", name, stall.Offset))
		}
	}
	for reason, names := range byReason {
		s.Logger.Warn(reason, "count", len(names), "partitions", strings.Join(names[:min(len(names), maxNamed)], ", "))
	}
	s.previous, s.reported = current, reported
}
