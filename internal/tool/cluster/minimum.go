package cluster

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/base/meaning"
	"weir/internal/cli"
	"weir/internal/config/inforce"
	"weir/internal/tool/internal/short"
)

// prepareMinimum warns of a new min.insync.replicas for the cluster, or makes its reset store the built-in default.
// That takes the ELR, which forbids a removal, and a Weir broker whose file does not set the key.
func prepareMinimum(ctx context.Context, s *short.Session, broker int32, edits []short.Edit) error {
	i := slices.IndexFunc(edits, func(e short.Edit) bool { return e.Key == short.MinISRKey })
	if i < 0 {
		return nil
	}
	if edits[i].Value != nil {
		warnOfMinimum(ctx, s, *edits[i].Value)
		return nil
	}
	refusal := s.Client.CheckAlter(ctx, brokerResource(AllBrokers), client.Unset(short.MinISRKey))
	if !errors.Is(refusal, kerr.InvalidConfig) {
		return nil // the removal itself reports any other error
	}
	req := inforce.NewRequest(broker)
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, s.Client, "describeConfigs", broker, req)
	if err != nil {
		return err
	}
	n, err := inforce.Read(broker, resp)
	if err != nil {
		return err
	}
	if n.Weir && n.Values[inforce.File][short.MinISRKey] == "" {
		edits[i].Default = meaning.BuiltInMinISR
		s.Hint("the default is 2, or 1 for topics with fewer than three replicas")
	}
	return nil
}

func warnOfMinimum(ctx context.Context, s *short.Session, value string) {
	minimum, err := strconv.Atoi(value)
	if err != nil || minimum < 2 || value == meaning.BuiltInMinISR {
		return // the controller refuses an invalid value
	}
	tight, err := listTightTopics(ctx, s.Client, minimum)
	if err != nil {
		s.Hint("the replicas of existing topics could not be checked: %v", err)
	}
	if len(tight) > 0 {
		s.Errorf("Warning: with %s=%d, these topics refuse writes while any one replica is down: %s",
			short.MinISRKey, minimum, cli.Some(tight))
	}
}

// listTightTopics returns the replicated topics that inherit the cluster's minimum, and would need all their replicas.
func listTightTopics(ctx context.Context, c *client.Client, minimum int) (names []string, _ error) {
	topics, err := c.AllTopics(ctx, true)
	if err != nil {
		return nil, err
	}
	isTight := func(p kmsg.MetadataResponseTopicPartition) bool {
		return len(p.Replicas) > 1 && len(p.Replicas) <= minimum
	}
	var resources []client.Resource
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, isTight) {
			resources = append(resources, client.TopicResource(*t.Topic))
		}
	}
	described, err := c.Configs(ctx, false, resources...)
	isOwn := func(s short.Setting) bool {
		return s.Name == short.MinISRKey && s.Source == kmsg.ConfigSourceDynamicTopicConfig
	}
	for _, t := range described {
		if !slices.ContainsFunc(t.Configs, isOwn) {
			names = append(names, t.ResourceName)
		}
	}
	return names, err
}
