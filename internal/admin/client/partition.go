package client

import (
	"cmp"
	"strconv"
	"strings"

	"weir/internal/base/hashorder"
)

// Partition is one partition of a topic.
type Partition struct {
	Topic     string
	Partition int32
}

func (p Partition) String() string { return p.Topic + "-" + strconv.Itoa(int(p.Partition)) }

// Compare orders partitions by topic and number.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(strings.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

// Hash is that of Apache Kafka's TopicPartition, whose tables say in which order its tools print.
func (p Partition) Hash() int32 { return 31*(31+p.Partition) + hashorder.String(p.Topic) }
