package plan

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Snapshot is the groups' offsets at the source, and the ends that its partitions had afterwards.
type Snapshot struct {
	At        time.Time
	Offsets   map[string][]Offset
	Ends      Ends
	Reversals Reversals // of the mirrors that have to reach Ends
}

// Reversals has the SinceMs of the mirrors that began by dropping records.
type Reversals map[uuid.UUID]int64

// FindReversals returns those among some mirrors.
func FindReversals(mirrors []Mirror) Reversals {
	found := Reversals{}
	for _, m := range mirrors {
		if m.State.Starts != nil {
			found[m.Topic.ID] = m.State.SinceMs
		}
	}
	return found
}

// Barrier holds offsets back until the mirrors have all records that were written before them. Otherwise an application would
// resume, after a failover, beyond inputs whose results are lost. Nothing shows which topics a group writes to, so all count.
// The zero value has passed nothing.
type Barrier struct {
	// PassedAt and Reversals are those of the last snapshot that has passed.
	PassedAt  time.Time
	Reversals Reversals
	passed    map[string]Committed
	waiting   *Snapshot
}

// Advance passes the newest snapshot that the mirrors have reached, and names a partition that has not reached next, if any. A
// waiting snapshot is not replaced, because a mirror that always lags would never reach the newest.
func (b *Barrier) Advance(next Snapshot, mirrors []Mirror, statuses map[string][]mirror.Status) (behind string) {
	switch behind = findBehind(next.Ends, next.Ends, mirrors, statuses); {
	case behind == "":
		b.Pass(next)
	case b.waiting == nil:
		b.waiting = &next
	case findBehind(b.waiting.Ends, next.Ends, mirrors, statuses) == "":
		b.Pass(*b.waiting)
		b.waiting = &next
	}
	return behind
}

// Pass makes a snapshot's offsets the highest that may be stored.
func (b *Barrier) Pass(s Snapshot) {
	*b = Barrier{PassedAt: s.At, Reversals: s.Reversals}
	for group, offsets := range s.Offsets {
		for _, o := range offsets {
			b.Allow(group, o)
		}
	}
}

// Allow passes a single offset.
func (b *Barrier) Allow(group string, o Offset) {
	if b.passed == nil {
		b.passed = map[string]Committed{}
	}
	if b.passed[group] == nil {
		b.passed[group] = Committed{}
	}
	b.passed[group][o.PartitionID] = o
}

// Limit lowers an offset to the one that has passed, and reports whether there is one for this state of the topic. It does not
// lower it below the log's start, where a consumer would be reset.
func (b *Barrier) Limit(group string, o Offset, logStart int64) (Offset, bool) {
	passed, ok := b.passed[group][o.PartitionID]
	if !ok || passed.Generation != o.Generation {
		return o, false
	}
	if passed.Offset < logStart {
		passed.Offset, passed.Metadata = logStart, ""
	}
	if passed.Offset < o.Offset {
		return passed, true
	}
	return o, true
}

// findBehind names a partition that has not reached its end, or the current one if the source has lost records since. It leaves
// out those that wait for an operator, which report that themselves.
func findBehind(ends, current Ends, mirrors []Mirror, statuses map[string][]mirror.Status) string {
	for _, m := range mirrors {
		if slices.ContainsFunc(statuses[m.Topic.Name], Differs) {
			continue
		}
		copied, stopped := Ends{}, map[int32]bool{}
		for _, s := range statuses[m.Topic.Name] {
			copied.AddStatus(m, s)
			stopped[s.Partition] = s.Stop.Cause != "" || s.Retry.Cause == mirror.Denied
		}
		for _, p := range m.Source.Partitions {
			id := image.PartitionID{Topic: m.Topic.ID, Partition: p.Partition}
			if !stopped[p.Partition] && copied[id] < min(ends[id], current[id]) {
				return fmt.Sprintf("%s-%d", m.Topic.Name, p.Partition)
			}
		}
	}
	return ""
}
