package config

import "strconv"

// KeyShareIsolation decides whether a share group gets the records of aborted and open transactions.
const KeyShareIsolation = "share.isolation.level"

// KafkaDefault returns the key's default in Apache Kafka.
func (k *Key) KafkaDefault() *string {
	switch k.Name {
	case KeyShareIsolation:
		return new("read_uncommitted")
	case KeyOffsetsRetention:
		return new(strconv.Itoa(int(KafkaOffsetsRetention.Minutes())))
	}
	return k.Default
}
