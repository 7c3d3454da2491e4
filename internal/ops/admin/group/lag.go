package group

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
)

// Position is how far a group has read a partition. What is unknown is -1.
type Position struct {
	Offset int64 // committed, or a share group's start offset
	End    int64
	Lag    int64 // without an offset it is unknown, unless the partition is empty
	Lost   int64 // the part of Lag that has been deleted
	// Skipped is how many offsets after the lost ones hold nothing to deliver. Measure takes them off Lag.
	Skipped int64
	// Retained is how many records a partition without an offset holds. The group reads all or none of them, depending on
	// its consumers' auto.offset.reset. It is 0 for a partition with an offset.
	Retained int64
}

// Next returns the offset of the first record that waits for the group, as far as it is known.
func (at Position) Next() int64 { return at.Offset + at.Lost + at.Skipped }

var noPosition = Position{Offset: -1, End: -1, Lag: -1, Retained: -1}

// Lag returns the sum of the known lags, or -1 if none is known. It is a lower bound unless LagComplete is true.
func (s *Status) Lag() int64 {
	sum := int64(-1)
	for _, p := range s.Positions {
		if p.Lag >= 0 {
			sum = max(sum, 0) + p.Lag
		}
	}
	return sum
}

// Lost returns how many of the group's unread records have been deleted.
func (s *Status) Lost() (sum int64) {
	for _, p := range s.Positions {
		sum += p.Lost
	}
	return sum
}

// LagComplete reports whether Lag covers every partition of the group's topics.
func (s *Status) LagComplete() bool {
	for _, p := range s.Positions {
		if p.Lag < 0 {
			return false
		}
	}
	return s.OffsetsErr == nil && s.LagErr == nil
}

// Uncommitted counts the partitions that hold records but have no offset, and their records. Lag leaves them out.
func (s *Status) Uncommitted() (partitions int, records int64) {
	for _, p := range s.Positions {
		if p.Retained > 0 {
			partitions, records = partitions+1, records+p.Retained
		}
	}
	return partitions, records
}

func (s *Status) addPartition(p client.Partition) {
	if _, ok := s.Positions[p]; !ok {
		s.Positions[p] = noPosition
	}
}

func (s *Status) topics() map[string]bool {
	names := map[string]bool{}
	for p := range s.Positions {
		names[p.Topic] = true
	}
	return names
}

// addPartitions gives each group a position in every partition of the topics that it has offsets or assignments for.
// It returns the ids of those topics.
func (s survey) addPartitions(ctx context.Context) map[string]uuid.UUID {
	names := map[string]bool{}
	for _, g := range s.groups {
		for _, m := range g.Members {
			for _, p := range m.Assigned {
				g.addPartition(p)
			}
		}
		if len(s.topics) > 0 {
			maps.DeleteFunc(g.Positions, func(p client.Partition, _ Position) bool { return !slices.Contains(s.topics, p.Topic) })
		}
		maps.Copy(names, g.topics())
	}
	if len(names) == 0 {
		return nil
	}
	ids := map[string]uuid.UUID{}
	counts, failed := map[string]int{}, map[string]error{}
	resp, err := s.c.Metadata(ctx, "listTopics", slices.Collect(maps.Keys(names))...)
	if err == nil {
		for _, t := range resp.Topics {
			if t.Topic != nil {
				ids[*t.Topic] = t.TopicID
				counts[*t.Topic], failed[*t.Topic] = len(t.Partitions), client.Refused(t.ErrorCode, nil)
			}
		}
	}
	for _, g := range s.groups {
		for topic := range g.topics() {
			g.LagErr = cmp.Or(g.LagErr, err, failed[topic])
			for n := range int32(counts[topic]) {
				g.addPartition(client.Partition{Topic: topic, Partition: n})
			}
		}
	}
	return ids
}

// readEnds comes last, so that a group that keeps up is not seen ahead of the log.
func (s survey) readEnds(ctx context.Context) {
	all := map[client.Partition]bool{}
	for _, g := range s.groups {
		for p := range g.Positions {
			all[p] = true
		}
	}
	var starts Offsets
	var noStart map[client.Partition]error
	var startsErr error
	var wg sync.WaitGroup
	wg.Go(func() {
		starts, noStart, startsErr = ListOffsets(ctx, s.c, slices.Collect(maps.Keys(all)), Earliest)
	})
	ends, noEnd, endsErr := ListOffsets(ctx, s.c, slices.Collect(maps.Keys(all)), Latest)
	wg.Wait()
	for _, g := range s.groups {
		for p, at := range g.Positions {
			start, hasStart := starts[p]
			end, hasEnd := ends[p]
			if hasEnd {
				at.End = end
			}
			if at.Offset >= 0 && hasStart && hasEnd {
				at.Lost = lag.Backlog{Offset: at.Offset, Start: start, End: end}.CountLost()
			}
			switch {
			case at.Offset >= 0 && g.Kind() == ShareKind: // its broker leaves out the records that are acknowledged
			case at.Offset >= 0 && hasStart && hasEnd:
				at.Lag = max(0, end-at.Offset)
			case hasStart && hasEnd:
				if at.Retained = max(0, end-start); at.Retained == 0 {
					at.Lag = 0
				}
			default:
				g.LagErr = cmp.Or(noEnd[p], noStart[p], endsErr, startsErr, ErrNoPartition)
			}
			g.Positions[p] = at
		}
	}
}

// confirmLosses reads the offsets of the groups with lost records again, because a group may have committed after they
// were read. Kafka Streams deletes records right after their commit. Without a response, the loss stands.
func (s survey) confirmLosses(ctx context.Context, timeout time.Duration) {
	later := survey{c: s.c, groups: map[string]*Status{}, ids: map[Kind][]string{}}
	for id, g := range s.groups {
		if g.Lost() > 0 {
			later.groups[id] = &Status{Positions: map[client.Partition]Position{}}
			later.ids[g.Kind()] = append(later.ids[g.Kind()], id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for kind, ids := range later.ids {
		read := later.readCommits
		if kind == ShareKind {
			read = later.readStarts
		}
		for some := range slices.Chunk(ids, groupsAtOnce) {
			if err := read(ctx, some); err != nil {
				break
			}
		}
	}
	for id, g := range later.groups {
		s.groups[id].dropPassedLosses(g.Positions)
	}
}

// dropPassedLosses moves the positions to their logs' starts where later ones have reached those.
func (s *Status) dropPassedLosses(later map[client.Partition]Position) {
	for p, at := range s.Positions {
		if now, ok := later[p]; ok && at.Lost > 0 && now.Offset >= at.Next() {
			s.Positions[p] = Position{Offset: at.Next(), End: at.End, Lag: min(at.Lag, at.End-at.Next())}
		}
	}
}
