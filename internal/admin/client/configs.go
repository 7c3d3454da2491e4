package client

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Resource is something that has settings.
type Resource struct {
	Type kmsg.ConfigResourceType
	Name string
}

// Configs asks for the settings of resources: of a broker, or its loggers, that broker itself, of others any one.
func (c *Client) Configs(ctx context.Context, synonyms bool, resources ...Resource) ([]kmsg.DescribeConfigsResponseResource, error) {
	if len(resources) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = synonyms
	for _, r := range resources {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: r.Type, ResourceName: r.Name})
	}
	resp, err := SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", resources[0].ownerOr(AnyNode), req)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		if err := Refused(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, err
		}
	}
	if len(resp.Resources) != len(resources) {
		return nil, fmt.Errorf("the response describes %d of %d resources", len(resp.Resources), len(resources))
	}
	return resp.Resources, nil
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
	resp, err := SendTo[*kmsg.IncrementalAlterConfigsResponse](ctx, c, "incrementalAlterConfigs", node, req)
	if err != nil {
		return err
	}
	result, err := Single(resp.Resources)
	if err != nil {
		return err
	}
	return Refused(result.ErrorCode, result.ErrorMessage)
}
