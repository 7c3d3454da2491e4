package group

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Move says where a group goes: exactly one of To, Offset and Shift is set.
type Move struct {
	To     string // start, end or a time
	Offset *int64
	Shift  *int64
	Topics []string // "orders" or "orders:0,2"; none for all that the group reads
	// IsStuck is for a group whose members may keep restarting. Its move is refused if the offsets change after the
	// preview, whether or not it has members by then.
	IsStuck bool
}

// MaxShift keeps the sum of an offset and a shift from overflowing.
const MaxShift = 1 << 61

// Reset is new offsets for a group.
type Reset struct {
	admin.Preview
	Listed
	Before, After Offsets   // -1 for none
	Time          time.Time // that the group moves to, or zero
	Distance
	IsRunning bool // its members will be removed, so that they join again and read the new offsets

	isStuck bool
	timeout time.Duration
}

// Distance is what a reset changes, in records that the logs hold. Markers and compacted records count too.
type Distance struct {
	Skipped  int64 // unread; where the group has no offset, that is all records
	Repeated int64
	Lost     int64 // unread and deleted already, so that no reset brings them back
}

// add counts one partition, whose log is from start to end. before is -1 for no offset.
func (d *Distance) add(before, after, start, end int64) {
	next := min(max(before, start), end)
	d.Skipped += max(after-next, 0)
	d.Repeated += max(next-after, 0)
	if before >= 0 {
		d.Lost += max(start-before, 0)
	}
}

// PlanReset plans a move. timeout bounds each wait for the group's brokers.
func PlanReset(ctx context.Context, c *client.Client, l Listed, m Move, timeout time.Duration) (*Reset, error) {
	if !l.Consumes() {
		return nil, admin.Refusef("group %s does not read topics: its protocol is %s", l.ID, l.Protocol)
	}
	g, err := readMovable(ctx, c, l, timeout)
	if err != nil {
		return nil, err
	}
	plan := &Reset{Listed: l, IsRunning: len(g.Members) > 0, isStuck: m.IsStuck, timeout: timeout}
	if plan.IsRunning {
		plan.Warnf(admin.RiskGroupInUse, "The group is running, with %s. Each loses its partitions and joins again, "+
			"as after a session timeout. A commit at that moment fails, and in partitions that are not moved, "+
			"the records since the last commit are read again.", cli.Count(len(g.Members), "member"))
	}
	if plan.Before, err = m.findScope(ctx, c, g); err != nil {
		return nil, err
	}
	target, err := plan.findTarget(m)
	if err != nil {
		return nil, err
	}
	ps := Sorted(plan.Before)
	// The bounds come first, so that a log that grows meanwhile makes no record seem to be read again.
	starts, err := Known(ctx, c, ps, Earliest)
	if err != nil {
		return nil, err
	}
	ends, err := Known(ctx, c, ps, Latest)
	if err != nil {
		return nil, err
	}
	if plan.After, err = target.Resolve(ctx, c, l.ID, ps); err != nil {
		return nil, err
	}
	for _, p := range ps {
		plan.add(plan.Before[p], plan.After[p], starts[p], ends[p])
	}
	plan.explain(target)
	return plan, nil
}

func (plan *Reset) findTarget(m Move) (*Target, error) {
	switch {
	case m.Offset != nil:
		return NewTarget("to-offset", *m.Offset), nil
	case m.Shift != nil:
		wanted := Offsets{}
		for _, p := range Sorted(plan.Before) {
			if plan.Before[p] < 0 {
				return nil, admin.Refusef("the group has no offset in %s to shift", p)
			}
			wanted[p] = plan.Before[p] + min(max(*m.Shift, -MaxShift), MaxShift)
		}
		return NewFileTarget(Plan{plan.ID: wanted}), nil
	case m.To == "start", m.To == "earliest":
		return NewTarget("to-earliest", 0), nil
	case m.To == "end", m.To == "latest":
		return NewTarget("to-latest", 0), nil
	}
	now := time.Now()
	at, err := amount.Time(m.To, now)
	if err != nil {
		return nil, cli.Misusef("the position is start, end or a time, and an offset needs --offset; %v", err)
	}
	if err := amount.CheckFuture(m.To, now); err != nil {
		return nil, cli.Misuse(err.Error())
	}
	plan.Time = at
	plan.Notef("The time is %s.", amount.DescribeTime(at, now))
	return NewTarget("to-datetime", at.UnixMilli()), nil
}

func (plan *Reset) explain(target *Target) {
	if plan.Skipped > 0 {
		plan.Warnf(admin.RiskSkipsRecords, "The group will skip up to %s.", cli.Count(plan.Skipped, "unread record"))
	}
	if plan.Repeated > 0 {
		plan.Notef("The group will read up to %s again.", cli.Count(plan.Repeated, "record"))
	}
	if plan.Lost > 0 {
		plan.Notef("The group has already lost %s to deletion.", cli.Count(plan.Lost, "unread record"))
	}
	if n := len(target.Clamped); n > 0 {
		plan.Notef("In %s the offset is outside the log, so the nearest one is used.", cli.Count(n, "partition"))
	}
	if n := len(target.Moved); n > 0 {
		plan.Notef("In %s no record is that recent, so the end is used.", cli.Count(n, "partition"))
	}
	if plan.Kind() == StreamsKind {
		plan.Notef("The application's state stores and internal topics are not reset; " +
			"weir streams-application-reset does that.")
	}
}

