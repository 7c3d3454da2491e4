package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/capture"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/cli"
)

// cleanup says what expiry may delete of a failed run's chunks.
type cleanup struct {
	needsSpace   bool
	withoutLease bool
	// abandoned are selected topics whose new chunks the next run will not continue.
	abandoned []uuid.UUID
}

// expireAfterFailure applies --keep without a new point, for which a full store has no space.
func (s *session) expireAfterFailure(ctx context.Context, c *source.Client, after cleanup) {
	if s.o.Retention.Keep == 0 {
		return
	}
	if err := s.expireStored(ctx, c, after); err != nil {
		s.Errorf("Old points could not be deleted: %v", err)
	}
}

// expireStored counts the time back from the newest stored point, so failing runs do not use up the backup.
func (s *session) expireStored(ctx context.Context, c *source.Client, after cleanup) error {
	if _, err := c.Metadata(ctx, []string{}); err != nil {
		return err
	}
	w, err := s.repository.Begin(ctx, c.ClusterID())
	if err != nil {
		return err
	}
	if w.Damage != nil {
		return w.Damage
	}
	return s.expire(ctx, c, cmp.Or(w.Previous, new(backup.Point)), after)
}

func (s *session) expire(ctx context.Context, c *source.Client, newest *backup.Point, after cleanup) error {
	rule, err := capture.PrepareRetention(ctx, s.buildOptions(c), after.needsSpace)
	if err != nil {
		return err
	}
	for _, id := range after.abandoned {
		delete(rule.Wanted, id)
	}
	rule.WithoutLease = after.withoutLease
	rule.AllowShrink = s.o.Retention.AllowShrink
	expiry, err := s.repository.Expire(ctx, newest, rule)
	s.reportExpiry(expiry)
	if err == nil {
		s.metrics.setHeld(len(expiry.Held))
	}
	return err
}

func (s *session) reportExpiry(expiry backup.Expiry) {
	if expiry.Points > 0 {
		s.Printf("Deleted %s and %s.\n", cli.Count(expiry.Points, "old point"), cli.Size(expiry.Bytes))
	} else if expiry.Bytes > 0 {
		s.Printf("Deleted %s that no point needs.\n", cli.Size(expiry.Bytes))
	}
	if expiry.Points > 0 && len(expiry.Topics) > 0 {
		s.Printf("The last copies of deleted topics with these names have expired: %s.\n",
			strings.Join(expiry.Topics, ", "))
	}
	if leap := expiry.Leap; leap.Gap > 0 {
		s.Errorf("Warning: point %d is dated %v after the previous one. "+
			"Unless the backup was paused, check the clock. "+
			"That gap does not count toward --keep.", leap.Point, leap.Gap.Round(time.Minute))
	}
	if len(expiry.Misdated) > 0 {
		s.Errorf("Warning: a clock is or was wrong, because the times of these points are out of order: %s. "+
			"They and earlier ones expire once a later point is old enough.", cli.Some(expiry.Misdated))
	}
	for _, number := range expiry.Restoring {
		s.Printf("Point %d does not expire while the cluster is restoring from it.\n", number)
	}
	for _, number := range slices.Sorted(maps.Keys(expiry.LastGood)) {
		s.Printf("Point %d does not expire yet, because the points after it have faults in %s.\n",
			number, cli.Some(expiry.LastGood[number]))
	}
	if number := expiry.LastComplete; number > 0 && expiry.LastGood[number] == nil {
		s.Printf("Point %d does not expire yet, because the points after it have faults.\n", number)
	}
	for _, number := range expiry.Held {
		s.Errorf("Point %d does not expire, because the cluster lost most of its records after it. "+
			"If that is intended, or they are restored, add --allow-shrink.", number)
	}
}
