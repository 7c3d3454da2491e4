package capture

import (
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/config"
)

// maxCuts bounds how often a run takes its cut.
const maxCuts = 5

var errCoordinatorMoved = errors.New("a partition of " + offsetsTopic + " has no steady leader")

// cut is a set of groups' offsets and of logs that fit together.
type cut struct {
	time  time.Time
	parts []*partition
	// starts has the partitions that existed before the offsets were read, with their logs' starts at that time.
	starts map[*partition]int64

	groups    map[string]backup.Group
	groupsErr error
	markers   *markerWait
}

// findCut takes cuts until one is undisturbed, or is the last.
func (r *run) findCut(ctx context.Context) *cut {
	for attempt := 1; ; attempt++ {
		isLast := attempt == maxCuts || ctx.Err() != nil
		c := r.takeCut(ctx, attempt > 1)
		if !isLast && c.isDisturbed() {
			continue
		}
		r.addLateMarkers(ctx, c)
		if isLast || !c.isDisturbed() {
			return c
		}
	}
}

// takeCut reads the logs' starts, then the offsets, then the logs' ends, and copies the records between.
func (r *run) takeCut(ctx context.Context, isRepeated bool) *cut {
	c := &cut{starts: map[*partition]int64{}, groups: map[string]backup.Group{}}
	r.refresh(ctx)
	for _, p := range r.listPartitions() {
		p.fault = nil // it may have recovered
	}
	r.include(ctx, c, r.listPartitions())
	for _, p := range c.parts {
		c.starts[p] = p.log.Start
	}
	c.groupsErr = r.retry(ctx, func() error {
		c.time = r.Clock.Now()
		before := r.coordinators
		err := r.readGroups(ctx, c.groups)
		r.refresh(ctx)
		// No broker lists a group while it moves.
		if slices.Contains(before, -1) || !slices.Equal(before, r.coordinators) {
			return errCoordinatorMoved
		}
		return err
	})
	// What the groups have processed may have its output in a new topic.
	r.include(ctx, c, r.listPartitions())
	r.readEnds(ctx, c.parts)
	c.markers = newMarkerWait(c.parts)
	r.awaitMarkers(ctx, c.markers, r.Timeout/60)

	records := keep(c.parts, func(p *partition) bool { return p.topic.Name != config.RegistryTopic })
	atOnce := r.readEnds(ctx, records)
	if !atOnce { // the further apart the ends are, the more transactions they split
		r.readEnds(ctx, records)
	}
	// One purge ahead of the copy spoils the cut, so these partitions must not queue behind the others.
	shortLived := keep(records, (*partition).isShortLived)
	others := keep(records, func(p *partition) bool { return !p.isShortLived() })
	r.defersRate = isRepeated // the first cut may have hours to catch up on
	r.copyRecords(ctx, shortLived)
	r.defersRate = false
	r.copyRecords(ctx, others)
	r.copySchemas(ctx, c)
	return c
}

// addLateMarkers extends the partitions that are still pending. The others are copied before this long wait, because
// Kafka Streams deletes the records of its repartition topics within seconds.
func (r *run) addLateMarkers(ctx context.Context, c *cut) {
	parts := c.markers.pending
	if len(parts) == 0 {
		return
	}
	r.awaitMarkers(ctx, c.markers, r.Timeout)
	r.readEnds(ctx, parts)
	r.copyRecords(ctx, parts)
	r.copySchemas(ctx, c)
}

// copySchemas follows the records, so that each of them has its schema.
func (r *run) copySchemas(ctx context.Context, c *cut) {
	// This also shows whether what was read by name belonged to a re-created topic.
	r.refresh(ctx)
	if schemas := r.topics[config.RegistryTopic]; schemas != nil {
		parts := schemas.parts
		r.include(ctx, c, parts)
		r.readEnds(ctx, parts)
		r.copyRecords(ctx, parts)
	}
}

// include adds the partitions that the cut does not have yet.
func (r *run) include(ctx context.Context, c *cut, parts []*partition) {
	known := make(map[*partition]bool, len(c.parts))
	for _, p := range c.parts {
		known[p] = true
	}
	added := keep(parts, func(p *partition) bool { return !known[p] })
	c.parts = append(c.parts, added...)
	r.readTopicConfigs(ctx)
	r.markRestoring(ctx, added)
	r.readStarts(ctx, added)
}

// isDisturbed reports whether a new cut would be better: since this one began, records were deleted before they were
// copied, or a group got an offset in a partition whose identity at that moment is unknown.
func (c *cut) isDisturbed() bool {
	late := map[partitionKey]bool{}
	for _, p := range c.parts {
		start, existed := c.starts[p]
		switch {
		case p.fault != nil:
		case p.topic.deleted || p.topic.unknown != nil:
			return true
		case !existed:
			late[p.key()] = true
		case p.log.Start > start:
			return true
		}
	}
	for _, g := range c.groups {
		for _, o := range g.Offsets {
			if late[partitionKey{o.Topic, o.Partition}] {
				return true
			}
		}
	}
	return false
}