// IsInput reports whether a reset may move the group in a topic.
func (s *Status) IsInput(topic string) bool {
	return s.Kind() != StreamsKind || slices.Contains(s.Inputs, topic)
}

// findScope returns the partitions that move, with their offsets or -1.
func (m Move) findScope(ctx context.Context, c *client.Client, g *Status) (Offsets, error) {
	chosen, err := ParseTopics(m.Topics)
	if err != nil {
		return nil, cli.Misusef("write partitions as numbers with commas, such as orders:0,2, not as in %.100q",
			cli.Join(m.Topics, " "))
	}
	var incomplete error
	if len(chosen) == 0 {
		chosen, incomplete = g.listMovable(m.Shift != nil), g.LagErr // after a LagErr, it may lack partitions
	}
	if len(chosen) == 0 {
		return nil, admin.Refusef("group %s has no offsets; name a topic with --topic", g.ID)
	}
	before := Offsets{}
	var offline []admin.Partition
	var names []string
	for _, one := range chosen {
		names = append(names, one.Name)
	}
	described, err := admin.DescribeTopics(ctx, c, names...)
	if err != nil {
		return nil, err
	}
	for i, one := range chosen {
		partitions, err := selectPartitions(described[i], one.Partitions)
		if err != nil {
			return nil, err
		}
		if !g.IsInput(one.Name) {
			return nil, admin.Refusef("%s is not an input topic of the streams group %s", one.Name, g.ID)
		}
		for _, p := range partitions {
			before[p.Name()] = g.Offset(p.Name())
			if p.Leader < 0 {
				offline = append(offline, p)
			}
		}
	}
	if len(offline) > 0 { // only a leader knows a log's offsets
		return nil, &cli.Failure{
			Text: "nothing was changed, because there is no leader for " + cli.Some(offline),
			Hint: "weir doctor says why; --topic NAME:NUMBER,… moves the group in other partitions", Code: 1,
		}
	}
	return before, incomplete
}

func (s *Status) listMovable(needsOffset bool) []Topic {
	return client.ByTopic(slices.DeleteFunc(Sorted(s.Positions), func(p client.Partition) bool {
		return !s.IsInput(p.Topic) || needsOffset && s.Offset(p) < 0
	}))
}

func selectPartitions(t admin.Described, ids []int32) ([]admin.Partition, error) {
	if errors.Is(t.Err, admin.ErrNoTopic) {
		return nil, admin.Refusal(t.Err.Error())
	}
	if t.Err != nil {
		return nil, t.Err
	}
	return t.SelectPartitions(ids)
}

// CheckRights fails if the caller is known to lack READ on one of the topics. Brokers authorize each topic by itself,
// so they would store the offsets of the others.
func (plan *Reset) CheckRights(ctx context.Context, c *client.Client) error {
	var names, denied []string
	for _, t := range client.ByTopic(Sorted(plan.After)) {
		names = append(names, t.Name)
	}
	req := client.MetadataRequest(names...)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := client.Send[*kmsg.MetadataResponse](ctx, c, "describeTopics", req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		isHidden := t.ErrorCode == kerr.TopicAuthorizationFailed.Code
		if isHidden || t.AuthorizedOperations > 0 && t.AuthorizedOperations&(1<<kmsg.ACLOperationRead) == 0 {
			denied = append(denied, *cmp.Or(t.Topic, new("")))
		}
	}
	if denied == nil {
		return nil
	}
	slices.Sort(denied)
	return &cli.Failure{
		Text: "nothing was reset, because that needs READ on topic " + cli.Some(denied),
		Code: 1, Cause: kerr.TopicAuthorizationFailed,
	}
}

// Run stores exactly the previewed offsets. A group that had no members must still have none, and its old offsets.
func (plan *Reset) Run(ctx context.Context, c *client.Client) error {
	if err := plan.CheckRights(ctx, c); err != nil {
		return err
	}
	g, err := readMovable(ctx, c, plan.Listed, plan.timeout)
	if err != nil {
		return err
	}
	removesMembers := plan.IsRunning || plan.isStuck && g.CanMoveWhileRunning()
	if !removesMembers && len(g.Members) > 0 {
		return admin.Refusef("the group has members now, which it had not in the preview, so nothing was reset")
	}
	for _, p := range Sorted(plan.Before) {
		if g.Offset(p) != plan.Before[p] && (plan.isStuck || !plan.IsRunning) {
			return admin.Refusef("the offset of %s has changed since the preview, so nothing was reset", p)
		}
	}
	if !removesMembers {
		return g.Store(ctx, c, plan.After)
	}
	err = commitAs(ctx, c, plan.ID, meaning.SeekMember, plan.After.asCommits())
	if errors.Is(err, kerr.UnknownMemberID) {
		return admin.Refusef("nothing was reset: the group's coordinator is Apache Kafka or a Weir before 0.10, " +
			"which cannot move a group that has members; stop them first")
	}
	return err
}
