package setting

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config/inforce"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// judgeMinimum warns of a new min.insync.replicas for the cluster, or makes its reset store the built-in default.
// That takes the ELR, which forbids a removal, and a Weir broker whose file does not set the key.
func (plan *Change) judgeMinimum(ctx context.Context, c *client.Client, source client.Resource) error {
	i := slices.IndexFunc(plan.edits, func(e Edit) bool { return e.Key == MinISRKey })
	if i < 0 {
		return nil
	}
	if plan.edits[i].Value != nil {
		plan.warnOfMinimum(ctx, c)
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
	n, err := readNode(ctx, c, broker)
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

// warnOfMinimum judges a new min.insync.replicas of brokers for each topic that inherits it.
func (plan *Change) warnOfMinimum(ctx context.Context, c *client.Client) {
	i := slices.IndexFunc(plan.edits, func(e Edit) bool { return e.Key == MinISRKey && e.Value != nil })
	if i < 0 {
		return
	}
	old, value := findMinimum(plan.current), plan.edits[i].Value
	kind, harm := admin.RiskStopsWrites, "refuse writes while any one replica is down"
	if *value == "1" {
		kind, harm = admin.RiskLosesWrites, "can acknowledge writes that only one disk has"
	}
	harmed, err := listHeirs(ctx, c, func(p kmsg.MetadataResponseTopicPartition) bool {
		return len(admin.JudgeMinimum(len(p.Replicas), old, value)) > 0
	})
	if err != nil {
		plan.Notef("The replicas of existing topics could not be checked: %v", err)
	}
	if len(harmed) > 0 {
		plan.Warnf(kind, "With %s=%s, these topics %s: %s", MinISRKey, *value, harm, cli.Some(harmed))
	}
}

// listHeirs returns the topics that inherit their minimum, and have a partition that is harmed.
func listHeirs(
	ctx context.Context, c *client.Client, isHarmed func(kmsg.MetadataResponseTopicPartition) bool,
) (names []string, _ error) {
	topics, err := c.AllTopics(ctx, true)
	if err != nil {
		return nil, err
	}
	var resources []client.Resource
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, isHarmed) {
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
