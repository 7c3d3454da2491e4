package container

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

// Topics returns the valid entries of KAFKA_CREATE_TOPICS, a list of NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY], and an error for the others.
func (v Variables) Topics() (topics []kmsg.CreateTopicsRequestTopic, err error) {
	separators := cmp.Or(v["KAFKA_CREATE_TOPICS_SEPARATOR"], ",")
	if separators == `$'\n'` { // as compose files write a line end
		separators = ""
	}
	entries := strings.FieldsFunc(v["KAFKA_CREATE_TOPICS"], func(r rune) bool { return strings.ContainsRune(separators+" \t\r\n", r) })
	var invalid []error
	for _, entry := range entries {
		if topic, ok := parseTopic(entry); ok {
			topics = append(topics, topic)
		} else {
			invalid = append(invalid, fmt.Errorf("%q is not of the form NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY]", config.OneLine(entry)))
		}
	}
	return topics, errors.Join(invalid...)
}

func parseTopic(entry string) (kmsg.CreateTopicsRequestTopic, bool) {
	topic, fields := kmsg.NewCreateTopicsRequestTopic(), strings.Split(entry, ":")
	if len(fields) != 3 && len(fields) != 4 {
		return topic, false
	}
	partitions, partitionsErr := strconv.ParseInt(fields[1], 10, 32)
	replicas, replicasErr := strconv.ParseInt(fields[2], 10, 16)
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fields[0], int32(partitions), int16(replicas)
	if len(fields) == 4 && fields[3] != "" {
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: &fields[3]}}
	}
	return topic, partitionsErr == nil && replicasErr == nil && partitions > 0 && replicas > 0
}
