package setting

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/topic"
)

// judgeTopic judges each edit, and says what all of them mean for the topic's records and groups.
func (plan *Change) judgeTopic(ctx context.Context, c *client.Client) error {
	t, err := admin.DescribeTopic(ctx, c, plan.Of.Name)
	if err != nil {
		return err
	}
	before := Values(plan.current)
	after, concernsRetention := maps.Clone(before), false
	for _, edit := range plan.listEffective() {
		value := edit.Value
		if value == nil && canDelete(edit.Key) {
			value = findDefault(ctx, c, edit.Key)
		}
		plan.Risks = append(plan.Risks, admin.JudgeSetting(edit.Key, before[edit.Key], value)...)
		delete(after, edit.Key)
		if value != nil {
			after[edit.Key] = *value
		}
		if edit.Key == MinISRKey {
			plan.noteNoSpare(t, after[MinISRKey])
		}
		concernsRetention = concernsRetention || slices.Contains(admin.RetentionKeys(), edit.Key)
	}
	retention, expires := admin.ReadRetention(after)
	if !concernsRetention || !expires {
		return nil
	}
	old, expired := admin.ReadRetention(before)
	oldestMs := time.Now().UnixMilli() - retention.RetentionMs
	if oldestMs >= 0 && (!expired || retention.RetentionMs < old.RetentionMs) {
		topic.PreviewExpiry(ctx, c, &plan.Preview, t, time.UnixMilli(oldestMs))
	}
	if retention.IsLoose() {
		plan.Notef("%s", retention.Explain())
	}
	return nil
}
