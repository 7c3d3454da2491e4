package doctor

import (
	"context"
	"errors"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

const (
	// fewMarkers is a lag that may consist of transaction markers. Each producer with an open transaction adds one.
	fewMarkers = 32

	measureTimeout = 2 * time.Second
	measureBytes   = 16 << 20
)

// groupPartition names a position.
type groupPartition struct {
	group     *group.Status
	partition client.Partition
}

// measureSuspects reads the first unread records at the positions that a finding may name. So no group is blamed for
// markers or aborted records, and the warnings get their times.
func (r *reader) measureSuspects(ctx context.Context) error {
	groups := make([]*group.Status, len(r.Groups))
	for i, g := range r.Groups {
		groups[i] = g.Status
	}
	effort := group.Effort{Timeout: surveyTimeout, Bytes: measureBytes, Memory: new(group.Memory)}
	suspects := r.findSuspects()
	effort.Reach = group.OneSmallRead
	effort.Only = func(s *group.Status, p client.Partition) bool {
		backlog := r.backlog(s, p)
		return r.readable(p) && backlog > 0 && (backlog <= fewMarkers || suspects[groupPartition{s, p}])
	}
	markersErr := group.Measure(ctx, r.Client, groups, effort)

	suspects = r.findSuspects()
	effort.Reach, effort.Timeout = group.WithinQuota, measureTimeout
	effort.Only = func(s *group.Status, p client.Partition) bool { return suspects[groupPartition{s, p}] }
	// The findings stand without their times, which need more rights, so they only mention a failure.
	err := group.Measure(ctx, r.Client, groups, effort)
	for i := range r.Groups {
		r.Groups[i].TimesErr = err
	}
	if errors.Is(markersErr, group.ErrNotRead) {
		return markersErr
	}
	return nil
}

func (c *Cluster) findSuspects() map[groupPartition]bool {
	suspects := map[groupPartition]bool{}
	checks := []positionCheck{c.expiryCheck(), c.sizeLimitCheck(), c.tombstoneCheck()}
	for _, g := range c.Groups {
		for _, s := range c.stalls(g) {
			suspects[groupPartition{g.Status, s.Partition}] = true
		}
		for _, check := range checks {
			for _, p := range c.findHits(check, g) {
				suspects[groupPartition{g.Status, p}] = true
			}
		}
	}
	return suspects
}
