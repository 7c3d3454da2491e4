package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/lazy"
	"weir/internal/ops/admin/client"
)

var internalEnding = lazy.Regexp(
	`-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`)

// IsInternalTopic says whether a topic is named as those that Kafka Streams makes for the application with this id.
func IsInternalTopic(id, topic string) bool {
	return strings.HasPrefix(topic, id+"-") && internalEnding().MatchString(topic)
}

var generatedName = lazy.Regexp(`^(COGROUP)?K(STREAM|TABLE)-`)

// ParseInternalTopic returns the name of the store or operator in a topic that IsInternalTopic accepts. It reports
// whether no application with a longer id can have made the topic: a hyphen in a chosen name may be part of such an id.
func ParseInternalTopic(id, topic string) (name string, isUnambiguous bool) {
	name = strings.TrimPrefix(topic, id+"-")
	if generatedName().MatchString(name) {
		return name, true
	}
	ending := internalEnding().FindString(name)
	if ending == "" { // it has no name of its own, as billing-changelog
		return "", false
	}
	name = strings.TrimSuffix(name, ending)
	return name, !strings.Contains(name, "-") && !generatedName().MatchString(ending[1:])
}

// DescribeStreams describes a streams group, with its processors if wanted and the broker stores them. Its Topology is never nil.
func DescribeStreams(ctx context.Context, c *client.Client, id string, processors bool) (*kmsg.StreamsGroupDescribeResponseGroup, error) {
	req := &kmsg.StreamsGroupDescribeRequest{Groups: []string{id}, IncludeTopologyDescription: processors}
	resp, err := client.Send[*kmsg.StreamsGroupDescribeResponse](ctx, c, "describeStreamsGroups", req)
	if err != nil {
		return nil, err
	}
	app, err := client.Single(resp.Groups)
	app.Topology = cmp.Or(app.Topology, new(kmsg.StreamsGroupDescribeResponseGroupTopology))
	return &app, cmp.Or(err, client.Refused(app.ErrorCode, app.ErrorMessage))
}

// ActivePartitions returns what the active tasks of members read.
func ActivePartitions(
	topology *kmsg.StreamsGroupDescribeResponseGroupTopology, members ...kmsg.StreamsGroupDescribeResponseGroupMember,
) []client.Partition {
	sources := map[string][]string{}
	for _, s := range topology.Subtopologies {
		sources[s.SubtopologyID] = slices.Clone(s.SourceTopics)
		for _, t := range s.RepartitionSourceTopics {
			sources[s.SubtopologyID] = append(sources[s.SubtopologyID], t.Topic)
		}
	}
	read := map[client.Partition]bool{}
	for _, m := range members {
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, topic := range sources[tasks.SubtopologyID] {
				for _, n := range tasks.Partitions {
					read[client.Partition{Topic: topic, Partition: n}] = true
				}
			}
		}
	}
	return Sorted(read)
}
