package doctor

import "weir/internal/config"

const flushKey = config.KeyFlushMessages

const flushAdvice = "a power cut can do this only where " + flushKey + " is above 1, or on brokers of Apache Kafka"

// unflushedState finds topics whose records survive a power cut that the offsets and transactions about them do not.
// A state topic exists only once a client has needed it.
func unflushedState(c *Cluster) []Finding {
	flushed := c.userTopics(func(t Topic) bool {
		every, _ := c.TopicSettings[t.Name].number(flushKey)
		return every == 1 && t.Name != config.RegistryTopic // no offsets or transactions refer to schemas
	})
	var unflushed []string
	for _, t := range c.Topics {
		if every, _ := c.TopicSettings[t.Name].number(flushKey); every > 1 && config.IsStateTopic(t.Name) {
			unflushed = append(unflushed, t.Name)
		}
	}
	if flushed == nil || unflushed == nil {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "records are flushed, but offsets or transactions are not: " + some(flushed),
		Why: flushKey + "=1 does not apply to " + some(unflushed) + ": if all replicas lose power, acknowledged commits can be lost while their records remain",
		Cures: []Cure{{
			What: "flush them too", Cost: "each commit waits for an fsync on each in-sync replica",
			Command: c.setTopics(unflushed, flushKey+"=1"),
		}},
	}}
}

// nameUnflushed adds the cause to a possible loss in a topic that does not flush every record.
func nameUnflushed(c *Cluster, topic string, f *Finding) {
	setting := c.TopicSettings[topic]
	every, _ := setting.number(flushKey)
	if every <= 1 {
		return
	}
	key := config.KeyBrokerFlushMessages + " of the brokers"
	if setting[flushKey].OfTopic {
		key = flushKey + " of " + topic
	}
	f.Cures = append(f.Cures, Cure{
		What: "to lose nothing in the next power cut, set " + key + " to 1",
		Cost: "every write waits for an fsync on each in-sync replica",
	})
}
