package doctor

import "weir/internal/config"

const flushKey = "flush.messages"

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
	// The default covers the topics that are created later, but it yields to a setting of a topic or of one broker.
	command := chain([]string{c.setDefault("log.flush.interval.messages=1"), c.setTopics(unflushed, flushKey+"=1")})
	return []Finding{{
		Severity: Advice, Title: "records are flushed, but offsets or transactions are not: " + some(flushed),
		Why: flushKey + "=1 does not apply to " + some(unflushed) + ": if all replicas lose power, acknowledged commits can be lost while their records remain",
		Cures: []Cure{{
			What: "flush all topics", Cost: "every write waits for an fsync on each in-sync replica", Command: command,
		}},
	}}
}
