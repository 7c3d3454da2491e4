package config

import "weir/internal/base/topicset"

// The keys that decide whether an acknowledged record is on disk. Any value above 1 turns that off.
const (
	KeyFlushMessages       = "flush.messages"
	KeyBrokerFlushMessages = "log.flush.interval.messages"
)

// NeverFlush is Apache Kafka's default of those keys, which leaves writing to the kernel. Weir's is 1.
const NeverFlush = "9223372036854775807"

// FlushedTopics returns the topics that flush every record, given the flush.messages of those that have their own.
func (e *Effective) FlushedTopics(overrides map[string]string) topicset.Set {
	key, _ := Lookup(ScopeTopic, KeyFlushMessages)
	byDefault := e.Long(KeyBrokerFlushMessages) == 1
	var exceptions []string
	for topic, text := range overrides {
		interval, invalid := key.parse(text)
		if invalid == nil && (interval.n == 1) != byDefault {
			exceptions = append(exceptions, topic)
		}
	}
	if byDefault {
		return topicset.AllExcept(exceptions...)
	}
	return topicset.Only(exceptions...)
}
