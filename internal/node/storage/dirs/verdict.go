package dirs

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

// Verdict says whether the last run has stopped cleanly, and left its logs complete. After any other stop, see
// FlushedTopics.
type Verdict struct {
	// PreviousEpoch goes into the registration. It is the broker epoch of the previous run if every log still holds what
	// it held then, apart from its oldest segments, and otherwise -1.
	PreviousEpoch int64
	// VerifiedEpoch is like PreviousEpoch, but leaves out the blank directories; see EpochFor.
	VerifiedEpoch int64
	// Clean means that VerifiedEpoch is not -1.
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
// trusted. A clean-shutdown marker is not enough: files may have been removed, cut or restored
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
	if epoch < 0 || slices.ContainsFunc(loads, func(l *loading) bool { return l.cleanEpoch != epoch }) {
		return untrusted
	}
	v := Verdict{PreviousEpoch: epoch, VerifiedEpoch: epoch, Clean: true}
	if len(loads) < len(all) {
		v.PreviousEpoch = -1
	}
	trusted := true
	for _, l := range loads {
		v.verified = append(v.verified, l.dir.ID)
		if err := errors.Join(l.lossesSinceShutdown()...); err != nil {
			s.log.Warn("logs may have lost records; this broker registers as after an unclean shutdown",
				"dir", l.dir.Path, "err", err)
			l.dir.UnmarkFlushed()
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

// loss returns what is wrong with a partition that ended at offset end in this directory, or nil. Its log may be in another
// directory, whose audit did not see this evidence.
func (l *loading) loss(p checkpoint.TopicPartition, end int64) error {
	now := int64(0)
	if log, dir := l.set.Log(p); log != nil {
		findings := log.Audit(math.MaxInt32).Findings
		if dir == l.dir && findings.AffectsTail() {
			return fmt.Errorf("%s: %s", p, findings)
		}
		now = log.LogEnd()
	}
	if now < end {
		return fmt.Errorf("%s ends at offset %d instead of %d", p, now, end)
	}
	return nil
}
