package dirs

import (
	"math"
	"slices"

	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
)

// checkComplete removes the flush mark if a log that has just been opened may lack records that it had on disk.
func (l *loading) checkComplete(p checkpoint.TopicPartition, log *storage.Log) error {
	findings := log.Audit(math.MaxInt32).Findings
	if log.LogEnd() >= l.highs[p] && !findings.AffectsTail() {
		return nil
	}
	l.dir.log.Warn("a log has less than before the last stop", "partition", p.String(), "dir", l.dir.Path,
		"log_end", log.LogEnd(), "high_watermark", l.highs[p], "findings", findings.String())
	return l.dir.removeFlushMarkOf(p.Topic)
}

// keepMissing keeps the checkpoint entries of the partitions that have no folder here. Only the metadata can tell
// whether such a log was deleted or lost, so the evidence must last until the broker has registered, also through
// further restarts.
func (l *loading) keepMissing() {
	l.missing = map[checkpoint.TopicPartition]bool{}
	seen := map[checkpoint.TopicPartition]bool{}
	for _, f := range l.found {
		seen[f.p] = true
	}
	for _, offsets := range []checkpoint.Offsets{l.recovery, l.highs} {
		for p := range offsets {
			if !seen[p] {
				seen[p] = true
				l.missing[p] = true
				l.keepEntries(p)
			}
		}
	}
}

// ForgetMissing lets the checkpoints drop the logs that the start did not find. Call it once the broker is registered,
// before any log is created.
func (s *Set) ForgetMissing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.loads {
		for p := range l.missing {
			l.dir.forgetKept(p)
		}
	}
}

// IsMissing reports whether a checkpoint lists a partition of which no directory has a folder. Even an entry of 0
// counts, because the log may have taken records since.
func (s *Set) IsMissing(p checkpoint.TopicPartition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	lists := func(l *loading) bool { return l.missing[p] }
	holds := func(l *loading) bool { return slices.ContainsFunc(l.found, func(f found) bool { return f.p == p }) }
	return slices.ContainsFunc(s.loads, lists) && !slices.ContainsFunc(s.loads, holds)
}

// FormerEnd returns the offset that a partition's log is known to have reached before this start, if the log is now
// shorter or missing. Otherwise it returns 0.
func (s *Set) FormerEnd(p checkpoint.TopicPartition) (end int64) {
	if log, _ := s.Log(p); log != nil {
		for _, f := range log.Audit(math.MaxInt32).Findings {
			if f.Kind == audit.ShortTail {
				end = f.End
			}
		}
		return end
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.loads {
		// If the folder was found, the checkpoints describe an earlier topic of this name.
		isOwn := func(f found) bool { return f.p == p }
		if stored := max(l.recovery[p], l.highs[p]); stored > end && !slices.ContainsFunc(l.found, isOwn) {
			end = stored
		}
	}
	return end
}
