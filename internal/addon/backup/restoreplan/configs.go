package restoreplan

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/backup"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
)

const (
	keyMinISR        = "min.insync.replicas"
	keyLocalAge      = "local.retention.ms"
	keyLocalSize     = "local.retention.bytes"
	keyPolicy        = "cleanup.policy"
	keyTimestampType = "message.timestamp.type"
)

// planConfigs returns the configs that a topic should have, as far as the cluster accepts them.
func (p *Plan) planConfigs(t Topic, c Cluster) map[string]string {
	wanted := p.pinInherited(t, c)
	maps.Copy(wanted, t.Source.Configs)
	configs := map[string]string{}
	if deletesRecords(t.Source) {
		for _, key := range RetentionKeys() {
			configs[key] = Unlimited
			delete(wanted, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		configs[key] = wanted[key]
		if reason := findObstacle(key, configs, c.Tiering); reason != "" {
			delete(configs, key)
			p.notef("Topic %s: %.200q is left out, because %s.", t.Name, key, reason)
		}
	}
	if replicas := strconv.Itoa(t.Replicas); IsLower(replicas, configs[keyMinISR]) {
		p.notef("Topic %s: %s is %s instead of %s.", t.Name, keyMinISR, replicas, config.Trim(configs[keyMinISR]))
		configs[keyMinISR] = replicas
	}
	if t.Name != t.Source.Name && enforcesByTopicName(t.Name, configs) {
		p.notef("Topic %s: %s is trial, because its subjects are named after %s, so no record would pass.",
			t.Name, config.KeyValidationMode, t.Source.Name)
		configs[config.KeyValidationMode] = "trial"
	}
	return configs
}

// enforcesByTopicName reports whether a topic refuses the schemas of subjects that are named after another topic.
func enforcesByTopicName(topic string, configs map[string]string) bool {
	r := config.ReadRequirement(topic, configs)
	usesName := func(s config.Strategy) bool { return s == config.TopicName || s == config.TopicRecordName }
	return r.Enforces() && (usesName(r.Key) || usesName(r.Value))
}

// pinInherited returns the inherited values that decide whether records survive or are accepted, and that the topic
// might not inherit again.
func (p *Plan) pinInherited(t Topic, c Cluster) map[string]string {
	pinned := map[string]string{}
	for _, name := range []string{
		keyPolicy, "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms", "max.message.bytes",
		keyTimestampType, "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
	} {
		key, _ := config.Lookup(config.ScopeTopic, name)
		brokerKey := key.Synonyms[0]
		_, isStored := c.Stored[brokerKey]
		_, isOwn := t.Source.Configs[name]
		old, isInherited := t.Source.Inherited[name]
		switch {
		case isOwn, isInherited && isStored && old == c.Defaults[name]:
		case isInherited:
			pinned[name] = old
		case isStricter(key, c.Defaults[name]):
			pinned[name] = *key.Default
			p.Overruled[brokerKey] = c.Defaults[name]
		}
	}
	// Without a local limit, a tiered topic would stay on the disks whole.
	for _, name := range []string{keyLocalAge, keyLocalSize} {
		old, isInherited := t.Source.Inherited[name]
		if isInherited && c.Tiering && config.Tiered(t.Source.Configs) && !IsLower(Unlimited, c.Defaults[name]) {
			pinned[name] = old
		}
	}
	old, isInherited := t.Source.Inherited[keyMinISR]
	minISR := c.Defaults[keyMinISR]
	if c.HasBuiltInMinISR && t.Replicas < config.DefaultReplicas && !p.hadBuiltInMinISR(t.Source) {
		minISR = "1"
	}
	isWeaker := IsLower(minISR, old) && IsLower(minISR, strconv.Itoa(t.Replicas))
	if isInherited && (isWeaker || minISR == "") {
		pinned[keyMinISR] = old
	}
	return pinned
}

// hadBuiltInMinISR reports whether nobody had asked for the minimum of 2 that a topic inherited.
func (p *Plan) hadBuiltInMinISR(t *backup.Topic) bool {
	isBuiltIn := func(s backup.Setting) bool {
		return s.Resource == "" && s.Key == keyMinISR && s.Value == meaning.BuiltInMinISR
	}
	return t.Replicas >= config.DefaultReplicas && slices.ContainsFunc(p.Point.Settings, isBuiltIn)
}

// findOldValue returns the value that was in force for a topic.
func findOldValue(t *backup.Topic, name string) string {
	for _, values := range []map[string]string{t.Configs, t.Inherited} {
		if value, isSet := values[name]; isSet {
			return config.Trim(value)
		}
	}
	key, _ := config.Lookup(config.ScopeTopic, name)
	return *key.Default
}

func isCompacted(t *backup.Topic) bool {
	return strings.Contains(findOldValue(t, keyPolicy), "compact")
}

func deletesRecords(t *backup.Topic) bool { return findOldValue(t, keyPolicy) != "compact" }

// isStricter reports whether a value could remove, refuse or change records that the key's default leaves alone.
func isStricter(key *config.Key, value string) bool {
	if key.Name == keyPolicy || key.Name == keyTimestampType {
		return value != *key.Default
	}
	return value == "" || IsLower(value, *key.Default)
}

// IsLower reports whether both texts are numbers, and the first is the lower one.
func IsLower(a, b string) bool {
	x, errA := strconv.ParseInt(config.Trim(a), 10, 64)
	y, errB := strconv.ParseInt(config.Trim(b), 10, 64)
	return errA == nil && errB == nil && x < y
}

// findObstacle says why a key cannot join the other values, or returns "".
func findObstacle(key string, values map[string]string, tiering bool) string {
	_, known := config.Lookup(config.ScopeTopic, key)
	untiered := maps.Clone(values) // ValidateTopic assumes a broker without tiered storage
	delete(untiered, config.TieredKey)
	switch {
	case !known:
		return "Weir does not know it"
	case strings.HasSuffix(key, ".replication.throttled.replicas"):
		return "it names the old brokers"
	case !tiering && config.Tiered(values):
		return "this cluster has no tiered storage"
	case config.Tiered(values) && config.IsTrue(values["remote.log.copy.disable"]):
		return "the topic's uploads were disabled"
	case config.ValidateTopic(untiered) != nil:
		return "its value is not valid here"
	}
	return ""
}
