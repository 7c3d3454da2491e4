package config

import (
	"strings"
	"time"
)

const (
	keyShareCodec = "share.coordinator.state.topic.compression.codec"
	lastCodec     = 4 // zstd

	keyDeadLetterTopic  = "errors.deadletterqueue.topic.name"
	keyStreamsAssignor  = "streams.assignor.name"
	keyStreamsAssignors = "group.streams.assignors"
	streamsAssignor     = "sticky" // the only one that is built in
	streamsAssignorType = "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor"
)

// groupBoundKeys returns the broker keys that bound a group key from below and from above; "" where there is none.
func groupBoundKeys(name string) (low, high string) {
	switch name {
	case "streams.num.standby.replicas":
		return "", "group.streams.max.standby.replicas"
	case "streams.num.warmup.replicas":
		return "", "group.streams.max.warmup.replicas"
	case "streams.task.offset.interval.ms":
		return "group.streams.min.task.offset.interval.ms", ""
	}
	kind, what, _ := strings.Cut(name, ".")
	low, high = "group."+kind+".min."+what, "group."+kind+".max."+what
	if _, ok := Lookup(ScopeBroker, low); !ok {
		return "", ""
	}
	return low, high
}

// groupValueRefusal returns why a group may not set a value that has the key's type and range, or "".
func (k *Key) groupValueRefusal(raw string) string {
	v, f := k.parse(raw)
	switch {
	case k.Name == keyStreamsAssignor && v.text != streamsAssignor:
		return k.Name + " '" + v.text + "' is not a registered task assignor. Registered assignors are: [" + streamsAssignor + "]."
	case k.Name == keyDeadLetterTopic && strings.HasPrefix(v.text, "__"):
		return k.Name + ": DLQ topic name must not start with '__'"
	case k.Name == keyDeadLetterTopic && v.text != "" && InvalidTopicName(v.text) != "":
		return k.Name + ": " + InvalidTopicName(v.text)
	case k.Name == "streams.rack.aware.assignment.tags" && f != nil && f.repeated != "":
		return k.Name + " must not contain duplicate tag keys."
	}
	return ""
}

// groupSetting resolves a group key: the group's own value, or else the broker's, clamped to the broker's minimum and maximum,
// which may have changed since the value was stored. An own value that does not parse counts as not set.
func (e *Effective) groupSetting(name string, overrides map[string]string) value {
	k, ok := Lookup(ScopeGroup, name)
	if !ok {
		panic("BUG: no group key " + name)
	}
	var v value
	if len(k.Synonyms) > 0 {
		v = e.values[k.Synonyms[0]]
	} else {
		v = k.defaultValue()
	}
	if raw, set := overrides[name]; set {
		if own, bad := k.parse(raw); bad == nil || bad.repeated != "" {
			v = own
		}
	}
	low, high := groupBoundKeys(name)
	if low != "" {
		v.n = max(v.n, e.Long(low))
	}
	if high != "" {
		v.n = min(v.n, e.Long(high))
	}
	return v
}

// Group is the configuration of one group. Its getters parse on every call, so a hot path keeps their results.
type Group struct {
	Broker    *Effective
	overrides map[string]string
}

// Group puts a group's overrides, image.Configs(image.ResourceGroup, id), over the broker's settings.
func (e *Effective) Group(overrides map[string]string) Group { return Group{e, overrides} }

// HasValue reports whether a group key has a value: the group's, the broker's or a default.
func (g Group) HasValue(key string) bool { return !g.Broker.groupSetting(key, g.overrides).null }

// Int returns the value of an INT group key.
func (g Group) Int(key string) int32 { return int32(g.Broker.groupSetting(key, g.overrides).n) }

// Long returns the value of a LONG group key.
func (g Group) Long(key string) int64 { return g.Broker.groupSetting(key, g.overrides).n }

// List returns the value of a LIST group key. The caller must not modify it.
func (g Group) List(key string) []string { return g.Broker.groupSetting(key, g.overrides).list }

// Millis returns the value of a group key that counts milliseconds.
func (g Group) Millis(key string) time.Duration { return time.Duration(g.Int(key)) * time.Millisecond }

// Bool returns the value of a BOOLEAN group key.
func (g Group) Bool(key string) bool { return g.Broker.groupSetting(key, g.overrides).b }

// String returns the value of a STRING group key.
func (g Group) String(key string) string { return g.Broker.groupSetting(key, g.overrides).text }

// warnOfGroupSettings reports what Apache Kafka refuses to start with. A safe value counts instead, so it is no error.
func (l *loader) warnOfGroupSettings(s *Static) {
	warn := func(message string, keys ...string) {
		for _, key := range keys {
			if set, ok := l.settings[key]; ok {
				l.warn(set, "%s; Apache Kafka does not start with this setting", message)
				return
			}
		}
	}
	for _, kind := range []string{"standby", "warmup"} {
		if own, most := "group.streams.num."+kind+".replicas", "group.streams.max."+kind+".replicas"; s.Int(own) > s.Int(most) {
			warn(own+" exceeds "+most+", which counts", own, most)
		}
	}
	if own, least := "group.streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms"; s.Int(own) < s.Int(least) {
		warn(own+" is less than "+least+", which counts", own, least)
	}
	if sessions, members := "group.share.max.share.sessions", "group.share.max.size"; s.Int(sessions) < s.Int(members) {
		warn(sessions+" is less than "+members, sessions, members)
	}
	if codec := s.Int(keyShareCodec); codec < 0 || codec > lastCodec {
		warn(keyShareCodec+" names no codec, so none is used", keyShareCodec)
	}
	const assignors = "group.share.assignors"
	if list := s.List(assignors); len(list) != 1 || list[0] != "simple" && list[0] != assignorClasses+"SimpleAssignor" {
		l.ignore(l.settings[assignors], "%s has no effect: Weir runs no Java classes, and uses the assignor simple", assignors)
	}
	if list := s.List(keyStreamsAssignors); len(list) != 1 || list[0] != streamsAssignor && list[0] != streamsAssignorType {
		l.ignore(l.settings[keyStreamsAssignors], "%s has no effect: Weir runs no Java classes, and uses the assignor sticky", keyStreamsAssignors)
	}
}
