package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/streams/topology"
)

// The topics of a streams group's topology: checking their names, and creating the internal ones.

// topologyTopics returns the distinct topics that a topology names, in their order.
func topologyTopics(t *kmsg.StreamsGroupHeartbeatRequestTopology) (names []string) {
	if t == nil {
		return nil
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		names = appendTopicNames(appendTopicNames(names, s.RepartitionSourceTopics), s.StateChangelogTopics)
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) (repeated bool) {
		repeated, seen[name] = seen[name], true
		return repeated
	})
}

func appendTopicNames(names []string, topics []kmsg.TopicInfo) []string {
	for i := range topics {
		names = append(names, topics[i].Topic)
	}
	return names
}

func checkTopologyNames(names []string) error {
	var reserved, invalid []string
	for _, name := range names {
		if internal(name) {
			reserved = append(reserved, name)
		} else if !validTopicName(name) {
			invalid = append(invalid, name)
		}
	}
	switch {
	case len(reserved) > 0:
		return refuse(kerr.StreamsInvalidTopology,
			"Use of Kafka internal topics "+strings.Join(reserved, ",")+" in a Kafka Streams topology is prohibited.")
	case len(invalid) > 0:
		return refuse(kerr.StreamsInvalidTopology, "Topic names "+strings.Join(invalid, ",")+" are not valid topic names.")
	}
	return nil
}

// createTopics creates missing internal topics. It returns the text to add to their status, which is empty if nothing failed.
func (h *StreamsGroupHeartbeat) createTopics(ctx context.Context, c *Call, missing []topology.InternalTopic) string {
	var forbidden []string
	for i := range missing {
		if row := internalTopicRow(missing[i]); c.checkCreateTopic(&row) != nil { // a controller in this process checks no rights
			forbidden = append(forbidden, missing[i].Name)
		}
	}
	if len(forbidden) > 0 {
		return "; Unauthorized to CREATE on topics " + strings.Join(forbidden, ", ") + "."
	}
	creator := newAutoCreator(c, h.Controller)
	topics := internalTopicRows(missing)
	names := listTopicNames(topics)
	failed := h.Waits.awaitChange(ctx, h.Key(), names, maxControllerWait, func(ctx context.Context) failures {
		return creator.create(ctx, topics)
	})
	var causes []string
	for _, name := range names {
		if err := failed[name]; err != nil {
			causes = append(causes, name+" ("+err.Error()+")")
		}
	}
	const shown = 3
	switch {
	case len(causes) == 0:
		return ""
	case len(causes) > shown:
		return fmt.Sprintf("; Creation failed: %s and %d more.", strings.Join(causes[:shown], ", "), len(causes)-shown)
	}
	return "; Creation failed: " + strings.Join(causes, ", ") + "."
}

// internalTopicRows returns as many of the topics as a controller creates at once, but at least one.
func internalTopicRows(missing []topology.InternalTopic) (rows []kmsg.CreateTopicsRequestTopic) {
	partitions := 0
	for i, topic := range missing {
		if partitions += int(topic.Partitions); partitions > maxCreated && i > 0 {
			break
		}
		rows = append(rows, internalTopicRow(topic))
	}
	return rows
}

func internalTopicRow(topic topology.InternalTopic) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic.Name, topic.Partitions, cmp.Or(topic.ReplicationFactor, -1)
	for _, c := range topic.TopicConfigs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.Key, Value: new(c.Value)})
	}
	return t
}
