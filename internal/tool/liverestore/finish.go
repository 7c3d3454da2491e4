package liverestore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/backup"
	"weir/internal/cli"
	"weir/internal/mirror/survey"
	"weir/internal/tool/internal/backupcli"
)

// finish does the work that restores have left in their groups. It needs no link, and so works with Apache Kafka.
func (s *session) finish(ctx context.Context) (err error) {
	s.view, err = s.reader.ReadSource(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(s.o.Topics, s.o.Exclude) {
		if !slices.ContainsFunc(s.view.Topics, func(t survey.Topic) bool { return isNamed(&t, name) }) {
			return cli.Failf("the cluster has no topic %.300q; restore it first, without --finish", name)
		}
	}
	isStarting, err := s.startShareGroups(ctx)
	if err != nil {
		return err
	}
	if isStarting {
		s.Println("The retention stays off, because these groups have not read the restored records yet. " +
			"Run this command with --execute before you start their consumers, and again once they have caught up.")
		return nil
	}
	return s.restoreRetentions(ctx)
}

func isNamed(t *survey.Topic, names ...string) bool {
	return slices.Contains(names, t.Name) || slices.Contains(names, t.ID.String())
}

// readPending returns the offsets that one of the restores' groups has in the chosen topics.
func (s *session) readPending(ctx context.Context, id string) (offsets []backup.Offset, _ error) {
	commits, err := group.Committed(ctx, s.client, id)
	if err != nil {
		return nil, fmt.Errorf("group %q cannot be read: %w", id, err)
	}
	for _, p := range group.Sorted(commits) {
		switch t := s.view.Topic(p.Topic); {
		case t == nil, isNamed(t, s.o.Exclude...), !s.o.isWhole() && !isNamed(t, s.o.Topics...):
		case !t.Mirror.Writable():
			s.Printf("Topic %s is left out, because it is still being copied.\n", t.Name)
		case commits[p].Metadata != backupcli.BindToTopic(commits[p].Metadata, t.ID):
			s.Printf("Topic %s is left out, because the offset of group %q does not name its id.\n", t.Name, id)
		default:
			offsets = append(offsets, backup.Offset{
				Topic: p.Topic, Partition: p.Partition, Offset: commits[p].Offset, Metadata: commits[p].Metadata,
			})
		}
	}
	return offsets, nil
}

// deletePending leaves the emptied group to expire, because another restore may be adding to it.
func (s *session) deletePending(ctx context.Context, id string, o backup.Offset) error {
	req := &kmsg.OffsetDeleteRequest{Group: id, Topics: []kmsg.OffsetDeleteRequestTopic{{
		Topic: o.Topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: o.Partition}},
	}}}
	_, err := client.SendWhole[kmsg.Response](ctx, s.client, "deleteConsumerGroupOffsets", client.Routed, req)
	if err != nil {
		return fmt.Errorf("the offset of group %q in %s cannot be deleted: %w", id, partitionOf(o), err)
	}
	return nil
}

func (s *session) readShareGroups(ctx context.Context) (groups []backup.Group, _ error) {
	listed, err := group.List(ctx, s.client, group.Filter{})
	if err != nil {
		return nil, fmt.Errorf("the groups cannot be listed: %w", err)
	}
	for _, l := range listed {
		id, isPending := strings.CutPrefix(l.ID, backupcli.SharePrefix)
		if !isPending {
			continue
		}
		offsets, err := s.readPending(ctx, l.ID)
		if err != nil {
			return nil, err
		}
		if len(offsets) > 0 {
			groups = append(groups, backup.Group{ID: id, Share: true, Offsets: offsets})
		}
	}
	return groups, nil
}

// startShareGroups sets the start offsets that an offline restore has left. It reports whether a group awaited them.
func (s *session) startShareGroups(ctx context.Context) (bool, error) {
	groups, err := s.readShareGroups(ctx)
	if err != nil {
		return false, err
	}
	states, err := s.compareGroups(ctx, groups)
	if err != nil {
		return false, err
	}
	s.printGroups(states)
	// A group that has members gets its positions in a later run, and needs the records until then.
	isStarting := slices.ContainsFunc(states, func(g groupState) bool { return len(g.missing) > 0 })
	if !s.o.Execute {
		return isStarting, nil
	}
	states, err = s.setPositions(ctx, groups)
	for _, g := range states {
		if g.err != nil || len(g.missing) > 0 {
			s.reportGroups([]groupState{g})
			continue
		}
		for _, o := range g.Offsets {
			if err := s.deletePending(ctx, backupcli.SharePrefix+g.ID, o); err != nil {
				return false, err
			}
		}
	}
	return isStarting, err
}
