package liverestore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"weir/internal/addon/backup/restoreplan"
	"weir/internal/node/metadata/hold"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// retention is what one topic gets back.
type retention struct {
	topic      string
	limits     *hold.Retention // nil if it had none
	tombstones bool            // they were held
	// edits is empty if the topic has been given a limit since the restore.
	edits []configEdit
}

func (s *session) restoreRetentions(ctx context.Context, held []heldTopic) error {
	if len(held) == 0 {
		s.Println("No restored topic is waiting for its retention.")
		return nil
	}
	changes, err := s.planRetentions(ctx, held)
	if err != nil {
		return err
	}
	if err := s.previewRetentions(ctx, changes); err != nil {
		return err
	}
	if !s.o.Execute {
		s.Printf("\nThis is a preview, and nothing was changed. Add --execute to finish the restore.\n")
		return nil
	}
	if err := s.ConfirmIfWarned(ctx, "finish the restore"); err != nil {
		return err
	}
	describe := func(r retention) string { return "the retention of topic " + r.topic }
	finished, err := changeEach(s, changes, describe, func(r retention) error { return s.setRetention(ctx, r) })
	if err != nil {
		return err
	}
	_, err = changeEach(s, finished, describe, func(r retention) error { return s.releaseRecords(ctx, r.topic) })
	if err != nil {
		return err
	}
	s.Printf("Finished the restore of %s.\n", cli.Count(len(finished), "topic"))
	return nil
}

func (s *session) planRetentions(ctx context.Context, held []heldTopic) (changes []retention, _ error) {
	cluster, err := s.readDefaults(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range held {
		names = append(names, t.name)
	}
	current, err := s.client.TopicConfigs(ctx, client.AnyNode, names, restoreplan.RetentionKeys()...)
	if err != nil {
		return nil, err
	}
	for _, t := range held {
		changes = append(changes, planRetention(t, current[t.name], cluster.Defaults))
	}
	return changes, nil
}

// planRetention lets a topic inherit a limit again only if that gives it the old value.
func planRetention(t heldTopic, current, defaults map[string]string) retention {
	r := retention{topic: t.name, limits: t.Retention, tombstones: t.Tombstones}
	hasLimit := func(key string) bool { return current[key] != restoreplan.Unlimited }
	if r.limits == nil || slices.ContainsFunc(restoreplan.RetentionKeys(), hasLimit) {
		return r
	}
	limits := map[string]hold.Limit{restoreplan.KeyAge: r.limits.Age, restoreplan.KeySize: r.limits.Size}
	for key, limit := range limits {
		value := strconv.FormatInt(limit.Value, 10)
		if limit.IsInherited && defaults[key] == value {
			r.edits = append(r.edits, client.Unset(key))
		} else {
			r.edits = append(r.edits, client.Set(key, value))
		}
	}
	return r
}

func (s *session) setRetention(ctx context.Context, r retention) error {
	if len(r.edits) == 0 {
		return nil
	}
	return s.client.Alter(ctx, client.TopicResource(r.topic), r.edits...)
}

func (s *session) previewRetentions(ctx context.Context, changes []retention) error {
	var names []string
	kept := group.Offsets{}
	forecasts, err := admin.CallEach(changes, func(r retention) (forecast, error) { return s.predict(ctx, r) })
	if err != nil {
		return err
	}
	for i, r := range changes {
		if r.tombstones {
			s.Printf("The tombstones of topic %s expire again, also those that a group has not read.\n", r.topic)
		}
		if r.limits == nil {
			continue
		}
		if len(r.edits) == 0 {
			s.Printf("Topic %s keeps the retention that it was given after the restore.\n", r.topic)
			continue
		}
		names = append(names, r.topic)
		s.Printf("Topic %s gets retention.ms=%d and retention.bytes=%d.\n",
			r.topic, r.limits.Age.Value, r.limits.Size.Value)
		if err := forecasts[i].refusal; err != nil {
			s.Warnf("the cluster does not accept that now: %v", err)
		}
		maps.Copy(kept, forecasts[i].kept)
	}
	if len(names) == 0 {
		return nil
	}
	readers, err := group.Readers(ctx, s.client, names...)
	if err != nil {
		return fmt.Errorf("it is not known which groups would lose records: %w", err)
	}
	for _, g := range readers {
		s.warnOfLoss(g, kept)
	}
	return nil
}

// forecast is what the change of a retention would do.
type forecast struct {
	refusal error
	kept    group.Offsets
}

func (s *session) predict(ctx context.Context, r retention) (f forecast, err error) {
	if len(r.edits) == 0 {
		return f, nil
	}
	f.refusal = s.client.CheckAlter(ctx, client.TopicResource(r.topic), r.edits...)
	f.kept, err = s.findKept(ctx, r)
	return f, err
}

func (s *session) warnOfLoss(g *group.Status, kept group.Offsets) {
	if loss := g.PredictLoss(kept); loss.Deleted > 0 {
		s.Warnf("group %q could lose up to %s in %s.",
			g.ID, cli.Count(loss.Deleted+loss.Skipped, "unread record"), cli.Some(loss.Partitions))
	}
}

// findKept returns the offsets from which the retention surely keeps the records. For a size, those are the ends.
func (s *session) findKept(ctx context.Context, r retention) (group.Offsets, error) {
	partitions := s.listPartitions(r.topic)
	kept, err := group.Known(ctx, s.client, partitions, group.Latest)
	if err != nil || r.limits.Size.Value >= 0 {
		return kept, err
	}
	oldestMs := max(0, time.Now().UnixMilli()-r.limits.Age.Value)
	young, err := group.Known(ctx, s.client, partitions, oldestMs)
	for p, offset := range young {
		if offset >= 0 {
			kept[p] = offset
		}
	}
	return kept, err
}
