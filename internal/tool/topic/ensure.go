package topic

import (
	"cmp"
	"context"
	"errors"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

// Ensure creates a topic, or gives an existing one the wanted partitions and settings. It runs unattended, so it refuses
// what would delete or move records.
func Ensure(ctx context.Context, s *short.Session, name string, want New) error {
	t, err := admin.DescribeTopic(ctx, s.Client, name)
	if errors.Is(err, admin.ErrNoTopic) {
		return Create(ctx, s, []string{name}, want)
	} else if err != nil {
		return err
	}
	moves, err := s.Client.Reassignments(ctx)
	if err != nil {
		return err
	}
	partitions, replicas := int32(len(t.Partitions)), t.ReplicationFactor(admin.NewReassignments(moves)...)
	switch {
	case want.Partitions > 0 && want.Partitions < partitions:
		return cli.Failf("it has %d partitions, and partitions cannot be removed", partitions)
	case want.Replicas > 0 && int(want.Replicas) != replicas:
		return cli.Failf("it has %s; change that with weir reassign-partitions first", short.Count(replicas, "replica"))
	}
	if err := ensureSettings(ctx, s, name, want.Settings); err != nil || want.Partitions <= partitions {
		return err
	}
	confirmed := *s
	confirmed.Yes = true
	return AddPartitions(ctx, &confirmed, name, want.Partitions-partitions, false)
}

func ensureSettings(ctx context.Context, s *short.Session, name string, settings []string) error {
	edits, err := short.ParseEdits(settings)
	if err != nil || len(edits) == 0 {
		return err
	}
	current, err := loadSettings(ctx, s, name)
	if err != nil {
		return err
	}
	for _, edit := range edits {
		old, err := short.FindSetting(current, edit.Key)
		if err != nil {
			return err
		}
		if admin.DataLossRisk(edit.Key, *cmp.Or(old.Value, new("")), edit.Value) != "" {
			return cli.Failf("the new %s can delete records; to confirm it, run: weir topic set %s %s", edit.Key, name, cli.Quote(edit.Key+"="+*edit.Value))
		}
	}
	return s.Configure(ctx, client.TopicResource(name), "topic "+name, current, edits)
}
