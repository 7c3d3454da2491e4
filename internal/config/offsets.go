package config

import "time"

// KeyOffsetsRetention decides when the offsets of a group without members expire.
const KeyOffsetsRetention = "offsets.retention.minutes"

const (
	// KeepOffsets is Weir's default of that key: offsets expire only to make room for other groups. Apache Kafka
	// accepts the value. It is not the largest one, with which operators keep offsets forever.
	KeepOffsets = 2147483646
	// KafkaOffsetsRetention is Apache Kafka's default.
	KafkaOffsetsRetention = 7 * 24 * time.Hour
)
