package client

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// Metadata describes the named topics, or all for none, and creates none.
func (c *Client) Metadata(ctx context.Context, call string, topics ...string) (*kmsg.MetadataResponse, error) {
	return Send[*kmsg.MetadataResponse](ctx, c, call, MetadataRequest(topics...))
}

// MetadataRequest returns the request of Metadata.
func MetadataRequest(topics ...string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return req
}

// AllTopics are the topics of the cluster with their partitions, sorted by name.
func (c *Client) AllTopics(ctx context.Context, internal bool) ([]kmsg.MetadataResponseTopic, error) {
	resp, err := c.Metadata(ctx, "listTopics")
	if err != nil {
		return nil, err
	}
	topics := slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic == nil || t.IsInternal && !internal
	})
	slices.SortFunc(topics, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(*a.Topic, *b.Topic) })
	return topics, nil
}

// QuoteNames returns a regular expression in which each alternative that is a valid name of a topic matches only that
// name. Otherwise shop.eu would also mean shop-eu. Whether the topic exists plays no part, so that a repeated deletion
// does not reach further than the first.
func QuoteNames(expression string) string {
	alternatives := strings.Split(expression, "|")
	for i, text := range alternatives {
		if config.InvalidTopicName(text) == "" {
			alternatives[i] = regexp.QuoteMeta(text)
		}
	}
	return strings.Join(alternatives, "|")
}

// Pattern understands which names are meant: names, or regular expressions for whole names, separated by commas.
// Quotation marks around it are ignored.
func Pattern(text string) (func(name string) bool, error) {
	text = strings.ReplaceAll(strings.ReplaceAll(text, ",", "|"), " ", "")
	text = strings.TrimRight(strings.TrimLeft(text, `"'`), `"'`)
	re, err := regexp.Compile(`\A(?:` + QuoteNames(text) + `)\z`)
	if err != nil {
		return nil, &cli.Failure{Text: text + " is an invalid regex.", Hint: err.Error(), Code: 1}
	}
	return re.MatchString, nil
}
