package topics

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// create checks everything before it asks.
func (t *tool) create(ctx context.Context) error {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = t.Value("topic")
	if strings.ContainsAny(topic.Topic, "._") {
		t.Noticef("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.\n")
	}
	var err error
	if topic.NumPartitions, topic.ReplicationFactor, err = t.size(); err != nil {
		return err
	}
	assignment, err := t.assignment()
	if err != nil {
		return err
	}
	for i, replicas := range assignment {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(i), replicas
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, a)
	}
	if topic.Configs, err = configs(t.Env, t.Values("config")); err != nil {
		return err
	}
	if topic.Topic == "" {
		return cli.Failf("The given topic name '' cannot be represented in a request.")
	}
	err = admin.CreateTopic(ctx, t.Client, topic, false)
	if errors.Is(err, kerr.TopicAlreadyExists) && t.Has("if-not-exists") {
		return nil
	}
	if errors.Is(err, kerr.TopicAlreadyExists) { // scripts that run twice look for this name
		t.KafkaOnly().Errorf("ERROR org.apache.kafka.common.errors.TopicExistsException: %v", err)
	}
	if errors.Is(err, kerr.InvalidConfig) {
		return &cli.Failure{Text: err.Error(), Hint: similarConfig(topic.Configs), Code: 1, Cause: err}
	}
	if err == nil {
		t.Noticef("Created topic %s.\n", topic.Topic)
	}
	return err
}

// similarConfig names the setting that was probably meant by one that topics do not have.
func similarConfig(given []kmsg.CreateTopicsRequestTopicConfig) string {
	for _, c := range given {
		if _, known := config.Lookup(config.ScopeTopic, c.Name); known {
			continue
		}
		for _, k := range config.Keys(config.ScopeTopic) {
			if cli.Similar(c.Name, k.Name) {
				return "did you mean " + k.Name + "?"
			}
		}
	}
	return ""
}

// size is how many partitions and replicas a new topic gets; -1 leaves it to the brokers.
func (t *tool) size() (partitions int32, replicas int16, err error) {
	p, err := t.Int("partitions", -1)
	if err != nil {
		return 0, 0, err
	}
	if t.Has("partitions") && p < 1 {
		return 0, 0, cli.Failf("The partitions must be greater than 0")
	}
	r, err := t.Int("replication-factor", -1)
	if err != nil {
		return 0, 0, err
	}
	if t.Has("replication-factor") && (r < 1 || r > math.MaxInt16) {
		return 0, 0, cli.Failf("The replication factor must be between 1 and %d inclusive", math.MaxInt16)
	}
	return int32(p), int16(r), nil
}

var equals = lazy.Regexp(`\s*=\s*`)

// configs reads name=value flags; of those with the same name, the last counts.
func configs(e *cli.Env, given []string) ([]kmsg.CreateTopicsRequestTopicConfig, error) {
	values := map[string]string{}
	var names []string
	for _, text := range given {
		parts := equals().Split(text, -1)
		if len(parts) != 2 || parts[1] == "" {
			return nil, cli.Failf(`%sInvalid topic config: all configs to be added must be in the format "key=val".`, e.Wording("requirement failed: ", ""))
		}
		name := strings.TrimSpace(parts[0])
		if _, ok := values[name]; !ok {
			names = append(names, name)
		}
		values[name] = strings.TrimSpace(parts[1])
	}
	var out []kmsg.CreateTopicsRequestTopicConfig
	for _, name := range names {
		value, err := e.ExpandUnits(name, values[name])
		if err != nil {
			return nil, err
		}
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = name, &value
		out = append(out, c)
	}
	return out, nil
}

// alter gives topics more partitions: all in one request, so that each is checked before any is changed.
func (t *tool) alter(ctx context.Context) error {
	found, err := t.find(ctx)
	if err != nil || found == nil {
		return err
	}
	count, err := t.Int("partitions", 0)
	if err != nil {
		return err
	}
	assignment, err := t.assignment()
	if err != nil {
		return err
	}
	results, err := admin.GrowTopics(ctx, t.Client, namesOf(found), int32(count), assignment, false)
	if err := cmp.Or(err, firstRefusal(results)); err != nil {
		return err
	}
	readers, err := group.Readers(ctx, t.Client, namesOf(found)...)
	if err != nil {
		t.Hint("not all groups that read the topics are known: %v", err)
	}
	if len(readers) > 0 {
		t.Hint("%s", group.StartNote(readers))
	}
	return nil
}

func (t *tool) delete(ctx context.Context) error {
	found, err := t.find(ctx)
	if err != nil {
		return err
	}
	results, err := admin.DeleteTopics(ctx, t.Client, namesOf(found))
	for _, r := range results {
		if r.Err == nil && admin.InternalContent(r.Topic) != "" {
			t.Hint("%s was an internal topic: %s", r.Topic, admin.InternalContent(r.Topic))
		}
	}
	return cmp.Or(err, firstRefusal(results))
}

func namesOf(topics []kmsg.MetadataResponseTopic) (names []string) {
	for _, t := range topics {
		names = append(names, *t.Topic)
	}
	return names
}

// firstRefusal adds a hint that says which of several topics were refused.
func firstRefusal(results []admin.TopicResult) (first error) {
	var refused []string
	for _, r := range results {
		if r.Err != nil {
			refused, first = append(refused, r.Topic), cmp.Or(first, r.Err)
		}
	}
	if first == nil || len(results) == 1 {
		return first
	}
	return &cli.Failure{Text: first.Error(), Hint: "refused for " + strings.Join(refused, ", "), Code: 1}
}
