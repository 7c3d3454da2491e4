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

// RefuseFileOnly refuses a change that stores a key for which IsFileOnly holds. A value that is stored already blocks
// no other change, and can be removed. The error is an *Invalid.
func RefuseFileOnly(before, after map[string]string) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(name string) bool {
		old, had := before[name]
		return had && old == after[name] || !IsFileOnly(name)
	})
	if len(names) == 0 {
		return nil
	}
	return refuseKeys(notDynamic, names)
}
