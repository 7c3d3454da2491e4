package doctor

import "weir/internal/common/config"

const flushKey = config.KeyFlushMessages

const (
	flushAdvice = "a power cut can do this only with " + config.KeySync + "=false, or on brokers of Apache Kafka"
	syncCost    = "every write waits for an fsync on each in-sync replica"
)

// syncsOffOnBrokers reports brokers whose topics are not synced, unless they have a setting of their own.
func syncsOffOnBrokers(c *Cluster) []Finding {
	title, commands := c.findSwitchedOff(config.KeySync)
	if commands == nil {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: title, Why: config.SyncsOffRisk,
		Cures: []Cure{{
			What: "make the brokers sync every record" + inParts(len(commands), maxCommands), Command: chain(commands),
			Cost: syncCost,
		}},
	}}
}

// syncsOffInTopics reports topics that have turned syncs off for themselves.
func syncsOffInTopics(c *Cluster) []Finding {
	names := c.userTopics(func(t Topic) bool {
		return c.TopicSettings[t.Name][config.KeySync].OfTopic && c.isUnflushed(t.Name)
	})
	if names == nil {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "topics have " + config.KeySync + "=false: " + some(names), Why: config.SyncsOffRisk,
		Cures: []Cure{{
			What: "turn syncs on" + inParts(len(names), maxCommands), Cost: syncCost,
			Command: c.setTopics(names, config.KeySync+"=true"),
		}},
	}}
}

// isUnflushed reports whether some broker is known to acknowledge a topic's records before they are on disk.
func (c *Cluster) isUnflushed(topic string) bool {
	settings := c.TopicSettings[topic]
	interval, _ := settings.number(flushKey)
	if interval <= 1 {
		return false
	}
	for _, broker := range c.Settings {
		if !broker.isWeir() {
			return true
		}
	}
	return config.TurnsSyncsOff(settings[config.KeySync].Value)
}

// unflushedState finds topics whose records survive a power cut that the offsets and transactions about them do not.
// A state topic exists only once a client has needed it.
func unflushedState(c *Cluster) []Finding {
	flushed := c.userTopics(func(t Topic) bool {
		_, isKnown := c.TopicSettings[t.Name][flushKey]
		return isKnown && !c.isUnflushed(t.Name) && t.Name != config.RegistryTopic // no offsets refer to schemas
	})
	var unflushed []string
	for _, t := range c.Topics {
		if config.IsStateTopic(t.Name) && c.isUnflushed(t.Name) {
			unflushed = append(unflushed, t.Name)
		}
	}
	if flushed == nil || unflushed == nil {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "records are flushed, but offsets or transactions are not: " + some(flushed),
		Why: "the records of " + some(unflushed) + " are acknowledged before they are on disk: if all replicas " +
			"lose power, acknowledged commits can be lost while their records remain",
		Cures: []Cure{{
			What: "flush them too", Cost: "each commit waits for an fsync on each in-sync replica",
			Command: c.setTopics(unflushed, flushKey+"=1"), // Apache Kafka's brokers obey this key too
		}},
	}}
}

// nameUnflushed adds the cause to a possible loss in a topic that does not flush every record.
func nameUnflushed(c *Cluster, topic string, f *Finding) {
	if !c.isUnflushed(topic) {
		return
	}
	change := config.KeyBrokerFlushMessages + " of Apache Kafka's brokers to 1"
	switch setting := c.TopicSettings[topic][config.KeySync]; {
	case !config.TurnsSyncsOff(setting.Value):
	case setting.OfTopic:
		change = config.KeySync + " of " + topic + " to true"
	default:
		change = config.KeySync + " of the brokers to true"
	}
	f.Cures = append(f.Cures, Cure{What: "to lose nothing in the next power cut, set " + change, Cost: syncCost})
}
