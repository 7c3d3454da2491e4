package config

import (
	"iter"

	"weir/internal/common/base/topicset"
)

// KeySync is the only key that lets a record be acknowledged before it is on disk. It has the same name for a broker
// and for a topic.
const KeySync = "weir.sync.enable"

// Apache Kafka's keys for the number of records between two syncs. Whoever sets them wants more syncs than Kafka's
// default of none, so they never take a sync away. They matter only where KeySync is false.
const (
	KeyFlushMessages       = "flush.messages"
	KeyBrokerFlushMessages = "log.flush.interval.messages"
)

// readFlushInterval returns after how many records a topic with these values is synced.
func readFlushInterval(topic map[string]value) int64 {
	if topic[KeySync].b {
		return 1
	}
	return topic[KeyFlushMessages].n
}

// FlushesEveryRecord reports whether a topic with these stored overrides has each record on disk before it is
// acknowledged. It agrees with StoredTopic, but reads only the two keys that decide.
func (e *Effective) FlushesEveryRecord(overrides map[string]string) bool {
	values := map[string]value{KeySync: e.values[KeySync], KeyFlushMessages: e.values[KeyBrokerFlushMessages]}
	for name := range values {
		text, isSet := overrides[name]
		if !isSet {
			continue
		}
		key, _ := Lookup(ScopeTopic, name)
		if own, invalid := key.parse(text); invalid == nil {
			values[name] = own
		}
	}
	return readFlushInterval(values) == 1
}

// FlushedTopics returns the topics that flush every record, given the overrides of each topic that has some.
func (e *Effective) FlushedTopics(overrides iter.Seq2[string, map[string]string]) topicset.Set {
	byDefault := e.FlushesEveryRecord(nil)
	var exceptions []string
	for topic, own := range overrides {
		if e.FlushesEveryRecord(own) != byDefault {
			exceptions = append(exceptions, topic)
		}
	}
	if byDefault {
		return topicset.AllExcept(exceptions...)
	}
	return topicset.Only(exceptions...)
}

// SyncsOffRisk says what KeySync=false costs.
const SyncsOffRisk = "records are acknowledged before they are on disk, so a power cut can lose them"

// TurnsSyncsOff reports whether a text is a valid value of KeySync, and means false.
func TurnsSyncsOff(text string) bool {
	key, _ := Lookup(ScopeTopic, KeySync)
	v, invalid := key.parse(text)
	return invalid == nil && !v.b
}

// warnOfSyncsOff names the risk at every start, because files get copied.
func (l *loader) warnOfSyncsOff() {
	if s := l.settings[KeySync]; TurnsSyncsOff(s.value) {
		l.warn(s, "%s=false: %s", KeySync, SyncsOffRisk)
	}
}
