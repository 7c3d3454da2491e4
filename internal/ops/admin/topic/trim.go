package topic

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/usage"
	"weir/internal/ops/cli/amount"
)

// Trim is a deletion of a topic's oldest records.
type Trim struct {
	admin.Preview
	Extents []reader.Extent // each log will start at At
	Records int64           // at most; 0 if there is nothing to delete
	Use     *usage.Topic    // nil without Records

	topic admin.Topic
}

// PlanTrim plans deleting the records of some partitions before a position. math.MaxInt64 is the end.
func PlanTrim(
	ctx context.Context, c *client.Client, t admin.Topic, partitions []admin.Partition, before reader.Position,
) (*Trim, error) {
	if err := checkTrim(ctx, c, t); err != nil {
		return nil, err
	}
	plan := &Trim{topic: t, Extents: Locate(ctx, c, t, partitions, before)}
	isExact := before.Time == nil && before.Offset != math.MaxInt64
	for i, e := range plan.Extents {
		switch p := partitions[i]; {
		case e.Err != nil:
			return nil, fmt.Errorf("nothing was deleted, because the offsets of %s are unknown: %w", p, e.Err)
		case isExact && before.Offset > e.High:
			return nil, admin.Refusef("nothing was deleted, because %s ends at offset %d", p, e.High)
		}
		plan.Records += e.At - e.Low
	}
	if before.Time != nil {
		plan.Notef("The time is %s.", amount.DescribeTime(*before.Time, time.Now()))
	}
	if plan.Records == 0 {
		return plan, nil
	}
	warnOfSchemas(&plan.Preview, t)
	plan.Use = readUse(ctx, c, &plan.Preview, t)[0]
	warnOfUnread(&plan.Preview, t.Name, plan.Use.Groups, plan.Extents)
	return plan, nil
}

func checkTrim(ctx context.Context, c *client.Client, t admin.Topic) error {
	if err := refuseInternal(t); err != nil {
		return err
	}
	if err := admin.CheckTrim(ctx, c, t.Name); err != nil {
		return admin.Refusal(err.Error())
	}
	const key = "cleanup.policy"
	ctx, cancel := context.WithTimeout(ctx, useTimeout)
	defer cancel()
	configs, _ := c.TopicConfigs(ctx, client.AnyNode, []string{t.Name}, key) // if it is unknown, the brokers check it
	if configs[t.Name][key] == "compact" {
		return admin.Refusef("brokers do not delete the records of a topic with %s=compact; "+
			"set it to compact,delete first", key)
	}
	return nil
}

// ListShortened returns the extents that lose records.
func (plan *Trim) ListShortened() []reader.Extent {
	return slices.DeleteFunc(slices.Clone(plan.Extents), func(e reader.Extent) bool { return e.At == e.Low })
}

// Run deletes up to the previewed offsets, however the logs have grown since. It returns in how many partitions it has
// done so, also with an error.
func (plan *Trim) Run(ctx context.Context, c *client.Client) (done int, _ error) {
	if _, err := admin.ReloadTopic(ctx, c, plan.topic); err != nil {
		return 0, err
	}
	offsets := map[client.Partition]int64{}
	for _, e := range plan.ListShortened() {
		offsets[client.Partition{Topic: plan.topic.Name, Partition: e.Partition}] = e.At
	}
	var failures []error
	for _, d := range admin.DeleteRecords(ctx, c, offsets) {
		if errors.Is(d.Err, kerr.PolicyViolation) {
			d.Err = admin.Refusal(admin.DeletionPolicy)
		}
		if d.Err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", d.Partition, d.Err))
		}
	}
	return len(offsets) - len(failures), errors.Join(failures...)
}
