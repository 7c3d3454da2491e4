package topic

import (
	"context"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/usage"
)

// Deletion is the preview of deleting topics, which admin.DeleteTopic then does by their ids.
type Deletion struct {
	admin.Preview
	Uses []*usage.Topic // of each topic
}

// PlanDeletion refuses all topics if one of them is internal, or known to be protected.
func PlanDeletion(ctx context.Context, c *client.Client, topics ...admin.Topic) (*Deletion, error) {
	plan := new(Deletion)
	var names []string
	for _, t := range topics {
		if err := refuseInternal(t); err != nil {
			return nil, err
		}
		if t.ID.IsZero() {
			return nil, admin.Refusef("this cluster has no topic ids; use weir topics --delete")
		}
		warnOfSchemas(&plan.Preview, t)
		names = append(names, t.Name)
	}
	if err := admin.CheckDeletion(ctx, c, names...); err != nil {
		return nil, admin.Refusef("nothing was deleted: %v", err)
	}
	plan.Uses = readUse(ctx, c, &plan.Preview, topics...)
	warnOfReaders(&plan.Preview, plan.Uses)
	return plan, nil
}
