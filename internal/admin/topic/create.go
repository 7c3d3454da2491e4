package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/config"
)

// Creation is a new topic that the controller would accept.
type Creation struct {
	admin.Preview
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

// PlanCreation plans a new topic.
func PlanCreation(ctx context.Context, c *client.Client, request kmsg.CreateTopicsRequestTopic) (*Creation, error) {
	if err := CheckName(request.Topic); err != nil {
		return nil, err
	}
	checked, err := admin.CreateTopic(ctx, c, request, true)
	if err != nil {
		return nil, suggestKey(err, request.Configs)
	}
	plan := &Creation{
		Partitions: max(request.NumPartitions, checked.NumPartitions),
		Replicas:   max(request.ReplicationFactor, checked.ReplicationFactor), request: request,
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
		values[setting.Name], chosen[setting.Name] = *setting.Value, *setting.Value
		concernsRetention = concernsRetention || slices.Contains(admin.RetentionKeys(), setting.Name)
	}
	plan.Risks = append(plan.Risks, admin.JudgeNewTopic(chosen)...)
	retention, expires := admin.ReadRetention(values)
	if len(plan.Risks) == 0 && concernsRetention && expires && retention.IsLoose() {
		plan.Notef("%s", retention.Explain())
	}
	return plan, nil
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

// Run creates the topic.
func (plan *Creation) Run(ctx context.Context, c *client.Client) error {
	_, err := admin.CreateTopic(ctx, c, plan.request, false)
	return err
}
