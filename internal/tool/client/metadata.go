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
	brokers := slices.Concat(c.SeedBrokers(), c.DiscoveredBrokers())
	responses := make([]kmsg.Response, len(brokers))
	first, err := firstToAnswer(ctx, len(brokers), func(ctx context.Context, i int) (err error) {
		responses[i], err = brokers[i].RetriableRequest(ctx, build())
		return err
	})
	return typed[R](responses[first], c.Explain(call, err))
}
