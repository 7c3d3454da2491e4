package config

import (
	"maps"
	"slices"
	"strings"
)

const fileOnlyReason = "it is read at start only, from the configuration file"

// IsFileOnly reports whether nodes read a key only from their files, although Apache Kafka would store it.
// ValidateBroker refuses the keys that Kafka does not store.
func IsFileOnly(name string) bool {
	// Kafka calls these dynamic, or else refuses them. A request that it carries out must not fail here.
	if _, known := Lookup(ScopeBroker, name); known {
		return false
	}
	for _, key := range []string{keyStoragePrefix, keyMetadataPrefix} {
		if k, _ := Lookup(ScopeBroker, key); strings.HasPrefix(name, *k.Default) {
			return true
		}
	}
	return isAuthorizerKey(name) || strings.HasPrefix(name, "zookeeper.")
}

// RefuseUnread refuses a change that stores a key of brokers which no node would read: one for which IsFileOnly holds,
// a topic's key, or a near miss of a key that keeps records. A value that is stored already blocks no other change,
// and can be removed. The error is an *Invalid.
func RefuseUnread(before, after map[string]string) error {
	changed := slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(name string) bool {
		old, had := before[name]
		return had && old == after[name]
	})
	for _, name := range changed {
		if reason := ExplainMisplaced(name, after[name]); reason != "" {
			return &Invalid{Message: reason, Request: true}
		}
	}
	names := slices.DeleteFunc(changed, func(name string) bool { return !IsFileOnly(name) })
	if len(names) == 0 {
		return nil
	}
	return refuseKeys(notDynamic, names)
}

// ExplainMisplaced says why a topic's key, or a near miss of a key that keeps records, cannot be stored for a broker.
// It returns "" for other keys.
func ExplainMisplaced(name, value string) string {
	if _, _, known := BaseKey(name); known {
		return ""
	}
	k, isOfTopics := Lookup(ScopeTopic, name)
	switch {
	case !isOfTopics:
		return explainMistypedCleanup(name, value)
	case len(k.Synonyms) == 0:
		return name + " is a setting of topics, and brokers have no default for it; set it on each topic"
	}
	return name + " is a setting of topics, which a broker would ignore; use " + k.Synonyms[0]
}
