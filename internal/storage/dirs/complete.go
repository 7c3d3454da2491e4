package dirs

import (
	"cmp"
	"maps"
	"slices"

	"weir/internal/storage/checkpoint"
)

// Complete reports whether every log still reaches as far as the checkpoints of the last clean shutdown say. Call it right after Load.
// The marker alone does not prove that: files may have been removed, cut or restored while the node was down. A broker that is not
// complete must register without its previous epoch, so that it is no longer trusted to hold all committed records.
func (s *Set) Complete() bool {
	s.mu.Lock()
	loads := s.loads
	s.mu.Unlock()
	complete := len(s.OfflineDirs()) == 0
	for _, l := range loads {
		complete = l.clean && l.matchesCheckpoint() && complete
	}
	return complete
}

func (l *loading) matchesCheckpoint() bool {
	const consequence = "; this broker registers as after a crash"
	s := l.set
	if l.pointsLost {
		s.log.Warn("no recovery points to verify the logs against"+consequence, "dir", l.dir.Path)
		return false
	}
	matches := true
	for _, f := range l.found {
		if _, listed := l.recovery[f.p]; !listed {
			s.log.Warn("log was not here at the clean shutdown"+consequence, "dir", f.path)
			matches = false
		}
	}
	if l.diverged.Load() {
		s.log.Warn("a log has been replaced since the clean shutdown"+consequence, "dir", l.dir.Path)
		matches = false
	}
	byName := func(a, b checkpoint.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	for _, p := range slices.SortedFunc(maps.Keys(l.recovery), byName) {
		was, now := max(l.recovery[p], l.highs[p]), int64(0)
		if log, _ := s.Log(p); log != nil {
			now = log.LogEnd()
			if err := log.MissingSegments(); err != nil {
				s.log.Error("log has lost segments"+consequence, "err", err)
				matches = false
			} else if log.LostOldestSegments() {
				s.log.Error("log has lost its oldest segments"+consequence, "dir", log.Dir(), "start", log.LogStart())
				matches = false
			}
		}
		if now < was {
			s.log.Warn("log has lost records since the clean shutdown"+consequence,
				"partition", p.String(), "dir", l.dir.Path, "was", was, "now", now)
			matches = false
		}
	}
	return matches
}
