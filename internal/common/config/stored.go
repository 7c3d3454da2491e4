package config

import (
	"maps"
	"slices"
	"strings"
)

// TieredKey is the topic key that turns tiered storage on.
const TieredKey = "remote.storage.enable"

// Tiered reports whether a topic with these stored overrides may have records in remote storage.
func Tiered(overrides map[string]string) bool {
	v, set := overrides[TieredKey]
	return set && !strings.EqualFold(strings.TrimSpace(v), "false")
}

// StoredTopic resolves overrides from the metadata log, which another version may have validated. Unknown keys and invalid
// values are skipped one by one and returned. If a fallback would then decide what is deleted, cleanup is suspended.
func (e *Effective) StoredTopic(overrides map[string]string) (t *Topic, skipped []Warning) {
	valid := make(map[string]string, len(overrides))
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		if k, known := Lookup(ScopeTopic, name); !known {
			skipped = append(skipped, Warning{Key: name, Message: "unknown or retired key"})
		} else if _, f := k.parse(overrides[name]); f != nil && f.repeated == "" {
			skipped = append(skipped, Warning{Key: name, Message: f.kafka})
		} else {
			valid[name] = overrides[name]
		}
	}
	t, err := e.Topic(valid)
	if err != nil { // a valid broker value is out of the topic key's range
		skipped = append(skipped, Warning{Key: "broker defaults", Message: err.Error()})
		values, _ := builtIn().topicValues(valid) // both halves are known to be valid
		t = newTopic(values)
		t.CleanupSuspended = true
	}
	t.RemoteStorage = Tiered(overrides)
	for _, name := range []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", TieredKey} {
		if _, ok := valid[name]; ok {
			continue
		}
		if _, invalid := overrides[name]; invalid {
			t.CleanupSuspended = true
		}
		for _, w := range e.ignored {
			if slices.Contains(synonymsOf(ScopeTopic, name), w.Key) {
				skipped, t.CleanupSuspended = append(skipped, w), true
			}
		}
	}
	return t, skipped
}
