package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/admin/reader"
	"weir/internal/cli"
	"weir/internal/cli/amount"
	"weir/internal/tool/internal/short"
)

const groupTimeout = 5 * time.Second

// findReaders returns the groups that a change of topics affects.
func findReaders(ctx context.Context, s *short.Session, topics ...string) []*group.Status {
	readers, err := group.Readers(ctx, s.Client, topics...)
	if err != nil {
		s.Hint("not all groups could be checked: %v", err)
	}
	return readers
}

// warnOfUnread names the groups that have yet to read records between the start of each extent and its position.
func warnOfUnread(ctx context.Context, s *short.Session, topic string, deleted []reader.Extent) {
	for _, g := range findReaders(ctx, s, topic) {
		var unread int64
		for _, e := range deleted {
			if e.Err == nil {
				unread += max(e.At-max(e.Low, g.Offset(client.Partition{Topic: topic, Partition: e.Partition})), 0)
			}
		}
		if unread > 0 {
			s.Errorf("Group %s loses up to %s.", g.ID, short.Count(unread, "unread record"))
		}
	}
}

// warnOfReaders names the groups of topics that are about to be deleted.
func warnOfReaders(ctx context.Context, s *short.Session, topics []string) {
	for _, g := range findReaders(ctx, s, topics...) {
		_, uncommitted := g.Uncommitted()
		unread := "up to " + short.Count(max(g.Lag(), 0)+uncommitted, "unread record")
		if g.LagErr != nil {
			unread = "an unknown number of unread records"
		}
		s.Errorf("Group %s, with %s, loses its offsets there and %s.", g.ID, short.Count(len(g.Members), "member"), unread)
	}
}

// previewRetention says which records a shorter retention.ms gives up at once.
func previewRetention(ctx context.Context, s *short.Session, name string, current []short.Setting, edits []short.Edit) error {
	var before, after admin.Cleanup
	set := func(c *admin.Cleanup, key string, value *string) {
		if value != nil && (key == "retention.ms" || key == "cleanup.policy") {
			c.Set(key, *value)
		}
	}
	for _, setting := range current {
		set(&before, setting.Name, setting.Value)
	}
	after = before
	for _, edit := range edits {
		set(&after, edit.Key, edit.Value)
	}
	now, expires := time.Now(), func(c admin.Cleanup) bool { return c.Delete && c.RetentionMs >= 0 }
	if !expires(after) || after.RetentionMs > now.UnixMilli() || expires(before) && after.RetentionMs >= before.RetentionMs {
		return nil
	}
	t, err := short.FindTopic(ctx, s.Client, name)
	if err != nil {
		return err
	}
	oldest := time.UnixMilli(now.UnixMilli() - after.RetentionMs)
	s.Errorf("The retention will reach back to %s.", amount.DescribeTime(oldest, now))
	bounded, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	extents := locate(bounded, s, t, t.Partitions, reader.Position{Time: &oldest})
	if i := slices.IndexFunc(extents, func(e reader.Extent) bool { return e.Err != nil }); i >= 0 {
		s.Hint("not all partitions could be checked for unread records; %s: %v", t.Partitions[i], extents[i].Err)
	}
	warnOfUnread(ctx, s, name, extents)
	return nil
}

// growth is the partitions that are added to a topic.
type growth struct {
	topic    string
	from, to int32
}

func (gr growth) ids() (ids []int32) {
	for id := gr.from; id < gr.to; id++ {
		ids = append(ids, id)
	}
	return ids
}

func (gr growth) seekCommand(id string) string {
	return fmt.Sprintf("weir group seek %s start --topic %s:%s", cli.Quote(id), gr.topic, cli.Join(gr.ids(), ","))
}

// previewGroups returns the groups that are to get offsets. A running group gets them from its coordinator.
func (gr growth) previewGroups(ctx context.Context, s *short.Session, leave bool) []*group.Status {
	idle, running := group.SplitIdle(findReaders(ctx, s, gr.topic))
	if len(running) > 0 {
		s.Errorf("Note that %s.", group.RunningNote(running))
	}
	if len(idle) == 0 {
		return nil
	}
	if leave {
		s.Errorf("Warning: %s.", group.SkipWarning(idle))
		s.Hint("to read those records, run afterwards: %s", gr.seekCommand(idle[0].ID))
		return nil
	}
	const note = "These groups get offset 0 in the new partitions, so that they skip no records: %s."
	s.Errorf(note, cli.Some(group.IDs(idle)))
	return idle
}

// startGroup commits offset 0 in the new partitions, unless the group has begun to read them.
func (gr growth) startGroup(ctx context.Context, c *client.Client, l group.Listed) error {
	g, err := group.ReadIdle(ctx, c, l, groupTimeout)
	if err != nil {
		return err
	}
	starts := group.Offsets{}
	for _, id := range gr.ids() {
		if p := (client.Partition{Topic: gr.topic, Partition: id}); g.Offset(p) < 0 {
			starts[p] = 0
		}
	}
	await(ctx, func() bool { // its coordinator may not know the partitions yet
		err = g.Reset(ctx, c, nil, starts)
		return !errors.Is(err, kerr.UnknownTopicOrPartition)
	})
	return err
}
