package topic

import (
	"context"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/usage"
)

// Deletion deletes topics by their ids.
type Deletion struct {
	admin.Preview
	Uses []*usage.Topic // of each topic

	topics []admin.Topic
}

// PlanDeletion refuses all topics if one of them is internal, or known to be protected.
func PlanDeletion(ctx context.Context, c *client.Client, topics ...admin.Topic) (*Deletion, error) {
	plan := &Deletion{topics: topics}
	for _, t := range topics {
		if err := refuseInternal(t); err != nil {
			return nil, admin.Refusef("%v; only weir topics --delete deletes it, after weir topic unprotect", err)
		}
		if t.ID.IsZero() {
			return nil, admin.Refusef("this cluster has no topic ids; use weir topics --delete")
		}
		warnOfSchemas(&plan.Preview, t)
	}
	if err := admin.CheckDeletion(ctx, c, admin.TopicNames(topics)...); err != nil {
		return nil, admin.Refusef("nothing was deleted: %v", err)
	}
	plan.Uses = readUse(ctx, c, &plan.Preview, topics...)
	warnOfReaders(&plan.Preview, plan.Uses)
	return plan, nil
}

// Run returns a result for each topic, in their order.
func (plan *Deletion) Run(ctx context.Context, c *client.Client) []admin.TopicResult {
	const topicsPerRequest = 1000
	rest := plan.topics
	send := func(names []string) ([]admin.TopicResult, error) {
		batch := rest[:len(names)]
		rest = rest[len(names):]
		return admin.DeleteTopicsByID(ctx, c, batch)
	}
	return changeInBatches(admin.TopicNames(plan.topics), topicsPerRequest, send)
}
