package client

import (
	"slices"

	"weir/internal/storage/checkpoint"
)

// Partition is one partition of a topic.
type Partition = checkpoint.TopicPartition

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
