package config

// The keys of groups whose defaults differ from Apache Kafka's.
const (
	// KeyShareIsolation decides whether a share group gets the records of aborted and open transactions.
	KeyShareIsolation = "share.isolation.level"
	// KeyShareReset decides where a share group starts in a partition for which it has no state.
	KeyShareReset = "share.auto.offset.reset"
	// KeyShareDeliveries decides when a share group gives a record up.
	KeyShareDeliveries = "share.delivery.count.limit"
	// KeyOffsetsRetention decides when the offsets of a group without members expire.
	KeyOffsetsRetention = "offsets.retention.minutes"
)

// KeepOffsets is the default of KeyOffsetsRetention, which amounts to never. Apache Kafka accepts the value.
const KeepOffsets = 2147483646

// KafkaDefault returns the key's default in Apache Kafka.
func (k *Key) KafkaDefault() *string {
	switch k.Name {
	case KeyShareIsolation:
		return new("read_uncommitted")
	case KeyShareReset:
		return new("latest")
	case KeyShareDeliveries, "group." + KeyShareDeliveries:
		return new("5")
	case KeyOffsetsRetention:
		return new("10080")
	}
	return k.Default
}
