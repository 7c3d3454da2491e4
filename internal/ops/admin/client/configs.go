package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/query"
)

const keyMinISR = "min.insync.replicas"

// ConfigsPerRequest bounds the resources of a request, because each has kilobytes of defaults.
const ConfigsPerRequest = 500

// Resource is something that has settings.
type Resource struct {
	Type kmsg.ConfigResourceType
	Name string
}

// BrokerResource returns the resource of a node's own settings.
func BrokerResource(id int32) Resource {
	return Resource{kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))}
}

// TopicResource returns the resource of a topic's settings.
func TopicResource(name string) Resource { return Resource{kmsg.ConfigResourceTypeTopic, name} }

// ConfigsRequest asks for some keys of resources, or for all with nil.
func ConfigsRequest(keys []string, resources ...Resource) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, r := range resources {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: r.Type, ResourceName: r.Name, ConfigNames: keys})
	}
	return req
}

// ConfigValues are values by key. A hidden value is missing.
type ConfigValues map[string]string

// TopicConfigs reads some keys of topics from a node, or from AnyNode. It leaves out the topics that are refused, and returns one
// such refusal beside the others. The map is nil if no response has arrived.
// A min.insync.replicas of 2 that nobody has chosen is spelled as it is stored.
func (c *Client) TopicConfigs(ctx context.Context, node int32, topics []string, keys ...string) (map[string]ConfigValues, error) {
	var resources []Resource
	for _, name := range topics {
		resources = append(resources, TopicResource(name))
	}
	req := ConfigsRequest(keys, resources...)
	req.IncludeSynonyms = slices.Contains(keys, keyMinISR)
	resp, err := SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", node, req)
	if err != nil {
		return nil, err
	}
	all := map[string]ConfigValues{}
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			err = fmt.Errorf("topic %s: %w", r.ResourceName, Refused(r.ErrorCode, r.ErrorMessage))
		} else {
			all[r.ResourceName] = ValuesOf(r)
		}
		if InheritsBuiltInMinISR(r) && all[r.ResourceName][keyMinISR] == "2" {
			all[r.ResourceName][keyMinISR] = meaning.BuiltInMinISR
		}
	}
	return all, err
}

// ValuesOf returns the values that a response has for a resource.
func ValuesOf(r kmsg.DescribeConfigsResponseResource) ConfigValues { return query.ConfigValues(r) }

// Configs asks for the settings of resources: of a broker, or its loggers, that broker itself, of others any one.
func (c *Client) Configs(ctx context.Context, synonyms bool, resources ...Resource) ([]kmsg.DescribeConfigsResponseResource, error) {
	if len(resources) == 0 {
		return nil, nil
	}
	req := ConfigsRequest(nil, resources...)
	req.IncludeSynonyms = synonyms
	resp, err := SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", resources[0].ownerOr(AnyNode), req)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != len(resources) {
		return nil, fmt.Errorf("the response describes %d of %d resources", len(resp.Resources), len(resources))
	}
	return resp.Resources, nil
}

// ConfigsOfEach is Configs for resources that any broker knows, each with its own error code. The results are in their
// order.
func (c *Client) ConfigsOfEach(
	ctx context.Context, synonyms bool, resources ...Resource,
) (all []kmsg.DescribeConfigsResponseResource, _ error) {
	for batch := range slices.Chunk(resources, ConfigsPerRequest) {
		req := ConfigsRequest(nil, batch...)
		req.IncludeSynonyms = synonyms
		resp, err := SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", AnyNode, req)
		if err != nil {
			return nil, err
		}
		described := map[Resource]kmsg.DescribeConfigsResponseResource{}
		for _, r := range resp.Resources {
			described[Resource{r.ResourceType, r.ResourceName}] = r
		}
		for _, of := range batch {
			r, isListed := described[of]
			if !isListed {
				return nil, fmt.Errorf("the response says nothing about the settings of %s", of.Name)
			}
			all = append(all, r)
		}
	}
	return all, nil
}

// ReadKeys reads some keys of one resource.
func (c *Client) ReadKeys(ctx context.Context, of Resource, keys ...string) (ConfigValues, error) {
	row, err := c.DescribeKeys(ctx, of.ownerOr(AnyNode), of, keys...)
	if err != nil {
		return nil, err
	}
	return ValuesOf(row), nil
}

