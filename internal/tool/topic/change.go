package topic

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/reader"
	"weir/internal/cli"
	"weir/internal/cli/amount"
	"weir/internal/config"
	"weir/internal/tool/internal/short"
)

// New describes topics to create.
type New struct {
	Partitions  int32 // -1 for the brokers' default
	Replicas    int16 // -1 for the brokers' default
	Settings    []string
	IfNotExists bool
}

// Create creates topics in order, and stops at the first that is refused.
func Create(ctx context.Context, s *short.Session, names []string, n New) error {
	edits, err := short.ParseEdits(n.Settings)
	if err != nil {
		return err
	}
	topic := kmsg.CreateTopicsRequestTopic{NumPartitions: n.Partitions, ReplicationFactor: n.Replicas}
	for _, edit := range edits {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: edit.Key, Value: edit.Value})
	}
	for _, name := range names {
		if strings.Contains(name, "=") {
			return cli.Misusef("a topic's name has no equals sign; write settings as -c KEY=VALUE")
		}
		if admin.InternalContent(name) != "" {
			return cli.Failf("the brokers create %s themselves, with the partitions and settings that it needs", name)
		}
	}
	table := cli.Table{Columns: []string{"topic", "partitions", "replicas", "created"}}
	for _, topic.Topic = range short.Unique(names) {
		created, err := admin.CreateTopic(ctx, s.Client, topic, s.DryRun)
		if n.IfNotExists && errors.Is(err, kerr.TopicAlreadyExists) {
			table.Add(topic.Topic, nil, nil, false)
			s.Reportf("Topic %s exists already, and was left as it is.", topic.Topic)
			continue
		}
		if err != nil {
			return short.Failures(s.PrintData(table), withSuggestion(err, edits))
		}
		verb := "Would create"
		if !s.DryRun {
			verb = "Created"
			awaitPartitions(ctx, s, topic.Topic, 0)
		}
		partitions, replicas := max(n.Partitions, created.NumPartitions), max(n.Replicas, created.ReplicationFactor)
		table.Add(topic.Topic, short.Number(partitions), short.Number(int32(replicas)), !s.DryRun)
		if partitions < 0 || replicas < 0 { // brokers report their defaults only to those who may describe settings
			s.Reportf("%s topic %s.", verb, topic.Topic)
		} else {
			s.Reportf("%s topic %s with %s and %s.",
				verb, topic.Topic, short.Count(partitions, "partition"), short.Count(replicas, "replica"))
		}
		explainNewRetention(s, listCreatedSettings(created.Configs), edits)
	}
	if err := s.PrintData(table); err != nil || !s.DryRun {
		return err
	}
	return s.EndDryRun()
}

func withSuggestion(err error, edits []short.Edit) error {
	var keys []string
	for _, key := range config.Keys(config.ScopeTopic) {
		keys = append(keys, key.Name)
	}
	for _, edit := range edits {
		if _, known := config.Lookup(config.ScopeTopic, edit.Key); !known && errors.Is(err, kerr.InvalidConfig) {
			return fmt.Errorf("%w%s", err, cli.Suggest(edit.Key, keys))
		}
	}
	return err
}

// awaitPartitions lets the next command of a script find the partitions from a number on, which this one has made.
// It also says if the controller had to place them on a broker that is down.
func awaitPartitions(ctx context.Context, s *short.Session, name string, first int) {
	short.Await(ctx, func() bool {
		t, err := admin.DescribeTopic(ctx, s.Client, name)
		if len(t.Partitions) <= first {
			return err != nil && !errors.Is(err, admin.ErrNoTopic)
		}
		if degraded := slices.DeleteFunc(t.Partitions[first:], isComplete); len(degraded) > 0 {
			s.Hint("a broker is down or drained, so there are fewer replicas in sync for %s; "+
				"weir doctor says whether writes are refused", cli.Some(degraded))
		}
		return true
	})
}

func isComplete(p admin.Partition) bool { return len(p.InSync) == len(p.Replicas) }

// Set changes settings of a topic, given as KEY=VALUE.
func Set(ctx context.Context, s *short.Session, name string, args []string) error {
	edits, err := short.ParseEdits(args)
	if err != nil {
		return err
	}
	return configure(ctx, s, name, edits)
}

// Unset returns settings of a topic to the brokers' defaults.
func Unset(ctx context.Context, s *short.Session, name string, keys []string) error {
	return configure(ctx, s, name, short.Resets(keys))
}

func configure(ctx context.Context, s *short.Session, name string, edits []short.Edit) error {
	current, err := loadSettings(ctx, s, name)
	if err != nil {
		return err
	}
	if err := previewRetention(ctx, s, name, current, edits); err != nil {
		return err
	}
	explainRetention(s, current, edits)
	return s.Configure(ctx, client.TopicResource(name), "topic "+name, current, edits)
}

// findOwn finds topics and refuses the internal ones.
func findOwn(ctx context.Context, s *short.Session, names ...string) ([]admin.Topic, error) {
	topics, err := short.FindTopics(ctx, s.Client, names...)
	for _, t := range topics {
		if t.Internal || admin.InternalContent(t.Name) != "" {
			return nil, cli.Failf("%s holds the state of the brokers, so this command does not change it", t.Name)
		}
		if t.Name == config.RegistryTopic {
			s.Errorf("%s holds the schema registry's schemas. Without them, Avro and Protobuf records cannot be decoded.", t.Name)
		}
	}
	return topics, err
}

