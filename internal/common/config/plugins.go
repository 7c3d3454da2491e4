package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Weir runs no Java classes. Where running without one would allow what the operator has
// forbidden, or use a wrong value, the setting is refused.

const (
	keyAssignors    = "group.consumer.assignors"
	assignorClasses = "org.apache.kafka.coordinator.group.assignor."
)

// withoutPlugin returns what would go wrong if the class that a key names were ignored. It returns "" for other keys, and for
// classes that only report, whose feature is off (tiered storage) or that store share state. The classes of TLS and SASL
// matter only on a listener that uses them: see nodeSecurityPlugins.
func withoutPlugin(key string) string {
	switch key {
	case "authorizer.class.name":
		return "ACLs would not be enforced and every client could do everything"
	case "create.topic.policy.class.name":
		return "topics that the policy forbids would be created"
	case "alter.config.policy.class.name":
		return "configuration changes that the policy forbids would be accepted"
	case "client.quota.callback.class":
		return "its quotas would not be enforced"
	case "principal.builder.class":
		return "clients that it rejects would be served"
	}
	return ""
}

// pluginRefusal returns why a value names a class that Weir cannot run without, or "".
func (k *Key) pluginRefusal(value string) string {
	if k.Name == keyAssignors {
		for _, name := range splitList(value) {
			if builtinAssignor(name) == "" {
				return "Weir runs no Java classes and has no assignor " + oneLine(name) + "; allowed: uniform, range"
			}
		}
	}
	if k.Name == keyAuthorizer {
		switch {
		case strings.TrimSpace(value) == standardAuthorizer:
			return ""
		case CurrentAuthorizer(value) == standardAuthorizer:
			return "this authorizer kept its ACLs in ZooKeeper; write " + standardAuthorizer + " instead"
		}
	}
	harm := withoutPlugin(k.Name)
	if harm == "" || strings.TrimSpace(value) == "" || k.isDefault(value) {
		return ""
	}
	if k.Name == keyAuthorizer {
		return "Weir runs no Java classes, so the rules of this authorizer would not be enforced; for ACLs write " + standardAuthorizer
	}
	if strings.HasSuffix(k.Name, ".policy.class.name") {
		return "Weir runs no Java classes, so " + harm + "; remove the setting, and store rules for topics " +
			"(weir.topic.rule.*) with weir cluster set"
	}
	return "Weir runs no Java classes, so " + harm + "; remove the setting to run without it"
}

// builtinAssignor returns the short name of an assignor given by name or by Kafka's class, "" if Weir lacks it.
func builtinAssignor(name string) string {
	switch strings.TrimSpace(name) {
	case "uniform", assignorClasses + "UniformAssignor":
		return "uniform"
	case "range", assignorClasses + "RangeAssignor":
		return "range"
	}
	return ""
}

// ConsumerAssignors returns group.consumer.assignors by the names that clients use.
func (s *Static) ConsumerAssignors() (names []string) {
	for _, entry := range s.List(keyAssignors) {
		if name := builtinAssignor(entry); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// CheckPlugins returns an *Invalid if dynamic broker configs name a class that Weir cannot run without.
func CheckPlugins(dynamic map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(dynamic)) {
		if k, _, ok := BaseKey(name); ok && k.Dynamic { // Kafka ignores stored values of other keys
			if why := k.pluginRefusal(dynamic[name]); why != "" {
				return &Invalid{Message: fmt.Sprintf("%s=%s: %s", oneLine(name), oneLine(dynamic[name]), why), Request: true}
			}
		}
	}
	return nil
}
