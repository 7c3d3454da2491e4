package adminlog

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metadata/policy"
)

type resource struct {
	kind kmsg.ConfigResourceType
	name string
}

func (c *changes) addConfigs(code int16, action string, r resource, configs []string) {
	key, name := "resource", r.name
	switch r.kind {
	case kmsg.ConfigResourceTypeTopic:
		key = "topic"
	case kmsg.ConfigResourceTypeGroupConfig:
		key = "group"
	case kmsg.ConfigResourceTypeBroker:
		key, name = "broker", cmp.Or(name, "all")
	case kmsg.ConfigResourceTypeBrokerLogger:
		key = "broker_logger"
	case kmsg.ConfigResourceTypeClientMetrics:
		key = "client_metrics"
	}
	if c.add(code, action, key, name, "configs", configs) {
		(*c)[len(*c)-1].setsLevel = r.kind == kmsg.ConfigResourceTypeBrokerLogger
	}
}

func replaceConfigs(c *changes, req *kmsg.AlterConfigsRequest, res *kmsg.AlterConfigsResponse) {
	configs := map[resource][]string{}
	for _, r := range req.Resources {
		key := resource{r.ResourceType, r.ResourceName}
		for _, kv := range r.Configs {
			configs[key] = append(configs[key], "set "+showConfig(key.kind, kv.Name, kv.Value))
		}
	}
	for _, r := range res.Resources {
		key := resource{r.ResourceType, r.ResourceName}
		c.addConfigs(r.ErrorCode, "replace_configs", key, append([]string{"delete all"}, configs[key]...))
	}
}

func alterConfigs(c *changes, req *kmsg.IncrementalAlterConfigsRequest, res *kmsg.IncrementalAlterConfigsResponse) {
	configs := map[resource][]string{}
	for _, r := range req.Resources {
		key := resource{r.ResourceType, r.ResourceName}
		for _, kv := range r.Configs {
			if kv.Op == kmsg.IncrementalAlterConfigOpDelete {
				kv.Value = nil
			}
			configs[key] = append(configs[key], strings.ToLower(kv.Op.String())+" "+showConfig(key.kind, kv.Name, kv.Value))
		}
	}
	for _, r := range res.Resources {
		key := resource{r.ResourceType, r.ResourceName}
		c.addConfigs(r.ErrorCode, "alter_configs", key, configs[key])
	}
}

// showConfig returns "key=value" without secrets, or the key alone for a null.
func showConfig(kind kmsg.ConfigResourceType, key string, value *string) string {
	scope := config.ScopeBroker
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		scope = config.ScopeTopic
	case kmsg.ConfigResourceTypeGroupConfig:
		scope = config.ScopeGroup
	case kmsg.ConfigResourceTypeClientMetrics:
		scope = config.ScopeClientMetrics
	}
	text := valueOr(value, "")
	if kind != kmsg.ConfigResourceTypeBrokerLogger && !mirror.IsPublic(key) && !policy.IsKey(key) {
		key, text = config.Redact(scope, key, text)
	}
	if value == nil {
		return key
	}
	return key + "=" + text
}

func updateFeatures(c *changes, req *kmsg.UpdateFeaturesRequest, res *kmsg.UpdateFeaturesResponse) {
	codes := map[string]int16{} // none from version 2 on
	for _, r := range res.Results {
		codes[r.Feature] = r.ErrorCode
	}
	for _, u := range req.FeatureUpdates {
		c.add(cmp.Or(res.ErrorCode, codes[u.Feature]), "update_feature", "feature", u.Feature, "version", u.MaxVersionLevel)
	}
}

func unregisterBroker(c *changes, req *kmsg.UnregisterBrokerRequest, res *kmsg.UnregisterBrokerResponse) {
	c.add(res.ErrorCode, "unregister_broker", "broker", req.BrokerID)
}

func unregisterController(c *changes, req *kmsg.UnregisterControllerRequest, res *kmsg.UnregisterControllerResponse) {
	c.add(res.ErrorCode, "unregister_controller", "controller", req.ControllerID)
}

func addVoter(c *changes, req *kmsg.AddRaftVoterRequest, res *kmsg.AddRaftVoterResponse) {
	c.add(res.ErrorCode, "add_voter", "controller", req.VoterID)
}

func removeVoter(c *changes, req *kmsg.RemoveRaftVoterRequest, res *kmsg.RemoveRaftVoterResponse) {
	c.add(res.ErrorCode, "remove_voter", "controller", req.VoterID)
}
