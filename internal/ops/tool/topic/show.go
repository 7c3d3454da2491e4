// Package topic is weir topic. Unlike weir topics it takes exact names, never patterns.
package topic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/admin/usage"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Session lets the program prepare a run of weir topic, group or cluster.
type Session = short.Session

// List prints the topics, with the internal ones if asked.
func List(ctx context.Context, s *short.Session, internal bool) error {
	topics, err := readTopics(ctx, s, internal)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"topic", "partitions", "replicas"}}
	moves := readMoves(ctx, s, topics)
	for _, t := range topics {
		table.Add(t.Name, len(t.Partitions), t.ReplicationFactor(moves...))
	}
	return s.Print(table)
}

func readTopics(ctx context.Context, s *short.Session, internal bool) ([]admin.Topic, error) {
	all, err := s.Client.AllTopics(ctx, internal)
	if err != nil {
		return nil, err
	}
	var topics []admin.Topic
	for _, described := range all {
		if t := admin.NewTopic(*described.Topic, described); internal || !t.IsSystem() {
			topics = append(topics, t)
		}
	}
	return topics, nil
}

// readMoves returns the running reassignments. It asks the controller only if a replica is out of sync, as one is during a move.
func readMoves(ctx context.Context, s *short.Session, topics []admin.Topic) []admin.Reassignment {
	mayMove := func(p admin.Partition) bool { return !isComplete(p) }
	if !slices.ContainsFunc(topics, func(t admin.Topic) bool { return slices.ContainsFunc(t.Partitions, mayMove) }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if !s.Client.MayDescribeCluster(ctx) {
		s.Hint("running moves are unknown without DESCRIBE on the cluster, so their old and new replicas both count")
		return nil
	}
	listed, err := admin.ReadReassignments(ctx, s.Client, client.Routed)
	if err != nil {
		s.Hint("running moves are unknown, so their old and new replicas both count: %v", err)
	}
	return listed
}

// Describe prints the partitions and settings of topics. It prints what it can read, and fails if that is not everything.
// It adds their use with showsUse, and in text for a terminal. What is missing of that is no failure.
func Describe(ctx context.Context, s *short.Session, names []string, showsUse bool) error {
	topics, err := short.FindTopics(ctx, s.Client, names...)
	if err != nil {
		return err
	}
	showsUse = showsUse || !s.IsData() && (s.Terminal || s.Dialogue) // a script must not wait for all brokers
	var awaitUse func() []*usage.Topic
	if showsUse {
		reading := startReadingUse(ctx, s, topics)
		awaitUse = sync.OnceValue(func() []*usage.Topic { return <-reading })
	}
	names = admin.TopicNames(topics)
	mirrors, err := admin.ReadMirrors(ctx, s.Client, names...)
	protections, protectionsErr := admin.ExplainProtections(ctx, s.Client, names...)
	failures := []error{err, protectionsErr}
	data := cli.Table{Columns: []string{
		"topic", "id", "replicas", "partitions", "settings", "tiers", "mirror", "protected", "use",
	}}
	moves := readMoves(ctx, s, topics)
	listings := setting.ReadTopicsToShow(ctx, s.Client, names)
	tiered := readTiers(ctx, s.Client, topics, listings)
	extents := topic.ReadExtents(ctx, s.Client, topics)
	for i, t := range topics {
		all := listings[i].Entries
		if err := listings[i].Err; err != nil {
			failures = append(failures, fmt.Errorf("the settings of %s are unknown: %w", t.Name, err))
		}
		var tiers cli.Table
		if isTiered(all) {
			tiers, err = tiered.tabulate(s, t)
			failures = append(failures, err)
		}
		for _, setting := range all {
			if setting.Name == "min.insync.replicas" && setting.Value != nil {
				t.MinInSync, _ = strconv.Atoi(*setting.Value) // 0 means unknown
			}
		}
		settings, err := short.SettingsTable(all, nil, false)
		partitions, offsetsErr := partitionTable(t, extents[i], moves)
		protection := protections[t.Name]
		failures = append(failures, err, offsetsErr)
		if s.IsData() {
			var use any
			if showsUse {
				use = encodeUse(awaitUse()[i])
			}
			data.Add(t.Name, t.ID.String(), t.ReplicationFactor(moves...), short.Objects(partitions), short.Objects(settings), short.Objects(tiers),
				mirrorCell(mirrors[t.Name]), protection != "", use)
			continue
		}
		if i > 0 {
			s.Println()
		}
		s.Printf("Topic %s (id %s): %s, %s\n", t.Name, t.ID, cli.Count(len(t.Partitions), "partition"),
			cli.Count(t.ReplicationFactor(moves...), "replica"))
		if m := mirrors[t.Name]; m != nil {
			s.Printf("It is a mirror (%s) and refuses producers: see weir mirror --describe --name %s\n", m.Phase(), m.Link)
		}
		if protection != "" {
			s.Printf("%s\n", protection)
		}
		if retention, expires := admin.ReadRetention(setting.Values(all)); expires && retention.IsMisleading() {
			s.Println(retention.Explain())
		}
		s.Println()
		failures = append(failures, s.Print(partitions))
		for _, table := range []cli.Table{tiers, settings} {
			if len(table.Rows) > 0 {
				s.Println()
				failures = append(failures, s.Print(table))
			}
		}
		if showsUse {
			failures = append(failures, printUse(s, awaitUse()[i]))
		}
	}
	if s.IsData() {
		failures = append(failures, s.Print(data))
	}
	return short.Failures(failures...)
}

// mirrorCell is nil for a topic that takes writes.
func mirrorCell(m *mirror.Summary) map[string]string {
	if m == nil {
		return nil
	}
	return map[string]string{"link": m.Link, "state": m.Phase()}
}

func partitionTable(t admin.Topic, extents []reader.Extent, moves []admin.Reassignment) (cli.Table, error) {
	cluster := admin.Cluster{Reassignments: moves}
	table := cli.Table{Columns: []string{"partition", "leader", "replicas", "isr", "start", "end", "health"}}
	var failure error
	for i, e := range extents {
		p := t.Partitions[i]
		if e.Err != nil {
			e.Low, e.High = -1, -1
			failure = cmp.Or(failure, fmt.Errorf("the offsets of %s are unknown: %w", p, e.Err))
		}
		health := short.HealthName(cluster.Health(t, p))
		table.Add(p.ID, short.Number(p.Leader), short.List(p.Replicas), short.List(p.InSync), short.Number(e.Low), short.Number(e.High), health)
	}
	return table, failure
}

// Config prints a topic's settings: the given keys, those that are not defaults, or all.
func Config(ctx context.Context, s *short.Session, name string, keys []string, all bool) error {
	settings, err := loadSettings(ctx, s, name)
	if err != nil {
		return err
	}
	table, err := short.SettingsTable(settings, keys, all)
	if err != nil {
		return err
	}
	if len(table.Rows) == 0 {
		s.Hint("every setting has its default; --all lists them")
	}
	return s.Print(table)
}

func loadSettings(ctx context.Context, s *short.Session, name string) ([]short.Setting, error) {
	if _, err := short.FindTopic(ctx, s.Client, name); err != nil {
		return nil, err
	}
	return setting.ReadToShow(ctx, s.Client, client.TopicResource(name))
}
