package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/node/storage/checkpoint"
)

// Partition is one partition of a topic.
type Partition = checkpoint.TopicPartition

// ParsePartition reads a name such as orders-3.
func ParsePartition(name string) (Partition, error) {
	i := strings.LastIndexByte(name, '-')
	number, err := strconv.ParseInt(name[i+1:], 10, 32)
	if i < 1 || err != nil {
		return Partition{}, fmt.Errorf("%.300q is not a partition; give a topic and a number, such as orders-0", name)
	}
	return Partition{Topic: name[:i], Partition: int32(number)}, nil
}

// TopicPartitions names some partitions of a topic.
type TopicPartitions struct {
	Name       string
	Partitions []int32
}

// ByTopic groups partitions as requests do, sorted by topic and number.
func ByTopic(partitions []Partition) (topics []TopicPartitions) {
	for _, p := range slices.SortedFunc(slices.Values(partitions), Partition.Compare) {
		if len(topics) == 0 || topics[len(topics)-1].Name != p.Topic {
			topics = append(topics, TopicPartitions{Name: p.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Partition)
	}
	return topics
}
