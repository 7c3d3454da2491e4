package api

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// reportProtection returns the report of a topic's protection.
func reportProtection(img *image.Image) reportReader {
	explain := func(t *image.Topic) (any, error) { return policy.ExplainDeletion(img, t.Name), nil }
	return reportReader{policy.TopicKey, "Why this topic is protected; empty if it is not.", explain}
}

// describeTopicSettings shows the cluster's defaults in place of the broker's shorter ones, but not as overrides.
func describeTopicSettings(
	img *image.Image, broker *config.Effective, inherited policy.Inheritance, topic string,
) []config.Entry {
	entries := broker.DescribeTopic(img.Configs(image.ResourceTopic, topic))
	_, replaced := inherited.ApplyFloor(img, topic)
	for i, entry := range entries {
		value, isReplaced := replaced[entry.Name]
		if !isReplaced {
			continue
		}
		entries[i].Value = new(value)
		if len(entry.Synonyms) > 0 { // the first is the one in force
			entry.Synonyms[0].Value = new(value)
		}
	}
	return entries
}

// listProtections returns the rows that policy.ListKey stands for, if the resource names it.
func (h *DescribeConfigs) listProtections(img *image.Image, q *kmsg.DescribeConfigsRequestResource) []config.Entry {
	isDefault := q.ResourceType == kmsg.ConfigResourceTypeBroker && q.ResourceName == ""
	if !isDefault || !slices.Contains(q.ConfigNames, policy.ListKey) {
		return nil
	}
	var voters []int32
	if h.Voters != nil {
		voters = h.Voters()
	}
	nodes, _ := json.Marshal(policy.ListNonEnforcing(img, voters)) // numbers always have an encoding
	entries := []config.Entry{reportEntry(policy.ListKey, "The nodes that ignore protections.", string(nodes))}
	for key, value := range sorted.All(img.Protections()) {
		if _, ok := policy.ParseKey(key); ok || policy.IsExemptionInForce(img, key, value) {
			entries = append(entries, reportEntry(key, "", value))
		}
	}
	return entries
}

// listFormer returns the rows that policy.FormerKey stands for, if the resource names it.
func (h *DescribeConfigs) listFormer(img *image.Image, q *kmsg.DescribeConfigsRequestResource) []config.Entry {
	if !slices.Contains(q.ConfigNames, policy.FormerKey) {
		return nil
	}
	res := image.Resource{Type: int8(q.ResourceType), Name: q.ResourceName}
	held := policy.ListHeld(img, h.Configs.Effective(), res)
	var entries []config.Entry
	for _, key := range slices.Sorted(maps.Keys(held)) {
		entries = append(entries, reportEntry(policy.FormerKey+"."+key, "", held[key]))
	}
	return entries
}

func changesProtection(q *kmsg.IncrementalAlterConfigsRequestResource) bool {
	return q.ResourceType == kmsg.ConfigResourceTypeBroker && q.ResourceName == "" &&
		slices.ContainsFunc(q.Configs, isProtectionEdit)
}

func isProtectionEdit(kv kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
	return policy.IsKey(kv.Name)
}

// needsOperator is false for the edits that brokers make by themselves.
func needsOperator(kv kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
	return kv.Name != policy.EmptyRegistryKey
}

// checkProtectionEdits authorizes a resource for which changesProtection holds.
func (c *Call) checkProtectionEdits(q *kmsg.IncrementalAlterConfigsRequestResource) error {
	for _, kv := range q.Configs {
		if !isProtectionEdit(kv) { // Apache Kafka's controller would store the others unchecked
			return refuse(kerr.InvalidRequest, "Protections cannot be changed together with other configs.")
		}
	}
	if !slices.ContainsFunc(q.Configs, needsOperator) && c.isBroker() {
		return nil
	}
	if c.checkCluster(kmsg.ACLOperationAlter) != nil {
		return refuse(kerr.ClusterAuthorizationFailed, "Changing the protection of topics needs ALTER on the cluster.")
	}
	return nil
}

// configEdit returns the configs that a request leaves of the current ones, or nil if the request is malformed.
type configEdit func(current map[string]string) (map[string]string, error)

// checkProtected adds to the controller's check of new settings what its core cannot know: the defaults in this
// broker's file, and whether the sender can be a mirror link.
func (h *AlterConfigs) checkProtected(c *Call, committed func() *image.Image, r configResource, edit configEdit) error {
	if h.checkProtectedIn(h.Images.Image(), c, r, edit) == nil {
		return nil
	}
	return h.checkProtectedIn(committed(), c, r, edit) // the protection may just have been lifted
}

func (h *AlterConfigs) resolve(cluster, broker map[string]string) policy.Defaults {
	return h.Configs.Effective().WithDynamic(cluster, broker)
}

// checkProtectedIn leaves malformed requests, missing topics and unauthorized clients to the controller.
func (h *AlterConfigs) checkProtectedIn(img *image.Image, c *Call, r configResource, edit configEdit) error {
	if !policy.MayProtect(img) {
		return nil
	}
	res := image.Resource{Type: int8(r.kind), Name: r.name}
	after, _ := edit(img.Configs(res.Type, res.Name)) // nil after an error
	isTopic := res.Type == image.ResourceTopic
	_, exists := img.Topic(r.name)
	var err error
	switch {
	case after == nil, isTopic && !exists:
	case isTopic && !c.permits(kmsg.ACLOperationAlterConfigs, kmsg.ACLResourceTypeTopic, r.name):
	case isTopic && img.IsCopy(r.name):
		if h.OnController && (h.API == kmsg.AlterConfigs || !c.isBroker()) {
			err = policy.CheckMirrorSettings(img, r.name, after)
		}
	case h.Configs != nil:
		err = policy.CheckSettings(img, h.resolve, res, after)
	}
	if err != nil {
		return refuse(kerr.PolicyViolation, err.Error())
	}
	return nil
}