// confirm asks, and then checks that the name still belongs to the topic that was shown.
func confirm(ctx context.Context, s *short.Session, t admin.Topic, format string, args ...any) error {
	if err := s.Confirm(ctx, format, args...); err != nil {
		return err
	}
	_, err := admin.ReloadTopic(ctx, s.Client, t)
	return err
}

// AddPartitions adds a number of partitions to a topic. Unless leaveGroups is set, its idle groups get offset 0 there.
func AddPartitions(ctx context.Context, s *short.Session, name string, count int32, leaveGroups bool) error {
	topics, err := findOwn(ctx, s, name)
	if err != nil {
		return err
	}
	old := len(topics[0].Partitions)
	total := int32(min(int64(old)+int64(count), math.MaxInt32))
	if err := admin.AddPartitions(ctx, s.Client, name, total, true); err != nil {
		return err
	}
	if err := s.Print(cli.Table{Columns: []string{"topic", "old", "new"}, Rows: [][]any{{name, old, total}}}); err != nil {
		return err
	}
	s.Warn(admin.JudgeGrowth())
	added := short.Growth{Topic: name, From: int32(old), To: total}
	idle := added.PreviewGroups(ctx, s, leaveGroups)
	if err := confirm(ctx, s, topics[0], "add %s to topic %s", short.Count(count, "partition"), name); err != nil {
		return err
	}
	if err := admin.AddPartitions(ctx, s.Client, name, total, false); err != nil {
		return err
	}
	awaitPartitions(ctx, s, name, old)
	s.Reportf("Topic %s has %d partitions now.", name, total)
	added.StartGroups(ctx, s, idle)
	return nil
}

// Trim deletes the records before a position in the given partitions, or in all. math.MaxInt64 is the end.
func Trim(ctx context.Context, s *short.Session, name string, ids []int32, before reader.Position) error {
	topics, err := findOwn(ctx, s, name)
	if err != nil {
		return err
	}
	if err := admin.CheckTrim(ctx, s.Client, name); err != nil {
		return err
	}
	partitions, err := short.Partitions(topics[0], ids)
	if err != nil {
		return err
	}
	exact := before.Time == nil && before.Offset != math.MaxInt64
	if exact && len(ids) == 0 && len(partitions) > 1 {
		return cli.Misusef("each partition of %s has its own offsets, so --offset needs --partitions", name)
	}
	table := cli.Table{Columns: []string{"partition", "start", "new", "end"}}
	offsets, records := map[client.Partition]int64{}, int64(0)
	extents := locate(ctx, s, topics[0], partitions, before)
	for i, e := range extents {
		switch p := partitions[i]; {
		case e.Err != nil:
			return fmt.Errorf("nothing was deleted, because the offsets of %s are unknown: %w", p, e.Err)
		case exact && before.Offset > e.High:
			return cli.Failf("nothing was deleted, because %s ends at offset %d", p, e.High)
		case e.At > e.Low:
			offsets[p.Name()], records = e.At, records+e.At-e.Low
		}
		table.Add(e.Partition, e.Low, e.At, e.High)
	}
	if err := s.Print(table); err != nil {
		return err
	}
	if before.Time != nil {
		s.Errorf("The time is %s.", amount.DescribeTime(*before.Time, time.Now()))
	}
	if records == 0 {
		s.Reportf("There is nothing to delete.")
		return nil
	}
	warnOfUnread(ctx, s, name, extents)
	if err := confirm(ctx, s, topics[0], "delete up to %s of topic %s", short.Count(records, "record"), name); err != nil {
		return err
	}
	return deleteRecords(ctx, s, name, offsets)
}

func deleteRecords(ctx context.Context, s *short.Session, name string, offsets map[client.Partition]int64) error {
	var failures []error
	for _, d := range admin.DeleteRecords(ctx, s.Client, offsets) {
		if errors.Is(d.Err, kerr.PolicyViolation) {
			d.Err = errors.New(admin.DeletionPolicy)
		}
		if d.Err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", d.Partition, d.Err))
		}
	}
	if done := len(offsets) - len(failures); done > 0 {
		s.Reportf("Deleted records from %s of topic %s.", short.Count(done, "partition"), name)
		s.Reportf("Disk space is freed in whole segments only (segment.bytes).")
	}
	return short.Failures(failures...)
}

// Delete deletes topics by their ids. It deletes none if one is missing, or known to be protected.
func Delete(ctx context.Context, s *short.Session, names []string) error {
	topics, err := findOwn(ctx, s, names...)
	if err != nil {
		return err
	}
	if err := admin.CheckDeletion(ctx, s.Client, names...); err != nil {
		return cli.Wrap("nothing was deleted: ", err)
	}
	table := cli.Table{Columns: []string{"topic", "id", "partitions"}}
	for _, t := range topics {
		if t.ID.IsZero() {
			return cli.Failf("this cluster has no topic ids; use weir topics --delete")
		}
		table.Add(t.Name, t.ID.String(), len(t.Partitions))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	warnOfUsers(ctx, s, topics, names)
	if err := s.Confirm(ctx, "delete %s and all records", short.Count(len(topics), "topic")); err != nil {
		return err
	}
	for _, t := range topics {
		if err := admin.DeleteTopic(ctx, s.Client, t.ID); err != nil {
			return cli.Wrap("deleting topic "+t.Name+": ", err)
		}
		short.Await(ctx, func() bool {
			now, _ := admin.DescribeTopic(ctx, s.Client, t.Name) // any error ends the wait
			return now.ID != t.ID
		})
		s.Reportf("Deleted topic %s.", t.Name)
	}
	return nil
}
