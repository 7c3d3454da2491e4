package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// Creation is a new topic that the controller would accept.
type Creation struct {
	admin.Preview
	Name string
	// Brokers report their defaults only to those who may describe settings. Otherwise they are negative here.
	Partitions int32
	Replicas   int16

	request kmsg.CreateTopicsRequestTopic
}

// CheckName refuses the names of the topics that the brokers create.
func CheckName(name string) error {
	if admin.InternalContent(name) != "" {
		return admin.Refusef("the brokers create %s themselves, with the partitions and settings that it needs", name)
	}
	return nil
}

// NewNames holds the names of topics that are created together, by the spelling that brokers compare.
type NewNames map[string]string

// Add is CheckName that also refuses a name that collides with an earlier one, because the controller compares each
// only with the existing topics.
func (n NewNames) Add(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	key := strings.ReplaceAll(name, ".", "_")
	if other, isTaken := n[key]; isTaken {
		return admin.Refusef("topic %s collides with %s, because brokers treat '.' and '_' alike", name, other)
	}
	n[key] = name
	return nil
}

// countPerRequest returns how many topics fit into one request, with room below the controller's 10,000 records.
func countPerRequest(shape kmsg.CreateTopicsRequestTopic, partitions int32) int {
	const records, assumedPartitions = 4000, 100
	if partitions < 0 {
		partitions = assumedPartitions
	}
	return max(1, records/(1+int(partitions)+len(shape.Configs)))
}

// PlanCreation plans a new topic.
func PlanCreation(ctx context.Context, c *client.Client, request kmsg.CreateTopicsRequestTopic) (*Creation, error) {
	plans, refused, err := PlanCreations(ctx, c, request, []string{request.Topic})
	switch {
	case err != nil:
		return nil, err
	case len(refused) > 0:
		return nil, refused[0].Err
	}
	return plans[0], nil
}

// PlanCreations plans topics that differ only in their names. It returns a plan or a refusal for each.
func PlanCreations(
	ctx context.Context, c *client.Client, shape kmsg.CreateTopicsRequestTopic, names []string,
) (plans []*Creation, refused []admin.TopicResult, _ error) {
	added := NewNames{}
	for _, name := range names {
		if err := added.Add(name); err != nil {
			return nil, nil, err
		}
	}
	partitions, count := shape.NumPartitions, countPerRequest(shape, shape.NumPartitions)
	if partitions < 0 {
		count = 1 // the first result shows the brokers' default
	}
	judge := schemas.InformJudge(ctx, c, admin.Judge{CountBrokers: admin.NewBrokerCounter(ctx, c)})
	for len(names) > 0 {
		batch := names[:min(count, len(names))]
		results, err := admin.CreateTopics(ctx, c, shape, batch, true)
		if err != nil {
			return nil, nil, err
		}
		for _, r := range results {
			if r.Err != nil {
				refused = append(refused, admin.TopicResult{Topic: r.Topic, Err: suggestKey(r.Err, shape.Configs)})
				continue
			}
			plans = append(plans, newCreation(judge, shape, r.CreateTopicsResponseTopic))
			partitions = max(partitions, r.NumPartitions)
		}
		names, count = names[len(batch):], countPerRequest(shape, partitions)
	}
	return plans, refused, nil
}

func newCreation(
	judge admin.Judge, request kmsg.CreateTopicsRequestTopic, checked kmsg.CreateTopicsResponseTopic,
) *Creation {
	request.Topic = checked.Topic
	plan := &Creation{
		Name: checked.Topic, Partitions: max(request.NumPartitions, checked.NumPartitions),
		Replicas: max(request.ReplicationFactor, checked.ReplicationFactor), request: request,
	}
	values, concernsRetention := map[string]string{}, false
	for _, setting := range checked.Configs {
		if setting.Value != nil {
			values[setting.Name] = *setting.Value
		}
	}
	chosen := map[string]string{} // the brokers' own limits are their operator's choice
	if cleanup, isKnown := values["cleanup.policy"]; isKnown {
		chosen["cleanup.policy"] = cleanup
	}
	for _, setting := range request.Configs {
		value := admin.ResolveSetting(setting.Name, *setting.Value)
		values[setting.Name], chosen[setting.Name] = value, value
		concernsRetention = concernsRetention || slices.Contains(admin.RetentionKeys(), setting.Name)
	}
	judge.FindReplicas = func() int { return int(plan.Replicas) }
	judge.FindDefault = func(key string) *string {
		if value, isKnown := values[key]; isKnown {
			return &value
		}
		return nil
	}
	plan.Risks = append(plan.Risks, judge.JudgeNewTopic(plan.Name, int(request.ReplicationFactor), chosen)...)
	retention, expires := admin.ReadRetention(values)
	if len(plan.Risks) == 0 && concernsRetention && expires && retention.IsLoose() {
		plan.Notef("%s", retention.Explain())
	}
	return plan
}

func suggestKey(err error, settings []kmsg.CreateTopicsRequestTopicConfig) error {
	var keys []string
	for _, key := range config.Keys(config.ScopeTopic) {
		keys = append(keys, key.Name)
	}
	for _, setting := range settings {
		if !slices.Contains(keys, setting.Name) && errors.Is(err, kerr.InvalidConfig) {
			return fmt.Errorf("%w%s", err, cli.Suggest(setting.Name, keys))
		}
	}
	return err
}

// Recheck judges the creation again, for a preview that somebody has had time to read.
func (plan *Creation) Recheck(ctx context.Context, c *client.Client) error {
	now, err := PlanCreation(ctx, c, plan.request)
	if err != nil {
		return err
	}
	return now.CheckAccepted(plan.Preview)
}

// Run creates the topic.
func (plan *Creation) Run(ctx context.Context, c *client.Client) error {
	return admin.CreateTopic(ctx, c, plan.request, false)
}

// RunCreations runs plans of one call of PlanCreations. It returns a result for each, in their order.
func RunCreations(ctx context.Context, c *client.Client, plans []*Creation) []admin.TopicResult {
	if len(plans) == 0 {
		return nil
	}
	var names []string
	for _, plan := range plans {
		names = append(names, plan.Name)
	}
	shape := plans[0].request
	count := countPerRequest(shape, plans[0].Partitions)
	return changeInBatches(names, count, func(batch []string) (results []admin.TopicResult, _ error) {
		created, err := admin.CreateTopics(ctx, c, shape, batch, false)
		for _, r := range created {
			results = append(results, admin.TopicResult{Topic: r.Topic, Err: r.Err})
		}
		return results, err
	})
}
