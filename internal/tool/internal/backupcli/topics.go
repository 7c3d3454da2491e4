package backupcli

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/backup"
	"weir/internal/cli"
	"weir/internal/config"
)

// SelectTopics returns the topics that --topic and --exclude choose by name or id, in the order of the point.
func SelectTopics(p *backup.Point, include, exclude []string) ([]*backup.Topic, error) {
	var chosen []*backup.Topic
	known := make(map[string]bool)
	for i := range p.Topics {
		t := &p.Topics[i]
		known[t.Name] = true
		known[t.ID.String()] = true
		if (len(include) == 0 || isNamed(t, include)) && !isNamed(t, exclude) {
			chosen = append(chosen, t)
		}
	}
	for _, name := range slices.Concat(include, exclude) {
		if !known[name] {
			return nil, cli.Failf("point %d has no topic %.300q; weir backup list --point %d shows its topics, "+
				"and --at chooses an earlier point", p.Number, name, p.Number)
		}
	}
	if len(chosen) == 0 && len(exclude) > 0 {
		return nil, cli.Failf("--exclude leaves no topic to restore")
	}
	return chosen, nil
}

func isNamed(t *backup.Topic, names []string) bool {
	return slices.Contains(names, t.Name) || slices.Contains(names, t.ID.String())
}

// DecisiveKeys returns the topic configs that decide whether records survive or are accepted.
func DecisiveKeys() []string {
	return []string{
		"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
		"max.compaction.lag.ms", "max.message.bytes", "message.timestamp.type",
		"message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
	}
}

// Configs are the settings of a restored topic.
type Configs struct {
	// Values are to be set on the topic.
	Values map[string]string
	// Held has the keys that Values sets to -1 until --finish, with their old values. Nil stands for Kafka's default.
	Held map[string]*string
	// Notes are sentences about what was left out or changed.
	Notes []string
}

// RestoreConfigs returns a topic's own configs and the decisive ones that it inherited, as far as they suit a cluster
// that gives it so many replicas, and that has tiered storage or not.
func RestoreConfigs(t *backup.Topic, replicas int, tiering bool) Configs {
	old := make(map[string]string)
	for _, key := range DecisiveKeys() {
		if value, inherited := t.Inherited[key]; inherited {
			old[key] = value
		}
	}
	maps.Copy(old, t.Configs)
	c := Configs{Values: make(map[string]string)}
	if policy, isSet := old["cleanup.policy"]; !isSet || config.Trim(policy) != "compact" {
		c.holdRetention(old)
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		c.Values[key] = old[key]
		if reason := findObstacle(key, c.Values, tiering); reason != "" {
			delete(c.Values, key)
			c.Notes = append(c.Notes, fmt.Sprintf("Topic %s: %.200q is left out, because %s.", t.Name, key, reason))
		}
	}
	const keyMinISR = "min.insync.replicas"
	if minISR, err := strconv.Atoi(config.Trim(c.Values[keyMinISR])); err == nil && minISR > replicas {
		c.Values[keyMinISR] = strconv.Itoa(replicas)
		c.Notes = append(c.Notes, fmt.Sprintf("Topic %s: %s is %d instead of %d.", t.Name, keyMinISR, replicas, minISR))
	}
	return c
}

// holdRetention moves the limits from old to Held.
func (c *Configs) holdRetention(old map[string]string) {
	c.Held = make(map[string]*string)
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		value, isSet := old[key]
		if !isSet {
			c.Held[key] = nil
		} else if !strings.HasPrefix(config.Trim(value), "-") {
			c.Held[key] = &value
		}
		c.Values[key] = "-1"
		delete(old, key)
	}
}

// findObstacle says why a key cannot join the other values, or returns "".
func findObstacle(key string, values map[string]string, tiering bool) string {
	_, known := config.Lookup(config.ScopeTopic, key)
	switch {
	case !known:
		return "Weir does not know it"
	case strings.HasSuffix(key, ".replication.throttled.replicas"):
		return "it names the old brokers"
	case !tiering && config.Tiered(values):
		return "this cluster has no tiered storage"
	case config.ValidateTopic(values) != nil:
		return "its value is not valid here"
	}
	return ""
}
