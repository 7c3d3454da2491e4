package client

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// QuickMetadata describes the named topics, or all for none, and creates none. A frozen broker delays it only briefly,
// because further brokers are asked while the first is silent.
func (c *Client) QuickMetadata(ctx context.Context, topics ...string) (*kmsg.MetadataResponse, error) {
	return AskFirst[*kmsg.MetadataResponse](ctx, c, "listTopics", func() kmsg.Request {
		req := kmsg.NewPtrMetadataRequest()
		req.AllowAutoTopicCreation = false
		for _, name := range topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		return req
	})
}

// AskFirst sends a read-only request that any broker can serve to one after another, and returns the first response.
func AskFirst[R kmsg.Response](ctx context.Context, c *Client, call string, build func() kmsg.Request) (R, error) {
	brokers := slices.Concat(Library(c).SeedBrokers(), Library(c).DiscoveredBrokers())
	responses := make([]kmsg.Response, len(brokers))
	first, err := firstToAnswer(ctx, len(brokers), func(ctx context.Context, i int) (err error) {
		responses[i], err = brokers[i].RetriableRequest(ctx, build())
		return err
	})
	return typed[R](responses[first], c.Explain(call, err))
}

// AvoidSilentBrokers turns on Options.AvoidSilent. Call it before any concurrent use of the client.
func (c *Client) AvoidSilentBrokers() { c.avoidSilent = true }

// anyBrokerServes reports whether every broker of a KRaft cluster handles the request or forwards it to the controller.
func anyBrokerServes(req kmsg.Request) bool {
	switch req := req.(type) {
	case *kmsg.DescribeACLsRequest, *kmsg.DescribeClientQuotasRequest, *kmsg.DescribeUserSCRAMCredentialsRequest,
		*kmsg.ListPartitionReassignmentsRequest, *kmsg.CreateTopicsRequest, *kmsg.CreatePartitionsRequest, *kmsg.DeleteTopicsRequest,
		*kmsg.DescribeTopicPartitionsRequest:
		return true
	case *kmsg.DescribeConfigsRequest:
		return !slices.ContainsFunc(req.Resources, func(r kmsg.DescribeConfigsRequestResource) bool {
			return r.ResourceType != kmsg.ConfigResourceTypeTopic
		})
	case *kmsg.IncrementalAlterConfigsRequest:
		return !slices.ContainsFunc(req.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
			return r.ResourceType != kmsg.ConfigResourceTypeTopic
		})
	}
	return false
}

func newProbe() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "weir", "1"
	return req
}

// askResponsive sends a request to the first broker that responds to a probe, and to no other, so it also suits changes.
func (c *Client) askResponsive(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	brokers := slices.Concat(Library(c).SeedBrokers(), Library(c).DiscoveredBrokers())
	versions := make([]*kmsg.ApiVersionsResponse, len(brokers))
	first, err := firstToAnswer(ctx, len(brokers), func(ctx context.Context, i int) (err error) {
		versions[i], err = typed[*kmsg.ApiVersionsResponse](brokers[i].RetriableRequest(ctx, newProbe()))
		return err
	})
	if err != nil {
		return nil, err
	}
	isQuorum := func(api kmsg.ApiVersionsResponseApiKey) bool { return api.ApiKey == kmsg.DescribeQuorum.Int16() }
	if !slices.ContainsFunc(versions[first].ApiKeys, isQuorum) { // with ZooKeeper, brokers do not forward
		return c.Request(ctx, req)
	}
	return brokers[first].RetriableRequest(ctx, req)
}
