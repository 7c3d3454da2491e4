package short

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/cli"
)

// FindReaders returns the groups that a change of topics affects.
func FindReaders(ctx context.Context, s *Session, topics ...string) []*group.Status {
	readers, err := group.Readers(ctx, s.Client, topics...)
	if err != nil {
		s.Hint("not all groups could be checked: %v", err)
	}
	return readers
}

// Growth is the partitions that are added to a topic.
type Growth struct {
	Topic    string
	From, To int32
}

func (gr Growth) ids() (ids []int32) {
	for id := gr.From; id < gr.To; id++ {
		ids = append(ids, id)
	}
	return ids
}

func (gr Growth) seekCommand(id string) string {
	return group.FormatSeekToStart(id, gr.Topic, gr.ids())
}

// PreviewGroups returns the groups that are to get offsets from the command, because Apache Kafka's coordinator gives
// them none. The others are left to their coordinators.
func (gr Growth) PreviewGroups(ctx context.Context, s *Session, leave bool) []*group.Status {
	readers := FindReaders(ctx, s, gr.Topic)
	idle, others := group.SplitIdle(readers)
	if leave {
		idle, others = nil, readers
	}
	if len(others) > 0 {
		s.Errorf("Note that %s.", group.StartNote(others))
	}
	if len(idle) == 0 {
		return nil
	}
	const note = "These groups get offset 0 in the new partitions, so that they skip no records: %s."
	s.Errorf(note, cli.Some(group.IDs(idle)))
	return idle
}

// StartGroups gives the groups from PreviewGroups their offsets, once the partitions exist.
func (gr Growth) StartGroups(ctx context.Context, s *Session, idle []*group.Status) {
	for _, g := range idle {
		// This does not fail the command, because a script that retried it would add more partitions.
		if err := gr.startGroup(ctx, s.Client, g.Listed); err != nil {
			s.Errorf("Warning: group %s got no offsets, and may skip records: %v", g.ID, err)
			s.Hint("run: %s", gr.seekCommand(g.ID))
		}
	}
}

// startGroup commits offset 0 in the new partitions, unless the group has begun to read them.
func (gr Growth) startGroup(ctx context.Context, c *client.Client, l group.Listed) error {
	const timeout = 5 * time.Second
	g, err := group.ReadIdle(ctx, c, l, timeout)
	if err != nil {
		return err
	}
	starts := group.Offsets{}
	for _, id := range gr.ids() {
		if p := (client.Partition{Topic: gr.Topic, Partition: id}); g.Offset(p) < 0 {
			starts[p] = 0
		}
	}
	Await(ctx, func() bool { // its coordinator may not know the partitions yet
		err = g.Reset(ctx, c, nil, starts)
		return !errors.Is(err, kerr.UnknownTopicOrPartition)
	})
	return err
}

// PrintRecovery prints the commands that do the work of StartGroups. It must precede the growth, because a later run
// cannot tell an interruption from a group that leaves partitions out on purpose.
func (gr Growth) PrintRecovery(s *Session, idle []*group.Status) {
	for _, g := range idle {
		s.Hint("if this run is interrupted after adding the partitions, run: %s", gr.seekCommand(g.ID))
	}
}
