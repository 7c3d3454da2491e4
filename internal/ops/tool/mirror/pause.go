package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

func (s *session) pause(ctx context.Context) error {
	link, topics, selects, err := s.selectTopics()
	if err != nil {
		return err
	}
	if selects == nil {
		if phase := s.view.LinkPhase(link); phase != string(mirror.Mirroring) && phase != string(mirror.Paused) {
			return withHint(fmt.Errorf("link %s cannot be paused, because its state is %s", link.Name, phase), "--describe shows its topics")
		}
		if err := s.setPaused(ctx, link, true); err != nil {
			return err
		}
		s.Reportf("Paused link %s. It does not see the source's new records, and the source may delete them before they are copied.", link.Name)
		return nil
	}
	var changes []mirror.Topic
	for _, t := range topics {
		if t.Mirror.State == mirror.Mirroring {
			changes = append(changes, t.Mirror.Next(mirror.Paused))
		} else if t.Mirror.State != mirror.Paused {
			s.Errorf("%s is not paused, because its state is %s.", t, s.view.State.Summarize(t.Mirror).Phase())
		}
	}
	if err := s.change(ctx, changes); err != nil {
		return err
	}
	s.Reportf("Paused %s.", cli.Count(len(changes), "topic"))
	return nil
}

func (s *session) setPaused(ctx context.Context, link *mirror.Link, paused bool) error {
	if link.Paused == paused {
		return nil
	}
	return s.changeLink(ctx, link, func(next *mirror.Link) { next.Paused = paused })
}

// changeLink stores a change, and waits until it can be read.
func (s *session) changeLink(ctx context.Context, link *mirror.Link, change func(*mirror.Link)) error {
	next := link.Next()
	change(&next)
	if err := s.writeLink(ctx, next); err != nil {
		return err
	}
	return s.await(ctx, func() bool {
		stored := s.view.State.Link(link.Name)
		return stored == nil || stored.Counter >= next.Counter
	})
}

// change stores the states of topics, and waits until the leaders that report have acted on them.
func (s *session) change(ctx context.Context, changes []mirror.Topic) error {
	if _, err := cutover.Store(ctx, s.reader, nil, changes); err != nil {
		return err
	}
	counters := map[uuid.UUID]int64{}
	for _, t := range changes {
		counters[t.ID] = t.Counter
	}
	return s.await(ctx, func() bool {
		return !slices.ContainsFunc(s.view.Mirrors(s.o.Name), func(t survey.Topic) bool {
			return t.Mirror.Counter < counters[t.ID] ||
				slices.ContainsFunc(t.Partitions, func(p survey.Partition) bool { return p.Status != nil && p.Status.Counter < counters[t.ID] })
		})
	})
}

func (s *session) resume(ctx context.Context) error {
	link, topics, selects, err := s.selectTopics()
	if err != nil {
		return err
	}
	if selects != nil && link.Paused {
		return withHint(errors.New("the whole link is paused"), "resume it without --topics")
	}
	if !link.Paused && len(topics) > 0 && countActive(topics) == 0 {
		return withHint(errors.New("the topics have ended, and take writes here"), endedAdvice)
	}
	if s.o.AcceptGaps {
		gaps := gapTable(topics)
		if len(gaps.Rows) == 0 {
			s.Errorf("No partition has stopped at a gap that can be accepted.")
		}
		if err := s.Print(gaps); err != nil || s.announcePreview("continue without these records") {
			return err
		}
	}
	var changes []mirror.Topic
	for _, t := range topics {
		if next := cutover.Resume(t, s.o.AcceptGaps); next != nil {
			changes = append(changes, *next)
		}
	}
	if err := s.change(ctx, changes); err != nil {
		return err
	}
	if err := s.setPaused(ctx, link, false); err != nil {
		return err
	}
	if link.Paused {
		s.Reportf("Resumed link %s.", link.Name)
	} else {
		s.Reportf("Resumed %s.", cli.Count(len(changes), "topic"))
	}
	if slices.ContainsFunc(topics, func(t survey.Topic) bool { return slices.ContainsFunc(t.Partitions, cutover.HasGap) }) && !s.o.AcceptGaps {
		s.Hint("a partition whose tombstones the source may have removed stops again; --accept-gaps lets it continue without them")
	} else if survey.Summarize(topics...).Stopped > 0 {
		s.Hint("a partition stops again if its cause remains; --describe shows that")
	}
	return nil
}

func gapTable(topics []survey.Topic) cli.Table {
	table := cli.Table{Columns: []string{"topic", "partition", "end", "sourceStart", "cause", "problem"}}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if cutover.HasGap(p) {
				table.Add(t.Name, p.ID, p.Status.End, short.Number(p.Status.SourceStart), p.Status.Stop.Cause, p.Status.Stop.Message)
			}
		}
	}
	return table
}
