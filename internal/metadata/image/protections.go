package image

import (
	"weir/internal/base/meaning"
	"weir/internal/base/sorted"
	"weir/internal/protocol/uuid"
)

// ProtectionPrefix begins the configs of the default broker that protect topics. Package policy gives them meaning.
const ProtectionPrefix = meaning.ProtectionNamespace

// Protections returns the configs that begin with ProtectionPrefix. They are not among the Configs of the default
// broker, so a tool that lists or replaces those neither sees nor drops them.
func (i *Image) Protections() sorted.Map[string, string] { return i.protections }

// ChangedProtections returns the keys of Protections that were set or removed. A key can appear twice.
func (d *Delta) ChangedProtections() []string { return d.changed.protections }

// TieringPeriodKey returns the config that stores TieringPeriod.
func TieringPeriodKey(topic uuid.UUID) string { return meaning.TieringPeriodPrefix + topic.String() }

// TieringPeriod returns a random id that changes whenever a topic's tiering is turned off, or on again. It is zero
// until the first time.
func (i *Image) TieringPeriod(topic uuid.UUID) uuid.UUID {
	text, _ := i.protections.Get(TieringPeriodKey(topic))
	period, _ := uuid.Parse(text) // zero if there is none
	return period
}

func (i *Image) setProtection(key string, value *string) {
	if value == nil {
		i.protections = i.protections.Delete(key)
		return
	}
	i.protections = i.protections.Set(key, *value)
}

func (i *Image) writeProtections(sink recordSink) bool {
	for key, value := range sorted.All(i.protections) {
		if !sink(ConfigRecord(Resource{Type: ResourceBroker}, key, &value)) {
			return false
		}
	}
	return true
}
