package topic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// Growth is the partitions that are added to a topic.
type Growth struct {
	admin.Preview
	Topic    string
	From, To int32
	// Idle are the groups that get offsets from StartGroups, because Apache Kafka's coordinator gives them none.
	Idle []*group.Status
}

// CheckGrowth refuses a topic whose number of partitions must not change.
func CheckGrowth(t admin.Topic) error {
	if err := refuseInternal(t); err != nil {
		return err
	}
	if t.Name == config.RegistryTopic {
		return admin.Refusef("%s holds the schema registry's schemas, which need a single partition", t.Name)
	}
	return nil
}

// PlanGrowth plans raising a topic's partitions to a total. With leaveGroups, no group gets offsets.
func PlanGrowth(ctx context.Context, c *client.Client, t admin.Topic, total int32, leaveGroups bool) (*Growth, error) {
	if err := CheckGrowth(t); err != nil {
		return nil, err
	}
	plan := &Growth{Topic: t.Name, From: int32(len(t.Partitions)), To: total}
	if total <= plan.From {
		return nil, admin.Refusef("the total must be more than %d: partitions cannot be removed", plan.From)
	}
	err := admin.AddPartitions(ctx, c, t.Name, total, true)
	if errors.Is(err, kerr.PolicyViolation) {
		return nil, admin.Refusef("the cluster refuses to add %s: %v", cli.Count(total-plan.From, "partition"), err)
	}
	if err != nil {
		return nil, err
	}
	const key = "cleanup.policy"
	configs, _ := c.TopicConfigs(ctx, client.AnyNode, []string{t.Name}, key) // The verdict allows for not knowing it.
	plan.Risks = admin.JudgeGrowth(configs[t.Name][key])
	plan.FindGroups(ctx, c, leaveGroups)
	return plan, nil
}

// FindGroups sets Idle, and notes where each group will begin in the new partitions.
func (plan *Growth) FindGroups(ctx context.Context, c *client.Client, leaveGroups bool) {
	others := findReaders(ctx, c, &plan.Preview, plan.Topic)
	if !leaveGroups {
		plan.Idle, others = group.SplitIdle(others)
	}
	if len(others) > 0 {
		plan.Notef("Note that %s.", group.StartNote(others))
	}
	if len(plan.Idle) > 0 {
		plan.Notef("These groups get offset 0 in the new partitions, so that they skip no records: %s.",
			cli.Some(group.IDs(plan.Idle)))
	}
}

func (plan *Growth) listAdded() (ids []int32) {
	for id := plan.From; id < plan.To; id++ {
		ids = append(ids, id)
	}
	return ids
}

// FormatSeek returns the command that does the work of StartGroups for one group.
func (plan *Growth) FormatSeek(id string) string {
	return group.FormatSeekToStart(id, plan.Topic, plan.listAdded())
}

// StartGroups gives the idle groups their offsets, once the partitions exist. It returns a sentence for each group
// that it fails for. That is no error, because a script that retried would add more partitions.
func (plan *Growth) StartGroups(ctx context.Context, c *client.Client) (warnings []string) {
	errs, _ := admin.CallEach(plan.Idle, func(g *group.Status) (failure, _ error) { // every group is tried
		return plan.startGroup(ctx, c, g.Listed), nil
	})
	for i, g := range plan.Idle {
		if errs[i] != nil {
			const format = "Group %s got no offsets, and may skip records: %v. Run: %s"
			warnings = append(warnings, fmt.Sprintf(format, g.ID, errs[i], plan.FormatSeek(g.ID)))
		}
	}
	return warnings
}

// startGroup commits offset 0 in the new partitions, unless the group has begun to read them.
func (plan *Growth) startGroup(ctx context.Context, c *client.Client, l group.Listed) error {
	const timeout = 5 * time.Second
	g, err := group.ReadIdle(ctx, c, l, timeout)
	if err != nil {
		return err
	}
	starts := group.Offsets{}
	for _, id := range plan.listAdded() {
		if p := (client.Partition{Topic: plan.Topic, Partition: id}); g.Offset(p) < 0 {
			starts[p] = 0
		}
	}
	admin.Await(ctx, func() bool { // its coordinator may not know the partitions yet
		err = g.Store(ctx, c, starts)
		return !errors.Is(err, kerr.UnknownTopicOrPartition)
	})
	return err
}
