package liverestore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/backup"
	"weir/internal/cli"
	"weir/internal/config"
	"weir/internal/protocol/uuid"
	"weir/internal/tool/internal/backupcli"
	"weir/internal/tool/internal/short"
)

const (
	keyAge  = "retention.ms"
	keySize = "retention.bytes"
)

// retention is what one topic gets back.
type retention struct {
	target
	limits map[string]int64 // by key; -1 for none
	edits  []kmsg.IncrementalAlterConfigsRequestResourceConfig
}

func (s *session) finish(ctx context.Context) error {
	s.Printf("Point: %d, taken at %s\n", s.point.Number, backupcli.FormatTime(s.point.Time))
	live, others, err := s.findRestored()
	if err != nil {
		return err
	}
	changes, err := s.planRetentions(ctx, slices.Concat(live, others))
	if err != nil {
		return err
	}
	// An offline restore has written all positions but those of share groups.
	shares := slices.DeleteFunc(selectPositions(s.point, others), func(g backup.Group) bool { return !g.Share })
	positions := slices.Concat(selectPositions(s.point, live), shares)
	starting, err := s.completePositions(ctx, positions)
	if err != nil {
		return err
	}
	if len(starting) > 0 && len(changes) > 0 {
		s.Println("The retention stays off, because these groups have not read the restored records yet. " +
			"Run this command with --execute before you start their consumers, and again once they have caught up.")
		return nil
	}
	if err := s.previewRetentions(ctx, changes, positions); err != nil {
		return err
	}
	if !s.o.Execute {
		s.Printf("\nThis is a preview, and nothing was changed. Add --execute to finish the restore.\n")
		return nil
	}
	changed := 0
	for _, r := range changes {
		err := s.client.Alter(ctx, client.TopicResource(r.name), r.edits...)
		if err == nil {
			changed++
		}
		if err := s.noteRefusal("the retention of topic "+r.name, err); err != nil {
			return err
		}
	}
	s.Printf("Gave the retention back to %s.\n", short.Count(changed, "topic"))
	return nil
}

// findRestored returns the topics that a live restore of the point has created, and those that may stem from an offline
// restore, because they have the same name but another id.
func (s *session) findRestored() (live, others []target, _ error) {
	sources, err := backupcli.SelectTopics(s.point, s.o.Topics, s.o.Exclude)
	if err != nil {
		return nil, nil, err
	}
	byID := map[uuid.UUID]*backup.Topic{}
	byName := map[string]*backup.Topic{}
	for _, source := range sources {
		name := cmp.Or(s.o.As, source.Name)
		if !s.o.isWhole() && s.view.Topic(name) == nil {
			return nil, nil, cli.Failf("the cluster has no topic %s; restore it first, without --finish", name)
		}
		byID[source.ID] = source
		byName[name] = source
	}
	for _, t := range s.view.Topics {
		source, m := byName[t.Name], t.Mirror
		switch {
		case source == nil && (m == nil || !s.o.isWhole()):
		case m == nil:
			if t.ID != source.ID && len(t.Partitions) >= len(source.Logs) { // the original was never restored
				others = append(others, target{name: t.Name, source: source})
			}
		case parseSource(m.SourceClusterID) == 0 || t.Name == "":
		case !m.Writable():
			s.Printf("Topic %s is left out, because its restore is unfinished.\n", t.Name)
		case m.SourceClusterID != nameSource(s.point.Summary):
			s.Printf("Topic %s is left out, because it stems from another point, with the number %d.\n",
				t.Name, parseSource(m.SourceClusterID))
		case byID[m.SourceID] != nil:
			live = append(live, target{name: t.Name, source: byID[m.SourceID]})
		}
	}
	return live, others, nil
}

func (s *session) planRetentions(ctx context.Context, targets []target) (changes []retention, _ error) {
	const perRequest = 200
	for some := range slices.Chunk(targets, perRequest) {
		var resources []client.Resource
		for _, t := range some {
			resources = append(resources, client.TopicResource(t.name))
		}
		described, err := s.client.Configs(ctx, true, resources...)
		if err != nil {
			return nil, err
		}
		current := map[string][]kmsg.DescribeConfigsResponseResourceConfig{}
		for _, row := range described {
			current[row.ResourceName] = row.Configs
		}
		for _, t := range some {
			r, err := planRetention(t, current[t.name])
			if err != nil {
				return nil, err
			}
			if len(r.edits) > 0 {
				changes = append(changes, r)
			}
		}
	}
	return changes, nil
}

