package group

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/cli"
	"weir/internal/cli/amount"
	"weir/internal/tool/internal/short"
)

// Move says where a group goes: exactly one of To, Offset and Shift is set.
type Move struct {
	To     string // start, end or a time
	Offset *int64
	Shift  *int64
	Topics []string // "orders" or "orders:0,2"; none for all that the group reads
}

// maxShift keeps the sum of an offset and a shift from overflowing.
const maxShift = 1 << 61

func (m Move) target(s *short.Session, id string, before group.Offsets) (*group.Target, error) {
	switch {
	case m.Offset != nil:
		return group.NewTarget("to-offset", *m.Offset), nil
	case m.Shift != nil:
		wanted := group.Offsets{}
		for _, p := range group.Sorted(before) {
			if before[p] < 0 {
				return nil, cli.Failf("the group has no offset in %s to shift", p)
			}
			wanted[p] = before[p] + min(max(*m.Shift, -maxShift), maxShift)
		}
		return group.NewFileTarget(group.Plan{id: wanted}), nil
	case m.To == "start", m.To == "earliest":
		return group.NewTarget("to-earliest", 0), nil
	case m.To == "end", m.To == "latest":
		return group.NewTarget("to-latest", 0), nil
	}
	now := time.Now()
	at, err := amount.Time(m.To, now)
	if err != nil {
		return nil, cli.Misusef("the position is start, end or a time, and an offset needs --offset; %v", err)
	}
	if err := amount.CheckFuture(m.To, now); err != nil {
		return nil, cli.Misuse(err.Error())
	}
	s.Errorf("The time is %s.", amount.DescribeTime(at, now))
	return group.NewTarget("to-datetime", at.UnixMilli()), nil
}

// scope returns the partitions that move, with their offsets or -1.
func (m Move) scope(ctx context.Context, c *client.Client, g *group.Status) (group.Offsets, error) {
	isInput := func(topic string) bool { return g.Kind() != group.StreamsKind || slices.Contains(g.Inputs, topic) }
	before := group.Offsets{}
	if len(m.Topics) == 0 {
		for p, at := range g.Positions {
			if isInput(p.Topic) && (m.Shift == nil || at.Offset >= 0) {
				before[p] = at.Offset
			}
		}
		if len(before) == 0 {
			return nil, cli.Failf("group %s has no offsets; name a topic with --topic", g.ID)
		}
		return before, cmp.Or(checkLeaders(ctx, c, before), g.LagErr) // after a LagErr, the positions may lack partitions
	}
	chosen, err := group.ParseTopics(m.Topics)
	if err != nil {
		return nil, err
	}
	for _, one := range chosen {
		t, err := short.FindTopic(ctx, c, one.Name)
		if err != nil {
			return nil, err
		}
		if !isInput(t.Name) {
			return nil, cli.Failf("%s is not an input topic of the streams group %s", t.Name, g.ID)
		}
		partitions, err := short.Partitions(t, one.Partitions)
		if err != nil {
			return nil, err
		}
		for _, p := range partitions {
			before[p.Name()] = g.Offset(p.Name())
		}
	}
	return before, checkLeaders(ctx, c, before)
}

// checkLeaders refuses partitions that are offline, because only a leader knows their offsets.
func checkLeaders(ctx context.Context, c *client.Client, scope group.Offsets) error {
	var offline []admin.Partition
	for _, one := range client.ByTopic(group.Sorted(scope)) {
		t, err := admin.DescribeTopic(ctx, c, one.Name)
		if err != nil {
			return err
		}
		for _, p := range t.Partitions {
			if _, moves := scope[p.Name()]; moves && p.Leader < 0 {
				offline = append(offline, p)
			}
		}
	}
	if len(offline) == 0 {
		return nil
	}
	return &cli.Failure{
		Text: "nothing was changed, because there is no leader for " + cli.Some(offline),
		Hint: "weir doctor says why; --topic NAME:NUMBER,… moves the group in other partitions", Code: 1,
	}
}

// Seek previews new offsets for a group without members, and stores exactly those.
func Seek(ctx context.Context, s *short.Session, id string, m Move) error {
	listed, err := find(ctx, s.Client, id)
	if err != nil {
		return err
	}
	if !listed[0].Consumes() {
		return cli.Failf("group %s does not read topics: its protocol is %s", id, listed[0].Protocol)
	}
	g, err := group.ReadIdle(ctx, s.Client, listed[0], brokerTimeout)
	if err != nil {
		return err
	}
	before, err := m.scope(ctx, s.Client, g)
	if err != nil {
		return err
	}
	target, err := m.target(s, id, before)
	if err != nil {
		return err
	}
	after, err := target.Resolve(ctx, s.Client, id, group.Sorted(before))
	if err != nil {
		return err
	}
	if err := preview(s, g, target, before, after); err != nil {
		return err
	}
	if err := s.Confirm(ctx, "move group %s in %s", id, short.Count(len(after), "partition")); err != nil {
		return err
	}
	if g, err = group.ReadIdle(ctx, s.Client, listed[0], brokerTimeout); err != nil {
		return err
	}
	if err := g.Reset(ctx, s.Client, before, after); err != nil {
		return err
	}
	s.Reportf("Moved group %s in %s.", id, short.Count(len(after), "partition"))
	return nil
}

func preview(s *short.Session, g *group.Status, target *group.Target, before, after group.Offsets) error {
	table := cli.Table{Columns: []string{"topic", "partition", "old", "new", "change"}}
	var skipped, repeated int64
	for _, p := range group.Sorted(after) {
		var change any
		if before[p] >= 0 {
			change = after[p] - before[p]
			skipped, repeated = skipped+max(after[p]-before[p], 0), repeated+max(before[p]-after[p], 0)
		}
		table.Add(p.Topic, p.Partition, short.Number(before[p]), after[p], change)
	}
	if skipped > 0 {
		s.Errorf("The group will skip up to %s.", short.Count(skipped, "unread record"))
	}
	if repeated > 0 {
		s.Errorf("The group will read up to %s again.", short.Count(repeated, "record"))
	}
	if n := len(target.Clamped); n > 0 {
		s.Hint("in %s the offset is outside the log, so the nearest one is used", short.Count(n, "partition"))
	}
	if n := len(target.Moved); n > 0 {
		s.Hint("in %s no record is that recent, so the end is used", short.Count(n, "partition"))
	}
	if g.Kind() == group.StreamsKind {
		s.Hint("the application's state stores and internal topics are not reset; weir streams-application-reset does that")
	}
	return s.Print(table)
}

// Delete deletes groups with their offsets. It deletes none unless all exist and have no members.
func Delete(ctx context.Context, s *short.Session, ids []string) error {
	listed, err := find(ctx, s.Client, ids...)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"group", "type", "topics"}}
	for _, l := range listed {
		g, err := group.ReadIdle(ctx, s.Client, l, brokerTimeout)
		if err != nil {
			return cli.Wrap("nothing was deleted; "+l.ID+": ", err)
		}
		table.Add(l.ID, l.Kind(), topicsOf(g))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	if err := s.Confirm(ctx, "delete %s and all offsets", short.Count(len(listed), "group")); err != nil {
		return err
	}
	for _, l := range listed {
		if err := group.Delete(ctx, s.Client, l.ID); err != nil {
			return cli.Wrap("deleting group "+l.ID+": ", err)
		}
		s.Reportf("Deleted group %s.", l.ID)
	}
	return nil
}
