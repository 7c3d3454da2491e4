package client

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/cli"
)

// AllTopics are the topics of the cluster with their partitions, sorted by name.
func (c *Client) AllTopics(ctx context.Context, internal bool) ([]kmsg.MetadataResponseTopic, error) {
	resp, err := Ask[*kmsg.MetadataResponse](ctx, c, "listTopics", kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	topics := slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic == nil || t.IsInternal && !internal
	})
	slices.SortFunc(topics, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(*a.Topic, *b.Topic) })
	return topics, nil
}

// Reassignments are the reassignments under way: of these partitions, or of all with nil.
func (c *Client) Reassignments(ctx context.Context, of []kmsg.ListPartitionReassignmentsRequestTopic) ([]kmsg.ListPartitionReassignmentsResponseTopic, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis, req.Topics = c.TimeoutMs(), of
	resp, err := Ask[*kmsg.ListPartitionReassignmentsResponse](ctx, c, "listPartitionReassignments", req)
	if err != nil {
		return nil, err
	}
	return resp.Topics, Refused(resp.ErrorCode, resp.ErrorMessage)
}

// Pattern understands which names are meant: regular expressions, which have to match a whole name, separated by commas.
// Quotation marks around it are ignored.
func Pattern(text string) (func(name string) bool, error) {
	text = strings.ReplaceAll(strings.ReplaceAll(text, ",", "|"), " ", "")
	text = strings.TrimRight(strings.TrimLeft(text, `"'`), `"'`)
	re, err := regexp.Compile(`\A(?:` + text + `)\z`)
	if err != nil {
		return nil, &cli.Failure{Text: text + " is an invalid regex.", Hint: err.Error(), Code: 1}
	}
	return re.MatchString, nil
}

// DeleteTopics deletes topics, each on its own. The error is that of the first one that is refused.
func (c *Client) DeleteTopics(ctx context.Context, topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	done, err := Admin(c).DeleteTopics(ctx, topics...)
	if err != nil {
		return c.Explain("deleteTopics", err)
	}
	for _, t := range done.Sorted() {
		if t.Err != nil {
			return fmt.Errorf("deletion of topic %s: %w", t.Topic, t.Err)
		}
	}
	return nil
}