// planRetention has no edits unless the topic still has both of the restore's values.
func planRetention(t target, current []kmsg.DescribeConfigsResponseResourceConfig) (retention, error) {
	kafkaDefaults := map[string]string{keyAge: "604800000", keySize: "-1"}
	held := backupcli.RestoreConfigs(t.source, t.source.Replicas, true).Held
	r := retention{target: t, limits: map[string]int64{keyAge: -1, keySize: -1}}
	for _, entry := range current {
		if entry.Name != keyAge && entry.Name != keySize {
			continue
		}
		if entry.Source != kmsg.ConfigSourceDynamicTopicConfig || entry.Value == nil || *entry.Value != "-1" {
			return retention{}, nil
		}
		old, isHeld := held[entry.Name]
		if !isHeld {
			continue
		}
		value := config.Trim(*cmp.Or(old, new(kafkaDefaults[entry.Name])))
		limit, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return r, fmt.Errorf("the point's %s of topic %s: %w", entry.Name, t.source.Name, err)
		}
		r.limits[entry.Name] = limit
		if old == nil && !slices.ContainsFunc(entry.ConfigSynonyms, isBrokerSetting) {
			r.edits = append(r.edits, client.Unset(entry.Name))
		} else if limit != -1 {
			r.edits = append(r.edits, client.Set(entry.Name, value))
		}
	}
	return r, nil
}

// isBrokerSetting reports whether the cluster replaces Kafka's default, perhaps with a shorter retention.
func isBrokerSetting(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool {
	return s.Source != kmsg.ConfigSourceDynamicTopicConfig && s.Source != kmsg.ConfigSourceDefaultConfig
}

func (s *session) previewRetentions(ctx context.Context, changes []retention, planned []backup.Group) error {
	if len(changes) == 0 {
		s.Println("No restored topic is waiting for its retention.")
		return nil
	}
	var names []string
	kept := group.Offsets{}
	for _, r := range changes {
		names = append(names, r.name)
		s.Printf("Topic %s gets %s=%d and %s=%d.\n", r.name, keyAge, r.limits[keyAge], keySize, r.limits[keySize])
		if err := s.client.CheckAlter(ctx, client.TopicResource(r.name), r.edits...); err != nil {
			s.Printf("Warning: the cluster does not accept that now: %v\n", err)
		}
		if err := s.findKept(ctx, r, kept); err != nil {
			return err
		}
	}
	readers, err := group.Readers(ctx, s.client, names...)
	if err != nil {
		return fmt.Errorf("it is not known which groups would lose records: %w", err)
	}
	positions := mergePositions(planned, readers)
	for _, id := range slices.Sorted(maps.Keys(positions)) {
		var unread int64
		var partitions []client.Partition
		for _, p := range group.Sorted(positions[id]) {
			if behind := kept[p] - positions[id][p]; behind > 0 {
				unread += behind
				partitions = append(partitions, p)
			}
		}
		if unread > 0 {
			s.Printf("Warning: group %q would lose up to %s in %s.\n",
				id, short.Count(unread, "unread record"), cli.Some(partitions))
		}
	}
	return nil
}

// mergePositions returns each group's own positions, and the point's where it has none.
func mergePositions(planned []backup.Group, readers []*group.Status) map[string]group.Offsets {
	positions := map[string]group.Offsets{}
	set := func(id string, p client.Partition, offset int64) {
		if positions[id] == nil {
			positions[id] = group.Offsets{}
		}
		positions[id][p] = offset
	}
	for _, g := range planned {
		for _, o := range g.Offsets {
			set(g.ID, partitionOf(o), o.Offset)
		}
	}
	for _, g := range readers {
		for p, position := range g.Positions {
			if position.Offset >= 0 {
				set(g.ID, p, position.Offset)
			}
		}
	}
	return positions
}

// findKept enters the first offset of each partition that the retention keeps. For a size that is an estimate.
func (s *session) findKept(ctx context.Context, r retention, kept group.Offsets) error {
	var partitions []client.Partition
	for _, l := range r.source.Logs {
		partitions = append(partitions, client.Partition{Topic: r.name, Partition: l.Partition})
	}
	ends, err := group.Known(ctx, s.client, partitions, group.Latest)
	if err != nil {
		return err
	}
	var young group.Offsets
	if age := r.limits[keyAge]; age >= 0 {
		young, err = group.Known(ctx, s.client, partitions, max(0, time.Now().UnixMilli()-age))
		if err != nil {
			return err
		}
	}
	for i, p := range partitions {
		kept[p] = young[p]
		if young[p] < 0 {
			kept[p] = ends[p]
		}
		if l := r.source.Logs[i]; r.limits[keySize] >= 0 && l.Bytes() > 0 {
			fitting := float64(r.limits[keySize]) / float64(l.Bytes()) * float64(l.End-l.Start)
			kept[p] = max(kept[p], ends[p]-int64(min(fitting, float64(ends[p]))))
		}
	}
	return nil
}
