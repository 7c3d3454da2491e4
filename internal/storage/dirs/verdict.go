package dirs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"slices"

	"weir/internal/protocol/uuid"
	"weir/internal/storage"
	"weir/internal/storage/audit"
	"weir/internal/storage/checkpoint"
)

// Verdict says how far the controller may trust this broker's logs after a start.
type Verdict struct {
	// PreviousEpoch goes into the registration. It is the broker epoch of the previous run if every log still holds what
	// it held then, apart from its oldest segments, and otherwise -1.
	PreviousEpoch int64
	// VerifiedEpoch is like PreviousEpoch, but leaves out the blank directories; see EpochFor.
	VerifiedEpoch int64
	// Clean means that the run of VerifiedEpoch also stopped cleanly.
	Clean bool

	verified []uuid.UUID // the directories that are not blank
}

// EpochFor is PreviousEpoch for a caller that knows which directories the previous run used. If all of them were
// verified, a blank directory is an added disk and not a replaced or wiped one.
func (v Verdict) EpochFor(used []uuid.UUID) int64 {
	isUnverified := func(id uuid.UUID) bool { return !slices.Contains(v.verified, id) }
	if len(used) == 0 || slices.ContainsFunc(used, isUnverified) {
		return v.PreviousEpoch
	}
	return v.VerifiedEpoch
}

// Verdict judges the logs. Call it once, after Find and before any log changes. Logs that Load has not opened yet are not
// trusted. Neither a clean-shutdown marker nor an unchanged session is enough: files may have been removed, cut or restored
// while the node was down.
func (s *Set) Verdict() Verdict {
	s.mu.Lock()
	all, allOpen := s.loads, len(s.loading) == 0 && len(s.failures) == 0
	s.mu.Unlock()
	untrusted := Verdict{PreviousEpoch: -1, VerifiedEpoch: -1}
	loads := slices.DeleteFunc(slices.Clone(all), (*loading).isBlank)
	if len(loads) == 0 || !allOpen || len(s.OfflineDirs()) > 0 {
		return untrusted
	}
	epoch := loads[0].cleanEpoch
	clean := epoch >= 0 && !slices.ContainsFunc(loads, func(l *loading) bool { return l.cleanEpoch != epoch })
	if !clean {
		epoch = loads[0].recorded.brokerEpoch
	}
	v := Verdict{PreviousEpoch: epoch, VerifiedEpoch: epoch, Clean: clean}
	if len(loads) < len(all) {
		v.PreviousEpoch = -1
	}
	trusted := true
	for _, l := range loads {
		v.verified = append(v.verified, l.dir.ID)
		var losses []error
		switch {
		case v.Clean:
			losses = l.lossesSinceShutdown()
		case l.recorded.err != nil && !errors.Is(l.recorded.err, fs.ErrNotExist):
			losses = []error{l.recorded.err}
		case l.recorded.rows == nil || l.recorded.brokerEpoch != epoch || len(l.dir.linked) > 0:
			trusted = false // nothing to compare with; the session does not cover other volumes
		default:
			losses = l.lossesSinceKill()
		}
		if err := errors.Join(losses...); err != nil {
			s.log.Warn("logs may have lost records; this broker registers as after a power cut", "dir", l.dir.Path, "err", err)
			trusted = false
		}
	}
	if !trusted {
		return untrusted
	}
	return v
}

// lossesSinceShutdown checks the logs that the checkpoints of a clean shutdown list.
func (l *loading) lossesSinceShutdown() (losses []error) {
	if l.pointsLost {
		return []error{errors.New("there are no recovery points to verify the logs against")}
	}
	for _, f := range l.found {
		if _, listed := l.recovery[f.p]; !listed {
			losses = append(losses, fmt.Errorf("%s was not here at the clean shutdown", f.path))
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(l.recovery), checkpoint.TopicPartition.Compare) {
		losses = append(losses, l.loss(p, max(l.recovery[p], l.highs[p])))
	}
	return losses
}

// lossesSinceKill checks the logs whose extents the killed process recorded.
func (l *loading) lossesSinceKill() (losses []error) {
	unclaimed := maps.Clone(l.recorded.rows)
	for _, f := range l.found {
		if log, _ := l.set.Log(f.p); log != nil {
			key := keyOfLog(f.p, log.TopicID())
			losses = append(losses, l.loss(f.p, l.recorded.rows[key].End))
			delete(unclaimed, key)
		}
	}
	maps.DeleteFunc(unclaimed, func(_ rowKey, was storage.Extent) bool { return was.End == 0 })
	if len(unclaimed) > 0 {
		losses = append(losses, fmt.Errorf("%d logs are missing or have another topic id", len(unclaimed)))
	}
	return losses
}

// loss returns what is wrong with a partition that ended at offset end in this directory, or nil. Its log may be in another
// directory, whose audit did not see this evidence.
func (l *loading) loss(p checkpoint.TopicPartition, end int64) error {
	now := int64(0)
	if log, dir := l.set.Log(p); log != nil {
		findings := log.Audit(math.MaxInt32).Findings
		// A missing prefix says nothing about the tail, or about other logs.
		if dir == l.dir && len(findings) > 0 && !findings.OnlyPrefix() {
			return fmt.Errorf("%s: %s", p, findings)
		}
		now = log.LogEnd()
	}
	if now < end {
		return fmt.Errorf("%s ends at offset %d instead of %d", p, now, end)
	}
	return nil
}

// FormerEnd returns the offset that a partition's log is known to have reached before this start, if the log is now shorter
// or missing. Otherwise it returns 0.
func (s *Set) FormerEnd(p checkpoint.TopicPartition, topic uuid.UUID) (end int64) {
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
		end = max(end, l.recorded.rows[keyOfLog(p, topic)].End)
		// If the folder was found, the checkpoints describe an earlier topic of this name.
		if stored := max(l.recovery[p], l.highs[p]); stored > end && !slices.ContainsFunc(l.found, func(f found) bool { return f.p == p }) {
			end = stored
		}
	}
	return end
}
