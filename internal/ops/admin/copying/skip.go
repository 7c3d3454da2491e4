package copying

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/cli"
)

// A skip holds its records in memory. Longer ranges are the job of a copy and a seek.
const mostSkippedRecords, mostSkippedBytes = 10_000, 64 << 20

// SkipOptions say where a group is stuck.
type SkipOptions struct {
	Group     group.Listed
	Partition *client.Partition // nil if only one partition has unread records
	Last      *int64            // the last offset to skip; nil for the group's next record
	KeepIn    string            // the topic for the copies
	Timeout   time.Duration     // of each wait for the group's brokers
}

// Skip moves a group past some records of one partition, after it has written them to a topic as dead letters.
type Skip struct {
	admin.Preview
	Partition client.Partition
	Records   []*kgo.Record

	o        SkipOptions
	reset    *group.Reset
	creation *topic.Creation // nil if the topic for the copies exists
	keeper   target
}

// PlanSkip reads the records that would be skipped.
func PlanSkip(ctx context.Context, c *client.Client, o SkipOptions) (*Skip, error) {
	g := group.Survey(ctx, c, []group.Listed{o.Group}, o.Timeout)[o.Group.ID]
	if err := errors.Join(g.MembersErr, g.OffsetsErr); err != nil {
		return nil, err
	}
	p, err := findStuckPartition(g, o.Partition)
	if err != nil {
		return nil, err
	}
	plan := &Skip{Partition: p, o: o}
	if err := plan.readRecords(ctx, c, g.Offset(p)); err != nil {
		return nil, err
	}
	next := plan.Records[len(plan.Records)-1].Offset + 1
	move := group.Move{Offset: &next, Topics: []string{fmt.Sprintf("%s:%d", p.Topic, p.Partition)}, IsStuck: true}
	plan.reset, err = group.PlanReset(ctx, c, o.Group, move, o.Timeout)
	if err != nil {
		return nil, err
	}
	if plan.reset.Before[p] != g.Offset(p) {
		return nil, admin.Refusef("the group is not stuck: it has just moved on to offset %d", plan.reset.Before[p])
	}
	// The reset counts offsets, of which aborted transactions can have thousands.
	countsOffsets := func(r admin.Risk) bool { return r.Kind == admin.RiskSkipsRecords }
	plan.Notes, plan.Risks = plan.reset.Notes, slices.DeleteFunc(plan.reset.Risks, countsOffsets)
	if o.Group.Kind() == group.ShareKind {
		plan.Warnf(admin.RiskRepeatsRecords, "Later records that the group has already accepted are delivered again.")
	}
	return plan, plan.planKeeper(ctx, c)
}

func findStuckPartition(g *group.Status, chosen *client.Partition) (client.Partition, error) {
	if chosen != nil {
		return *chosen, nil
	}
	if g.LagErr != nil {
		return client.Partition{}, g.LagErr
	}
	behind := slices.DeleteFunc(group.Sorted(g.Positions), func(p client.Partition) bool {
		return g.Positions[p].Lag <= 0
	})
	switch len(behind) {
	case 0:
		return client.Partition{}, admin.Refusef("group %s has no unread records", g.ID)
	case 1:
		return behind[0], nil
	}
	return client.Partition{}, admin.Refusef("the group has unread records in %s; name the partition in which it "+
		"is stuck, as in --topic %s:%d", cli.Some(behind), behind[0].Topic, behind[0].Partition)
}

// readRecords reads from the group's offset on. That may be a transaction's marker, which is no record to skip.
func (plan *Skip) readRecords(ctx context.Context, c *client.Client, first int64) error {
	p, last := plan.Partition, plan.o.Last
	t, err := admin.DescribeTopic(ctx, c, p.Topic)
	if err != nil {
		return err
	}
	partitions, err := t.SelectPartitions([]int32{p.Partition})
	if err != nil {
		return err
	}
	rd := &reader.Reader{Client: c, Topic: t, Committed: true, RetryFor: retryTimeout}
	extent := rd.Locate(ctx, partitions, reader.Position{Offset: first})[0]
	s := &reader.Span{Partition: p.Partition, Next: extent.At, End: extent.High}
	switch {
	case extent.Err != nil:
		return extent.Err
	case last == nil && first < 0:
		return admin.Refusef("the group has never committed in %s, so name the record's offset", p)
	case last == nil:
	case *last < first:
		return admin.Refusef("the group has already passed offset %d of %s, and is at %d", *last, p, first)
	case *last >= extent.High:
		return admin.Refusef("%s ends before offset %d", p, *last)
	default:
		s.End = *last + 1
	}
	var size int
	err = rd.ReadAll(ctx, []*reader.Span{s}, func(s *reader.Span, r *reader.Record) bool {
		record := r.Clone()
		plan.Records = append(plan.Records, record)
		size += client.Size(record)
		if last == nil {
			s.End = r.Offset + 1
		} else if len(plan.Records) > mostSkippedRecords || size > mostSkippedBytes {
			s.Err = admin.Refusef("more than %d records or %s would be skipped; keep them with weir copy, and "+
				"then run weir group seek", mostSkippedRecords, cli.Size(mostSkippedBytes))
		}
		return true
	})
	if err == nil && s.Err == nil && len(plan.Records) == 0 {
		return admin.Refusef("%s has no record to skip from offset %d on", p, first)
	}
	return errors.Join(err, s.Err)
}

