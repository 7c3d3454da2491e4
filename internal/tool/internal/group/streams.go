package group

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/client"
)

var internalEnding = regexp.MustCompile(
	`-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`)

// IsInternalTopic says whether a topic is named as those that Kafka Streams makes for the application with this id.
func IsInternalTopic(id, topic string) bool {
	return strings.HasPrefix(topic, id+"-") && internalEnding.MatchString(topic)
}

// DescribeStreams describes a streams group. Its Topology is never nil.
func DescribeStreams(ctx context.Context, c *client.Client, id string) (*kmsg.StreamsGroupDescribeResponseGroup, error) {
	return client.Retry(ctx, c, func() (*kmsg.StreamsGroupDescribeResponseGroup, error) {
		at, err := Coordinators(ctx, c, []string{id}) // the client library does not route this request
		if err != nil {
			return nil, err
		}
		req := kmsg.NewPtrStreamsGroupDescribeRequest()
		req.Groups = []string{id}
		resp, err := client.AskNode[*kmsg.StreamsGroupDescribeResponse](ctx, c, "describeStreamsGroups", at[id].ID, req)
		if err != nil {
			return nil, err
		}
		if len(resp.Groups) != 1 {
			return nil, fmt.Errorf("the response says nothing about group '%s'", id)
		}
		app := &resp.Groups[0]
		if app.Topology == nil {
			app.Topology = new(kmsg.StreamsGroupDescribeResponseGroupTopology)
		}
		return app, client.Refused(app.ErrorCode, app.ErrorMessage)
	})
}
