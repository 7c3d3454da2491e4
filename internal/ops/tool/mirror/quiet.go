package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// checkQuiet refuses a plan if one of the topics that it would truncate gets a record within the quiet period.
func (s *session) checkQuiet(ctx context.Context, plan []cutover.Reversal) error {
	if s.o.Quiet == 0 {
		return nil
	}
	s.Status("checking that the topics are not being written …")
	defer s.Status("")
	before, err := s.readEnds(ctx, plan)
	if err != nil || len(before) == 0 {
		return err
	}
	for left, pause := s.o.Quiet, 250*time.Millisecond; left > 0; left, pause = left-pause, 2*pause {
		clock.Sleep(ctx, clock.System{}, min(pause, left))
		ends, err := s.readEnds(ctx, plan)
		if err != nil {
			return err
		}
		var written []string
		for _, r := range plan {
			if !maps.Equal(before[r.Topic], ends[r.Topic]) {
				written = append(written, r.Topic+": it is being written")
			}
		}
		if s.warnOfFirst(written); written != nil {
			return withHint(fmt.Errorf("clients still write to %s here, so nothing was changed",
				cli.Count(len(written), "topic")),
				s.directionAdvice()+"; otherwise stop the producers here, and run the command again")
		}
	}
	return context.Cause(ctx)
}

// readEnds returns the high watermarks of the planned topics that still take writes.
func (s *session) readEnds(ctx context.Context, plan []cutover.Reversal) (map[string]map[int32]admin.Offset, error) {
	ends := map[string]map[int32]admin.Offset{}
	plan = slices.DeleteFunc(slices.Clone(plan), func(r cutover.Reversal) bool { return r.Begun })
	read, err := admin.CallEach(plan, func(r cutover.Reversal) (map[int32]admin.Offset, error) {
		offsets := admin.LeaderOffsets(ctx, s.Client, s.listPartitions(r.Topic), admin.HighWatermark)
		for id, end := range offsets {
			if end.Err != nil {
				return nil, fmt.Errorf("it is not known whether %s-%d is being written: %w", r.Topic, id, end.Err)
			}
		}
		return offsets, nil
	})
	if err != nil {
		return nil, err
	}
	for i, r := range plan {
		ends[r.Topic] = read[i]
	}
	return ends, nil
}

func (s *session) listPartitions(topic string) (partitions []admin.Partition) {
	for _, p := range s.view.Topic(topic).Partitions {
		partitions = append(partitions, admin.Partition{Topic: topic, ID: p.ID, Leader: p.Leader})
	}
	return partitions
}
