package client

import (
	"weir/internal/storage/checkpoint"
)

// Partition is one partition of a topic.
type Partition = checkpoint.TopicPartition
