package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin/client"
)

// Policy is a cluster's protections, and its rules for topics.
type Policy struct {
	// Supported is false if no broker knows protections. The other fields are then empty.
	Supported    bool
	Protections  []policy.Protection
	Exempt       []string // the topics that no prefix protects
	Rules        policy.Rules
	NonEnforcing []int32 // the nodes that run Apache Kafka

	Held Former // the defaults that are in force although some broker describes a shorter one
}

// Protects reports whether an operator's protection applies to a topic.
func (p Policy) Protects(topic string) bool {
	return len(policy.SelectCovering(p.Protections, topic)) > 0 && !slices.Contains(p.Exempt, topic)
}

// ReadPolicy needs DESCRIBE_CONFIGS on the cluster.
func ReadPolicy(ctx context.Context, c *client.Client) (Policy, error) {
	brokers, err := c.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return Policy{}, err
	}
	return ReadPolicyFrom(ctx, c, brokers)
}

// ReadPolicyFrom returns the policy from the first of the brokers that knows protections.
func ReadPolicyFrom(ctx context.Context, c *client.Client, brokers []int32) (Policy, error) {
	keys := append(policy.RuleKeys(), policy.ListKey, policy.FormerKey)
	var unreachable error
	for _, id := range brokers {
		req := client.ConfigsRequest(keys, client.Resource{Type: kmsg.ConfigResourceTypeBroker})
		resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", id, req)
		if err != nil {
			unreachable = err
			continue
		}
		for _, row := range resp.Resources {
			p, err := decodePolicy(row)
			if err != nil || p.Supported {
				return p, err
			}
		}
	}
	return Policy{}, unreachable
}

func decodePolicy(row kmsg.DescribeConfigsResponseResource) (Policy, error) {
	values := client.ValuesOf(row)
	nodes, supported := values[policy.ListKey]
	if !supported {
		return Policy{}, client.Refused(row.ErrorCode, row.ErrorMessage)
	}
	p := Policy{Supported: true, Rules: policy.ParseRules(values), Held: ParseFormer(values)}
	for _, entry := range row.Configs {
		if protection, ok := policy.ParseKey(entry.Name); ok {
			p.Protections = append(p.Protections, protection)
		}
		if topic, ok := policy.ParseExemptionKey(entry.Name); ok {
			p.Exempt = append(p.Exempt, topic)
		}
	}
	if err := json.Unmarshal([]byte(nodes), &p.NonEnforcing); err != nil {
		return Policy{}, fmt.Errorf("%s: %w", policy.ListKey, err)
	}
	return p, nil
}

// AddProtections stores protections and ends the exemptions of some topics, all or none. It needs ALTER on the cluster.
func AddProtections(ctx context.Context, c *client.Client, protections []policy.Protection, exempt []string) error {
	var edits []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, p := range protections {
		edits = append(edits, client.Set(p.Key(), policy.On))
	}
	for _, topic := range exempt { // Apache Kafka's controller would not end them by itself
		edits = append(edits, client.Unset(policy.ExemptionKey(topic)))
	}
	return c.Alter(ctx, client.Resource{Type: kmsg.ConfigResourceTypeBroker}, edits...)
}

// LiftProtections removes protections and exempts some topics from the remaining prefixes, likewise.
func LiftProtections(ctx context.Context, c *client.Client, protections []policy.Protection, exempt []Topic) error {
	var edits []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, p := range protections {
		edits = append(edits, client.Unset(p.Key()))
	}
	for _, t := range exempt {
		edits = append(edits, client.Set(policy.ExemptionKey(t.Name), t.ID.String()))
	}
	return c.Alter(ctx, client.Resource{Type: kmsg.ConfigResourceTypeBroker}, edits...)
}

// ExplainProtections says that topics are protected, and how to lift that, by their names. It has no text for other
// topics, nor for those whose configs the client may not describe.
func ExplainProtections(ctx context.Context, c *client.Client, topics ...string) (map[string]string, error) {
	configs, err := c.TopicConfigs(ctx, client.AnyNode, topics, policy.TopicKey)
	if configs == nil {
		return nil, err
	}
	reasons := map[string]string{}
	for topic, values := range configs {
		reasons[topic] = values[policy.TopicKey]
	}
	return reasons, nil
}
