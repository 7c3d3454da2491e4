package topics

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func (t *tool) list(ctx context.Context) error {
	found, err := t.find(ctx)
	if err != nil {
		return err
	}
	var names []string
	table := cli.Table{Columns: []string{"topic"}}
	for _, f := range found {
		names = append(names, *f.Topic)
		table.Add(*f.Topic)
	}
	if t.Output != "" {
		return t.Show(t.Output, table)
	}
	t.Println(escape.Join(names))
	return nil
}

// topic is a topic with all that is told of it.
type topic struct {
	name       string
	id         uuid.UUID
	partitions []kmsg.DescribeTopicPartitionsResponseTopicPartition
	noELR      bool // whoever answered knows nothing of eligible leaders
	configs    []kmsg.DescribeConfigsResponseResourceConfig
	moves      map[int32]admin.Reassignment
}

func (t *tool) describe(ctx context.Context) error {
	topics, err := t.read(ctx)
	if err != nil {
		return err
	}
	if err := t.addConfigs(ctx, topics); err != nil {
		return err
	}
	// The topics are worth printing even if the controller, which knows the reassignments, does not respond.
	movesErr := t.addMoves(ctx, topics)
	if movesErr != nil && ctx.Err() != nil {
		return movesErr
	}
	return cmp.Or(t.print(ctx, topics), movesErr)
}

func (t *tool) print(ctx context.Context, topics []*topic) error {
	keep, err := t.filter(ctx)
	if err != nil {
		return err
	}
	if t.Output != "" {
		return t.show(topics, keep)
	}
	var b bytes.Buffer
	for _, one := range topics {
		if len(t.Given.Given(filters...)) == 0 && (!t.Has("topics-with-overrides") || one.settings() != "") {
			fmt.Fprintf(&b, "Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
				one.name, one.id, len(one.partitions), one.replicationFactor(), one.settings())
		}
		for _, p := range one.partitions {
			if !t.Has("topics-with-overrides") && keep(one, p) {
				one.line(&b, p)
			}
		}
	}
	_, err = t.Stdout.Write(b.Bytes())
	return err
}

// read finds the topics and their partitions, in the order in which the real tool prints them.
func (t *tool) read(ctx context.Context) ([]*topic, error) {
	if t.Has("topic-id") {
		return t.readID(ctx)
	}
	limit, err := t.Int("partition-size-limit-per-response", 2000)
	if err != nil {
		return nil, err
	}
	found, err := t.find(ctx)
	if err != nil || found == nil {
		return nil, err
	}
	topics, err := t.partitions(ctx, found, int32(limit))
	var unreachable *cli.Failure
	if err != nil && !errors.As(err, &unreachable) && ctx.Err() == nil { // before Apache Kafka 3.8
		topics = nil
		for _, f := range found {
			topics = append(topics, fromMetadata(f))
		}
	} else if err != nil {
		return nil, err
	}
	slices.SortFunc(topics, func(a, b *topic) int { return strings.Compare(a.name, b.name) })
	return topics, nil
}

func (t *tool) readID(ctx context.Context) ([]*topic, error) {
	text := t.Value("topic-id")
	id, err := uuid.Parse(text)
	if err != nil {
		return nil, &cli.Failure{Text: notAnID(text), Hint: "the id of a topic is the TopicId that --describe prints: 22 letters and digits", Code: 1}
	}
	all, err := t.AllTopics(ctx, !t.Has("exclude-internal"))
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(m kmsg.MetadataResponseTopic) bool { return m.TopicID == id })
	if i < 0 && !t.Has("if-exists") {
		return nil, cli.Failf("TopicId '%s' does not exist as expected", text)
	}
	if i < 0 {
		return nil, nil
	}
	return []*topic{fromMetadata(all[i])}, nil
}

// notAnID says what is wrong with the text of an id, in the words of Apache Kafka and of Java.
func notAnID(text string) string {
	if len(text)%4 == 1 {
		return "Last unit does not have enough valid bits"
	}
	return fmt.Sprintf("Input string `%s` decoded as %d bytes, which is not equal to the expected 16 bytes of a base64-encoded UUID", text, len(text)*6/8)
}

