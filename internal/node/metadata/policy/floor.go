package policy

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/config"
)

// floor has a value for each setting that decides when records are deleted. No replica keeps less than its floors.
type floor struct {
	policy cleanupPolicy
	limits [5]int64 // in the order of limitKeys
}

// cleanupPolicy is a set of the ways to remove records.
type cleanupPolicy int

const (
	compacts cleanupPolicy = 1 << iota
	deletes
)

const policyKey, brokerPolicyKey, floorSeparator = "cleanup.policy", "log.cleanup.policy", ";"

// policyNames is indexed by a cleanupPolicy.
func policyNames() []string { return []string{"", "compact", "delete", "compact,delete"} }

func limitKeys() []string {
	return []string{
		"retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
	}
}

// retentionKeys are the limits that apply to the policy delete.
func retentionKeys() []string { return limitKeys()[:2] }

func cleanupKeys() []string { return append(limitKeys(), policyKey) }

// brokerCleanupKeys has the defaults of cleanupKeys, in the same order. Their other synonyms cannot be stored.
func brokerCleanupKeys() []string {
	return []string{
		"log.retention.ms", "log.retention.bytes", "log.cleaner.delete.retention.ms",
		"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", brokerPolicyKey,
	}
}

// IsCleanupKey reports whether a key of topics or brokers decides when records are deleted.
func IsCleanupKey(key string) bool { return Former{Setting: key}.topicKey() != "" }

func floorOf(t *config.Topic) floor {
	f := floor{limits: [...]int64{
		t.RetentionMs, t.RetentionBytes, t.DeleteRetentionMs, t.MinCompactionLagMs, t.MaxCompactionLagMs,
	}}
	if t.CleanupCompact {
		f.policy |= compacts
	}
	if t.CleanupDelete {
		f.policy |= deletes
	}
	return f
}

func (f floor) toCleanup() cleanup {
	return cleanup{
		deletes: f.policy&deletes != 0, compacts: f.policy&compacts != 0,
		retentionMs: orUnlimited(f.limits[0]), retentionBytes: orUnlimited(f.limits[1]),
		tombstoneMs: f.limits[2], minLagMs: f.limits[3], maxLagMs: f.limits[4],
	}
}

func (f floor) limit(i int) int64 { return orUnlimited(f.limits[i]) }

// with returns f with a value for one of cleanupKeys. It ignores other keys, and invalid values.
func (f floor) with(key, value string) floor {
	limit, err := strconv.ParseInt(config.Trim(value), 10, 64)
	if i := slices.Index(limitKeys(), key); i >= 0 && err == nil {
		f.limits[i] = max(limit, -1)
	}
	names := strings.Fields(strings.ReplaceAll(value, ",", " "))
	slices.Sort(names)
	if i := slices.Index(policyNames(), strings.Join(slices.Compact(names), ",")); i >= 0 && key == policyKey {
		f.policy = cleanupPolicy(i)
	}
	return f
}

func (f floor) toConfigs() map[string]string {
	configs := map[string]string{policyKey: policyNames()[f.policy]}
	for i, key := range limitKeys() {
		configs[key] = strconv.FormatInt(f.limits[i], 10)
	}
	return configs
}

func (f floor) encode() string {
	fields := []string{policyNames()[f.policy]}
	for _, limit := range f.limits {
		fields = append(fields, strconv.FormatInt(limit, 10))
	}
	return strings.Join(fields, floorSeparator)
}

// parseFloor ignores further fields, which a later release may add.
func parseFloor(text string) (floor, bool) {
	fields := strings.Split(text, floorSeparator)
	f := floor{policy: cleanupPolicy(slices.Index(policyNames(), fields[0]))}
	if f.policy < 0 || len(fields) <= len(f.limits) {
		return floor{}, false
	}
	for i := range f.limits {
		limit, err := strconv.ParseInt(fields[1+i], 10, 64)
		if err != nil {
			return floor{}, false
		}
		f.limits[i] = limit
	}
	return f, true
}

// longerOf keeps every record that either keeps.
func longerOf(a, b floor) floor {
	a.policy &= b.policy
	for i, limit := range b.limits {
		if orUnlimited(limit) > orUnlimited(a.limits[i]) {
			a.limits[i] = limit
		}
	}
	return a
}

// override returns f with the values of resolved for the keys that a topic sets itself.
func (f floor) override(resolved floor, overrides map[string]string) floor {
	if _, isSet := overrides[policyKey]; isSet {
		f.policy = resolved.policy
	}
	for i, key := range limitKeys() {
		if _, isSet := overrides[key]; isSet {
			f.limits[i] = resolved.limits[i]
		}
	}
	return f
}

// applyStored returns f with the valid cleanup settings among stored broker configs.
func (f floor) applyStored(configs map[string]string) floor {
	for i, key := range brokerCleanupKeys() {
		if value, isSet := configs[key]; isSet {
			f = f.with(cleanupKeys()[i], value)
		}
	}
	return f
}
