package setting

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/base/meaning"
	"weir/internal/cli"
	"weir/internal/config/inforce"
)

// judgeMinimum warns of a new min.insync.replicas for the cluster, or makes its reset store the built-in default.
// That takes the ELR, which forbids a removal, and a Weir broker whose file does not set the key.
func (plan *Change) judgeMinimum(ctx context.Context, c *client.Client, source client.Resource) error {
	i := slices.IndexFunc(plan.edits, func(e Edit) bool { return e.Key == MinISRKey })
	if i < 0 {
		return nil
	}
	if value := plan.edits[i].Value; value != nil {
		plan.warnOfMinimum(ctx, c, *value)
		return nil
	}
	refusal := c.CheckAlter(ctx, plan.Of, client.Unset(MinISRKey))
	if !errors.Is(refusal, kerr.InvalidConfig) {
		return nil // the removal itself reports any other error
	}
	id, err := strconv.ParseInt(source.Name, 10, 32)
	if err != nil {
		return err
	}
	broker := int32(id)
	req := inforce.NewRequest(broker)
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", broker, req)
	if err != nil {
		return err
	}
	n, err := inforce.Read(broker, resp)
	if err != nil {
		return err
	}
	if !n.Weir {
		return nil // the removal reports Kafka's refusal
	}
	if inFile := n.Values[inforce.File][MinISRKey]; inFile != "" {
		return admin.Refusef("the cluster's %s cannot be removed, because broker %d was started with %s=%s; "+
			"first remove it from the nodes' files, and restart them", MinISRKey, broker, MinISRKey, inFile)
	}
	plan.Requests[i] = client.Set(MinISRKey, meaning.BuiltInMinISR)
	plan.Notef("The default is 2, or 1 for topics with fewer than three replicas.")
	return nil
}

func (plan *Change) warnOfMinimum(ctx context.Context, c *client.Client, value string) {
	minimum, err := strconv.Atoi(value)
	if err != nil || minimum < 2 || value == meaning.BuiltInMinISR {
		return // the controller refuses an invalid value
	}
	tight, err := listTightTopics(ctx, c, minimum)
	if err != nil {
		plan.Notef("The replicas of existing topics could not be checked: %v", err)
	}
	if len(tight) > 0 {
		plan.Warnf(admin.RiskStopsWrites, "With %s=%d, these topics refuse writes while any one replica is down: %s",
			MinISRKey, minimum, cli.Some(tight))
	}
}

// listTightTopics returns the replicated topics that inherit the cluster's minimum, and would need all their replicas.
func listTightTopics(ctx context.Context, c *client.Client, minimum int) (names []string, _ error) {
	topics, err := c.AllTopics(ctx, true)
	if err != nil {
		return nil, err
	}
	isTight := func(p kmsg.MetadataResponseTopicPartition) bool {
		return admin.NeedsAllReplicas(len(p.Replicas), minimum)
	}
	var resources []client.Resource
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, isTight) {
			resources = append(resources, client.TopicResource(*t.Topic))
		}
	}
	described, err := c.Configs(ctx, false, resources...)
	isOwn := func(s Entry) bool {
		return s.Name == MinISRKey && s.Source == kmsg.ConfigSourceDynamicTopicConfig
	}
	for _, t := range described {
		if !slices.ContainsFunc(t.Configs, isOwn) {
			names = append(names, t.ResourceName)
		}
	}
	return names, err
}
