package setting

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/admin/topic"
)

const policyKey = "cleanup.policy"

// judgeTopic judges each edit, and says what all of them mean for the topic's records and groups.
func (plan *Change) judgeTopic(ctx context.Context, c *client.Client, edits []Edit) error {
	t, err := admin.DescribeTopic(ctx, c, plan.Of.Name)
	if err != nil {
		return err
	}
	former, err := admin.ReadFormer(ctx, c, plan.Of)
	if err != nil {
		return err
	}
	plan.topicID = t.ID
	described := Values(plan.current)
	schemaEdit := admin.SchemaEdit{Topic: t.Name, Before: described, Edits: map[string]*string{}}
	for _, edit := range edits {
		schemaEdit.Edits[edit.Key] = edit.Value
	}
	judge := InformJudge(ctx, c, schemas.InformJudge(ctx, c, admin.Judge{}))
	plan.Risks = append(plan.Risks, judge.JudgeRequirement(schemaEdit)...)
	before := maps.Clone(described)
	maps.Copy(before, former)
	after, concernsRetention := maps.Clone(before), false
	for _, edit := range edits {
		risks, value := judge.JudgeTopicSetting(t.ReplicationFactor(), edit.Key, described[edit.Key], edit.Value)
		plan.Risks = slices.Concat(plan.Risks, risks, former.JudgeEnd(edit.Key, described[edit.Key], edit.Value))
		if edit.Key == "retention.ms" && len(risks) > 0 && after[policyKey] == before[policyKey] {
			after[policyKey] = described[policyKey] // a lowered limit deletes despite a former policy
		}
		if edit.Value == nil && len(risks) > 0 && policy.IsCleanupKey(edit.Key) {
			plan.Notef("Weir's brokers follow the removed %s until somebody sets a value.", edit.Key)
		}
		delete(after, edit.Key)
		if value != nil {
			after[edit.Key] = *value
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