func fromMetadata(m kmsg.MetadataResponseTopic) *topic {
	t := &topic{name: *m.Topic, id: m.TopicID, noELR: true}
	for _, p := range m.Partitions {
		one := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		one.Partition, one.LeaderID, one.Replicas, one.ISR = p.Partition, p.Leader, p.Replicas, p.ISR
		t.partitions = append(t.partitions, one)
	}
	t.sort()
	return t
}

func (t *topic) sort() {
	slices.SortFunc(t.partitions, func(a, b kmsg.DescribeTopicPartitionsResponseTopicPartition) int {
		return int(a.Partition - b.Partition)
	})
}

// partitions asks for so many at a time.
func (t *tool) partitions(ctx context.Context, found []kmsg.MetadataResponseTopic, limit int32) ([]*topic, error) {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.ResponsePartitionLimit = limit
	for _, f := range found {
		one := kmsg.NewDescribeTopicPartitionsRequestTopic()
		one.Topic = *f.Topic
		req.Topics = append(req.Topics, one)
	}
	var out []*topic
	for {
		resp, err := client.Send[*kmsg.DescribeTopicPartitionsResponse](ctx, t.Client, "describeTopics", req)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Topics {
			if err := client.Refused(r.ErrorCode, nil); err != nil {
				return nil, err
			}
			if len(out) == 0 || out[len(out)-1].name != *r.Topic {
				out = append(out, &topic{name: *r.Topic, id: r.TopicID})
			}
			last := out[len(out)-1]
			last.partitions = append(last.partitions, r.Partitions...)
		}
		if resp.NextCursor == nil {
			break
		}
		cursor := kmsg.NewDescribeTopicPartitionsRequestCursor()
		cursor.Topic, cursor.Partition = resp.NextCursor.Topic, resp.NextCursor.Partition
		req.Cursor = &cursor
		req.Topics = slices.DeleteFunc(req.Topics, func(q kmsg.DescribeTopicPartitionsRequestTopic) bool { return q.Topic < cursor.Topic })
	}
	for _, one := range out {
		one.sort()
	}
	return out, nil
}

func (t *tool) addConfigs(ctx context.Context, topics []*topic) error {
	var resources []client.Resource
	for _, one := range topics {
		resources = append(resources, client.TopicResource(one.name))
	}
	answers, err := t.Configs(ctx, false, resources...)
	if err != nil {
		return err
	}
	for _, a := range answers {
		if i := slices.IndexFunc(topics, func(t *topic) bool { return t.name == a.ResourceName }); i >= 0 {
			slices.SortFunc(a.Configs, func(x, y kmsg.DescribeConfigsResponseResourceConfig) int { return strings.Compare(x.Name, y.Name) })
			topics[i].configs = a.Configs
		}
	}
	return nil
}