// DescribeKeys is ReadKeys at a chosen node, or at AnyNode. It returns the whole row of the response.
func (c *Client) DescribeKeys(
	ctx context.Context, node int32, of Resource, keys ...string,
) (row kmsg.DescribeConfigsResponseResource, _ error) {
	resp, err := SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", node, ConfigsRequest(keys, of))
	if err != nil {
		return row, err
	}
	return Single(resp.Resources)
}

// ownerOr returns the node that alone knows the settings of a resource, or else other.
func (r Resource) ownerOr(other int32) int32 {
	id, err := strconv.ParseInt(r.Name, 10, 32)
	if err != nil || r.Type != kmsg.ConfigResourceTypeBroker && r.Type != kmsg.ConfigResourceTypeBrokerLogger {
		return other
	}
	return int32(id)
}

// Set and Unset are changes for Alter.
func Set(name, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Op, c.Value = name, kmsg.IncrementalAlterConfigOpSet, &value
	return c
}

// Unset puts a setting back to its default.
func Unset(name string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Op = name, kmsg.IncrementalAlterConfigOpDelete
	return c
}

// Alter changes settings of one resource, all or none.
func (c *Client) Alter(ctx context.Context, of Resource, changes ...kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	return c.alter(ctx, of, false, changes)
}

// CheckAlter returns the error that Alter would, and changes nothing.
func (c *Client) CheckAlter(ctx context.Context, of Resource, changes ...kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	return c.alter(ctx, of, true, changes)
}

func (c *Client) alter(ctx context.Context, of Resource, validateOnly bool, changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	one := kmsg.NewIncrementalAlterConfigsRequestResource()
	one.ResourceType, one.ResourceName, one.Configs = of.Type, of.Name, changes
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly, req.Resources = validateOnly, append(req.Resources, one)
	node := of.ownerOr(Routed)
	if c.controllers && of.Type == kmsg.ConfigResourceTypeBroker {
		node = Routed
	}
	_, err := SendWhole[kmsg.Response](ctx, c, "incrementalAlterConfigs", node, req)
	return err
}

// AlterTopics is Alter for the topics with these changes. A refusal for one does not stop the others of its request.
func (c *Client) AlterTopics(
	ctx context.Context, changes map[string][]kmsg.IncrementalAlterConfigsRequestResourceConfig,
) error {
	for names := range slices.Chunk(slices.Sorted(maps.Keys(changes)), ConfigsPerRequest) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, Configs: changes[name],
			})
		}
		resp, err := Send[*kmsg.IncrementalAlterConfigsResponse](ctx, c, "incrementalAlterConfigs", req)
		if err != nil {
			return err
		}
		if len(resp.Resources) != len(names) {
			return fmt.Errorf("the response has %d results for %d topics", len(resp.Resources), len(names))
		}
		var refusals []error
		for _, r := range resp.Resources {
			if err := Refused(r.ErrorCode, r.ErrorMessage); err != nil {
				refusals = append(refusals, fmt.Errorf("topic %s: %w", r.ResourceName, err))
			}
		}
		if len(refusals) > 0 {
			return errors.Join(refusals...)
		}
	}
	return nil
}

// ListConfigured returns the resources of a type that have settings.
func (c *Client) ListConfigured(ctx context.Context, of kmsg.ConfigResourceType) ([]string, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(of)}
	resp, err := Send[*kmsg.ListConfigResourcesResponse](ctx, c, "listConfigResources", req)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, r := range resp.ConfigResources {
		if r.Type == int8(of) {
			out = append(out, r.Name)
		}
	}
	return out, nil
}

// InheritsBuiltInMinISR reports whether nobody has chosen the min.insync.replicas of a topic or a broker. It needs the
// synonyms.
func InheritsBuiltInMinISR(r kmsg.DescribeConfigsResponseResource) bool {
	for _, entry := range r.Configs {
		for _, s := range entry.ConfigSynonyms {
			if config.IsBuiltInMinISR(config.Synonym{Name: s.Name, Value: s.Value, Source: int8(s.Source)}) {
				return entry.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
			}
		}
	}
	return false
}
