package policy

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/base/meaning"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

// A topic inherits settings from the broker that holds it, and brokers can differ. So a protected topic's cleanup
// settings are stored, as its retention floor. No broker lets the topic inherit less.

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

const policyKey, floorSeparator = "cleanup.policy", ";"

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
		"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", "log.cleanup.policy",
	}
}

// IsCleanupKey reports whether a key of topics or brokers decides when records are deleted.
func IsCleanupKey(key string) bool { return Former{Setting: key}.topicKey() != "" }

// FloorKey returns the config that stores a topic's retention floor.
func FloorKey(topic uuid.UUID) string { return meaning.RetentionFloorPrefix + topic.String() }

// IsFloorKey reports whether a config stores a retention floor.
func IsFloorKey(key string) bool { return strings.HasPrefix(key, meaning.RetentionFloorPrefix) }

func findFloorTopic(img *image.Image, key string) (*image.Topic, bool) {
	id, err := uuid.Parse(strings.TrimPrefix(key, meaning.RetentionFloorPrefix))
	if err != nil || key != FloorKey(id) {
		return nil, false
	}
	return img.TopicByID(id)
}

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

// shorterOf keeps only the records that both keep.
func shorterOf(a, b floor) floor {
	a.policy |= b.policy
	for i, limit := range b.limits {
		if orUnlimited(limit) < orUnlimited(a.limits[i]) {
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

// needsFloor is false for a mirror, whose link sets all these keys.
func needsFloor(img *image.Image, topic string) bool {
	_, protected := find(img, topic)
	return protected && img.MirrorOf(topic).Writable()
}

func findFloor(img *image.Image, topic string) (floor, bool) {
	if !needsFloor(img, topic) {
		return floor{}, false
	}
	t, exists := img.Topic(topic)
	if !exists {
		return floor{}, false
	}
	text, _ := img.Protections().Get(FloorKey(t.ID))
	return parseFloor(text)
}

// ApplyFloor returns a topic's overrides, together with the values that replace those of a broker's defaults that would
// delete records sooner than the topic's floor. It also returns these replacements alone.
func ApplyFloor(img *image.Image, defaults Defaults, topic string) (all, replaced map[string]string) {
	overrides := img.Configs(image.ResourceTopic, topic)
	stored, found := findFloor(img, topic)
	if !found {
		return overrides, nil
	}
	resolved, _ := defaults.StoredTopic(overrides) // the replicas log invalid settings
	own := floorOf(resolved)
	return replaceShorter(overrides, own, longerOf(own, stored).override(own, overrides))
}

// replaceShorter returns overrides that turn own into kept, and the values that this needs. It changes nothing unless
// own deletes records sooner.
func replaceShorter(overrides map[string]string, own, kept floor) (all, replaced map[string]string) {
	if findShortened(kept.toCleanup(), own.toCleanup()) == "" {
		return overrides, nil
	}
	replaced = kept.toConfigs()
	ownConfigs := own.toConfigs()
	maps.DeleteFunc(replaced, func(key, value string) bool { return value == ownConfigs[key] })
	all = map[string]string{}
	maps.Copy(all, overrides)
	maps.Copy(all, replaced)
	return all, replaced
}

// checkFloor refuses overrides below a topic's floor, which may be longer than all the defaults that this node knows.
func checkFloor(img *image.Image, defaults Defaults, topic string, after map[string]string) error {
	stored, found := findFloor(img, topic)
	if !found {
		return nil
	}
	resolve := func(overrides map[string]string) cleanup {
		all := stored.toConfigs()
		maps.Copy(all, overrides)
		return cleanupOf(defaults, all)
	}
	return checkCleanup(img, topic, resolve(FindLastingOverrides(img, topic)), resolve(after))
}

// ListAffected returns the topics whose protection, floor or former settings a delta may have changed.
// A topic can appear twice.
func ListAffected(img *image.Image, d *image.Delta) []*image.Topic {
	var topics []*image.Topic
	for _, key := range d.ChangedProtections() {
		p, isProtection := ParseKey(key)
		former, isFormer := parseFormer(key, "")
		id, isOfTopic := strings.CutPrefix(former.Owner, topicOwner)
		if p.IsPrefix || isFormer && !isOfTopic {
			return slices.Collect(img.Topics())
		}
		t, found := findFloorTopic(img, key)
		if isOfTopic {
			t, found = findFloorTopic(img, meaning.RetentionFloorPrefix+id)
		}
		if isProtection {
			t, found = img.Topic(p.Name)
		}
		if name, isExemption := ParseExemptionKey(key); isExemption {
			t, found = img.Topic(name)
		}
		if found {
			topics = append(topics, t)
		}
	}
	return topics
}