// addMoves finds the reassignments that are under way. It needs a right on the cluster that describing topics does not need:
// whoever lacks it sees the topics without.
func (t *tool) addMoves(ctx context.Context, topics []*topic) error {
	if len(topics) == 0 {
		return nil
	}
	moves, err := admin.ReadReassignments(ctx, t.Client, client.Routed)
	if client.IsUnauthorized(err) {
		t.Hint("reassignments are not shown: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	byName := map[string]*topic{}
	for _, t := range topics {
		t.moves, byName[t.name] = map[int32]admin.Reassignment{}, t
	}
	for _, m := range moves {
		if t := byName[m.Topic]; t != nil {
			t.moves[m.ID] = m
		}
	}
	return nil
}

func (t *topic) settings() string { return strings.Join(t.overrides(), ",") }

// overrides are the settings that are not at their defaults, as name=value.
func (t *topic) overrides() []string {
	out := []string{}
	for _, c := range t.configs {
		if c.Source != kmsg.ConfigSourceDefaultConfig && c.Value != nil {
			out = append(out, c.Name+"="+*c.Value)
		}
	}
	return out
}

// replication is how many replicas a partition is to have when nothing moves any more.
func (t *topic) replication(p kmsg.DescribeTopicPartitionsResponseTopicPartition) int {
	return len(p.Replicas) - len(t.moves[p.Partition].Adding)
}

// replicationFactor is that of the first partition, 0 without one.
func (t *topic) replicationFactor() int {
	if len(t.partitions) == 0 {
		return 0
	}
	return t.replication(t.partitions[0])
}

func (t *topic) minISR() int {
	for _, c := range t.configs {
		if c.Name == "min.insync.replicas" && c.Value != nil {
			n, _ := strconv.Atoi(*c.Value) // a broker's number
			return n
		}
	}
	return 1
}

// filter is what the flags leave of the partitions.
func (t *tool) filter(ctx context.Context) (func(*topic, kmsg.DescribeTopicPartitionsResponseTopicPartition) bool, error) {
	var alive []int32
	var err error
	if t.Has("unavailable-partitions") {
		alive, err = t.NodeIDs(ctx, "describeCluster")
	}
	return func(one *topic, p kmsg.DescribeTopicPartitionsResponseTopicPartition) bool {
		return len(t.Given.Given(filters...)) == 0 ||
			t.Has("under-replicated-partitions") && len(p.ISR) < one.replication(p) ||
			t.Has("unavailable-partitions") && !slices.Contains(alive, p.LeaderID) ||
			t.Has("under-min-isr-partitions") && (p.LeaderID < 0 || len(p.ISR) < one.minISR()) ||
			t.Has("at-min-isr-partitions") && len(p.ISR) == one.minISR()
	}, err
}

// line is what is told of a partition.
func (t *topic) line(b *bytes.Buffer, p kmsg.DescribeTopicPartitionsResponseTopicPartition) {
	leader := "none"
	if p.LeaderID >= 0 {
		leader = strconv.Itoa(int(p.LeaderID))
	}
	fmt.Fprintf(b, "\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", t.name, p.Partition, leader, cli.Join(p.Replicas, ","), cli.Join(p.ISR, ","))
	if m, ok := t.moves[p.Partition]; ok {
		fmt.Fprintf(b, "\tAdding Replicas: %s\tRemoving Replicas: %s",
			cli.Join(m.Adding, ","), cli.Join(m.Removing, ","))
	}
	eligible, last := cli.Join(p.EligibleLeaderReplicas, ","), cli.Join(p.LastKnownELR, ",")
	if t.noELR {
		eligible, last = "N/A", "N/A"
	}
	fmt.Fprintf(b, "\tElr: %s\tLastKnownElr: %s\n", eligible, last)
}

// show is describe for --output: a row a partition, or a topic when partitions are not wanted.
func (t *tool) show(topics []*topic, keep func(*topic, kmsg.DescribeTopicPartitionsResponseTopicPartition) bool) error {
	table := cli.Table{Columns: []string{"topic", "partition", "leader", "replicas", "isr", "adding", "removing", "elr", "lastKnownElr", "topicId", "configs"}}
	if t.Has("topics-with-overrides") {
		table.Columns = []string{"topic", "topicId", "partitions", "replicationFactor", "configs"}
	}
	for _, one := range topics {
		if t.Has("topics-with-overrides") {
			if one.settings() != "" {
				table.Add(one.name, one.id.String(), len(one.partitions), one.replicationFactor(), one.overrides())
			}
			continue
		}
		for _, p := range one.partitions {
			if keep(one, p) {
				m := one.moves[p.Partition]
				table.Add(one.name, p.Partition, p.LeaderID, ids(p.Replicas), ids(p.ISR), ids(m.Adding),
					ids(m.Removing),
					ids(p.EligibleLeaderReplicas), ids(p.LastKnownELR), one.id.String(), one.overrides())
			}
		}
	}
	return t.Show(t.Output, table)
}

// ids are never null in JSON.
func ids(list []int32) []int32 { return append([]int32{}, list...) }
