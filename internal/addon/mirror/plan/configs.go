package plan

import (
	"fmt"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
)

// configRule says how one topic config follows the source. Keys without a rule are never copied: placement, throttles,
// tiering and unclean elections are decisions about this cluster. For min.insync.replicas, see MinISR.
type configRule struct {
	key string
	// tuning keys are copied only where the source's topic overrides them. All others are set to the source's effective value,
	// so that no default of this cluster applies.
	tuning bool
	// keep is the value that removes the least. It is set for the keys that remove records, and is used if the source shows none.
	keep string
}

var unlimited = strconv.FormatInt(math.MaxInt64, 10)

const (
	keyBefore = "message.timestamp.before.max.ms"
	keyAfter  = "message.timestamp.after.max.ms"
	// keyDifference stands for both of these up to Kafka 3.9.
	keyDifference = "message.timestamp.difference.max.ms"
)

var configRules = []configRule{
	{key: "cleanup.policy", keep: "delete"},
	{key: "retention.ms", keep: "-1"},
	{key: "retention.bytes", keep: "-1"},
	{key: "delete.retention.ms", keep: unlimited},
	{key: "min.compaction.lag.ms", keep: "0"}, // a source without the key has no such lag
	{key: "max.compaction.lag.ms", keep: unlimited},
	{key: "max.message.bytes"},
	{key: "compression.type"},
	{key: "message.timestamp.type"},
	{key: keyBefore},
	{key: keyAfter},
	{key: "segment.bytes", tuning: true},
	{key: "segment.ms", tuning: true},
	{key: "segment.jitter.ms", tuning: true},
	{key: "min.cleanable.dirty.ratio", tuning: true},
	{key: "compression.gzip.level", tuning: true},
	{key: "compression.lz4.level", tuning: true},
	{key: "compression.zstd.level", tuning: true},
}

// ConfigNames returns the keys to ask the source for.
func ConfigNames() []string {
	names := []string{keyDifference, KeyMinISR}
	for _, r := range configRules {
		names = append(names, r.key)
	}
	return names
}

// Configs is the change of one topic's overrides.
type Configs struct {
	Edits []mirror.Edit
	// Skipped describes the source's values that are not valid here.
	Skipped []string
}

// CompareConfigs returns what makes current, the overrides of a mirror, follow the source's entries from DescribeConfigs. It fails
// if a key that removes records has a value that is not valid here, because the other values may depend on it.
func CompareConfigs(current map[string]string, source []kmsg.DescribeConfigsResponseResourceConfig, version int16) (Configs, error) {
	values, overridden := readConfigs(source, version)
	var p Configs
	for _, r := range configRules {
		value, shown := values[r.key]
		old, isSet := current[r.key]
		switch {
		case r.tuning && !overridden[r.key]:
			if isSet {
				p.Edits = append(p.Edits, mirror.Edit{Key: r.key})
			}
			continue
		case !shown && r.keep == "":
			continue
		case !shown:
			value = r.keep
		}
		if isSet && old == value {
			continue
		}
		if config.ValidateTopic(map[string]string{r.key: value}) == nil {
			p.Edits = append(p.Edits, mirror.Edit{Key: r.key, Value: &value})
			continue
		}
		invalid := fmt.Errorf("%s=%.40q is not valid here", r.key, value)
		if r.keep != "" {
			return Configs{}, invalid
		}
		p.Skipped = append(p.Skipped, invalid.Error())
	}
	return p, nil
}

// readConfigs returns the effective values in today's terms, and which of them the topic overrides.
func readConfigs(source []kmsg.DescribeConfigsResponseResourceConfig, version int16) (values map[string]string, overridden map[string]bool) {
	values, overridden = map[string]string{}, map[string]bool{}
	for _, e := range source {
		if e.Value != nil {
			values[e.Name] = *e.Value
			overridden[e.Name] = version == 0 && !e.IsDefault || version > 0 && e.Source == kmsg.ConfigSourceDynamicTopicConfig
		}
	}
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if n, err := strconv.ParseInt(values[key], 10, 64); err == nil && n < 0 {
			values[key] = "-1" // old releases accept any negative number for no limit
		}
	}
	if difference, ok := values[keyDifference]; ok {
		for _, key := range []string{keyBefore, keyAfter} {
			if value, ok := values[key]; !ok || value == unlimited {
				values[key] = difference
			}
		}
	}
	if _, ok := values["cleanup.policy"]; !ok {
		// The topic may be compacted, and then its retention does not apply.
		values["retention.ms"], values["retention.bytes"] = "-1", "-1"
	}
	return values, overridden
}
