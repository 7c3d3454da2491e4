package policy

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"

	"weir/internal/common/config"
)

const (
	// RulePrefix begins the keys of the rules.
	RulePrefix = "weir.topic.rule."

	patternKey       = "weir.topic.rule.name.pattern"
	maxPatternLength = 1000
)

// Measure is a number of a topic that rules can bound.
type Measure string

// The measures.
const (
	Partitions     Measure = "partitions"
	Replicas       Measure = "replicas"
	MinInSync      Measure = "min.insync.replicas"
	RetentionMs    Measure = "retention.ms"
	RetentionBytes Measure = "retention.bytes"

	// onlyCompacted is 1 for a topic that is compacted and has no retention. No rule bounds it.
	onlyCompacted Measure = "only compacted"
)

// MinInSyncRuleKey is the key of the lower bound of MinInSync.
const MinInSyncRuleKey = "weir.topic.rule.min.insync.replicas"

func measures() []Measure {
	return []Measure{Partitions, Replicas, MinInSync, RetentionMs, RetentionBytes}
}

// keys returns those of the measure's lower and upper bound, or "" where there is no such rule.
func (m Measure) keys() (minKey, maxKey string) {
	switch m {
	case Partitions:
		return "weir.topic.rule.min.partitions", "weir.topic.rule.max.partitions"
	case Replicas:
		return "weir.topic.rule.min.replicas", "weir.topic.rule.max.replicas"
	case MinInSync:
		return MinInSyncRuleKey, "weir.topic.rule.max.insync.replicas"
	case RetentionBytes:
		return "weir.topic.rule.min.retention.bytes", ""
	default:
		return "weir.topic.rule.min.retention.ms", "weir.topic.rule.max.retention.ms"
	}
}

func (m Measure) isRetention() bool { return m == RetentionMs || m == RetentionBytes }

func (m Measure) describe(value int64) string {
	if m.isRetention() && value == unlimited {
		return "unlimited retention"
	}
	return fmt.Sprintf("%s=%d", m, value)
}

// Measures has those of a topic's numbers that are to be checked.
type Measures map[Measure]int64

// MeasureSettings returns the measures of a topic's settings. A topic that is only compacted has no retention.
func MeasureSettings(t *config.Topic) Measures {
	m := Measures{MinInSync: int64(t.MinInsyncReplicas)}
	switch {
	case t.CleanupDelete:
		m[RetentionMs], m[RetentionBytes] = orUnlimited(t.RetentionMs), orUnlimited(t.RetentionBytes)
	case t.CleanupCompact:
		m[onlyCompacted] = 1
	default:
		m[RetentionMs], m[RetentionBytes] = unlimited, unlimited
	}
	return m
}

// RuleKeys returns the keys of all rules.
func RuleKeys() []string {
	keys := []string{patternKey}
	for _, m := range measures() {
		minKey, maxKey := m.keys()
		keys = append(keys, minKey)
		if maxKey != "" {
			keys = append(keys, maxKey)
		}
	}
	return keys
}

// Rules are a cluster's rules for topics. The zero value allows everything.
type Rules struct {
	// Invalid says which rules were left out, and why. Only a controller that does not enforce rules stores such.
	Invalid error

	pattern *regexp.Regexp
	bounds  map[string]int64 // by key
}

// ParseRules reads the rules from the configs of the default broker.
func ParseRules(cluster map[string]string) Rules {
	r := Rules{bounds: map[string]int64{}}
	for _, key := range RuleKeys() {
		if err := r.add(key, config.Trim(cluster[key])); err != nil {
			r.Invalid = errors.Join(r.Invalid, fmt.Errorf("%s: %w", key, err))
		}
	}
	for _, m := range measures() {
		minKey, maxKey := m.keys()
		if most, ok := r.bounds[maxKey]; ok && r.bounds[minKey] > most {
			r.Invalid = errors.Join(r.Invalid, fmt.Errorf("%s is more than %s", minKey, maxKey))
			delete(r.bounds, minKey)
			delete(r.bounds, maxKey)
		}
	}
	return r
}

func (r *Rules) add(key, text string) error {
	switch {
	case text == "":
	case key != patternKey:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n < 1 {
			return fmt.Errorf("%.40q is not a positive number", text)
		}
		r.bounds[key] = n
	case len(text) > maxPatternLength:
		return fmt.Errorf("the pattern has more than %d bytes", maxPatternLength)
	default:
		pattern, err := regexp.Compile(text)
		if err != nil {
			return err
		}
		pattern.Longest() // so that a match of the whole name wins
		r.pattern = pattern
	}
	return nil
}

// Bounds returns the lowest and the highest value that the rules allow for a measure.
func (r Rules) Bounds(m Measure) (least, most int64) {
	minKey, maxKey := m.keys()
	return r.bounds[minKey], cmp.Or(r.bounds[maxKey], math.MaxInt64)
}

// IsEmpty reports whether the rules allow everything.
func (r Rules) IsEmpty() bool { return r.pattern == nil && len(r.bounds) == 0 }

func isExempt(topic string) bool { return config.HoldsState(topic) || topic == config.RegistryTopic }

// CheckTopic returns the first rule that a topic breaks.
func (r Rules) CheckTopic(topic string, m Measures) error {
	if r.pattern != nil && !isExempt(topic) && r.pattern.FindString(topic) != topic {
		return fmt.Errorf("the name of topic %s does not match the rule %s=%s", topic, patternKey, r.pattern)
	}
	return r.CheckChange(topic, nil, m)
}

// CheckChange refuses to take a measure out of its bounds, or further away from them.
func (r Rules) CheckChange(topic string, before, after Measures) error {
	for _, m := range measures() {
		value, measured := after[m]
		if !measured || isExempt(topic) || m.isRetention() && isRepartition(topic) {
			continue
		}
		old, had := before[m]
		minKey, maxKey := m.keys()
		least := r.bounds[minKey]
		wasBounded := had
		if m == Partitions {
			// Kafka Connect and others keep their state in a compacted topic that must have one partition.
			if after[onlyCompacted] == 1 {
				least = 0
			}
			wasBounded = had && before[onlyCompacted] == 0
		}
		most, limited := r.bounds[maxKey]
		const broken = "topic %s with %s breaks the rule %s=%d"
		switch {
		case value < least && (!wasBounded || value < old):
			return fmt.Errorf(broken, topic, m.describe(value), minKey, least)
		case limited && value > most && (!had || value > old):
			return fmt.Errorf(broken, topic, m.describe(value), maxKey, most)
		}
	}
	return nil
}