// planKeeper finds the topic for the copies, or plans one that never deletes them and takes the largest.
func (plan *Skip) planKeeper(ctx context.Context, c *client.Client) error {
	const usualLimit = 1 << 20
	name := plan.o.KeepIn
	if name == plan.Partition.Topic {
		return admin.Refusef("the copies cannot go to %s itself, where the group would meet them again", name)
	}
	t, err := admin.DescribeTopic(ctx, c, name)
	if err == nil {
		targets, err := readTargets(ctx, c, t)
		plan.keeper = targets[name]
		if err == nil && plan.keeper.isCompacted {
			return admin.Refusef("%s is compacted, so it would not keep every copy", name)
		}
		if kept := plan.keeper.retention; kept > 0 && kept < 24*time.Hour {
			plan.Warnf(admin.RiskKeepsLittle, "%s deletes the copies after %v.", name, kept)
		}
		return err
	}
	if !errors.Is(err, admin.ErrNoTopic) {
		return fmt.Errorf("the topic for the copies, %s, cannot be used, and --keep-in names another: %w", name, err)
	}
	limit := usualLimit
	for _, r := range plan.Records {
		limit = max(limit, client.Size(plan.makeLetter(r, 1)))
	}
	request := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: -1}
	request.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "cleanup.policy", Value: new("delete")}, {Name: "retention.ms", Value: new("-1")},
		{Name: "retention.bytes", Value: new("-1")}, {Name: "max.message.bytes", Value: new(strconv.Itoa(2 * limit))},
	}
	plan.keeper = target{batchBytes: int32(limit)}
	plan.creation, err = topic.PlanCreation(ctx, c, request)
	if err != nil {
		return fmt.Errorf("the topic for the copies, %s, cannot be created, and --keep-in names another: %w",
			name, err)
	}
	plan.Notef("The topic %s is created, and keeps the copies until somebody deletes them.", name)
	return nil
}

// makeLetter returns a record's copy with the headers of a broker's dead letter, for a topic with some partitions.
func (plan *Skip) makeLetter(r *kgo.Record, partitions int) *kgo.Record {
	letter := &kgo.Record{
		Topic: plan.o.KeepIn, Partition: r.Partition % int32(partitions), Key: r.Key, Value: r.Value,
		Headers: slices.DeleteFunc(slices.Clone(r.Headers), isLetterHeader),
	}
	for _, h := range [][2]string{
		{"topic", r.Topic}, {"partition", strconv.Itoa(int(r.Partition))}, {"offset", strconv.FormatInt(r.Offset, 10)},
		{"group", plan.o.Group.ID}, {"message", "Skipped by an operator."},
	} {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: letterPrefix + h[0], Value: []byte(h[1])})
	}
	return letter
}

// CheckRights fails if the caller is known to lack the right to move the group.
func (plan *Skip) CheckRights(ctx context.Context, c *client.Client) error {
	return plan.reset.CheckRights(ctx, c)
}

// Run moves the group only when every copy has been acknowledged.
func (plan *Skip) Run(ctx context.Context, c *client.Client) error {
	if err := plan.keepCopies(ctx, c); err != nil {
		return fmt.Errorf("nothing was skipped, because the copies could not be written to %s: %w", plan.o.KeepIn, err)
	}
	if err := plan.reset.Run(ctx, c); err != nil {
		return fmt.Errorf("the copies are in %s, but moving the group failed: %w", plan.o.KeepIn, err)
	}
	return nil
}

func (plan *Skip) keepCopies(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if plan.creation != nil {
		if err := plan.creation.Run(ctx, c); err != nil {
			return err
		}
	}
	producer, err := c.OpenAgain(
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(plan.keeper.batchBytes),
		kgo.AllowIdempotentProduceCancellation(), kgo.UnknownTopicRetries(-1), // Some brokers may not know it yet.
	)
	if err != nil {
		return err
	}
	defer producer.Close()
	var letters []*kgo.Record
	for _, r := range plan.Records {
		letters = append(letters, plan.makeLetter(r, max(len(plan.keeper.Partitions), 1)))
	}
	return producer.ProduceSync(ctx, letters...).FirstErr()
}
