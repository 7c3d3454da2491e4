package image

import (
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
)

// ProtectionPrefix begins the configs of the default broker that protect topics. Package policy gives them meaning.
const ProtectionPrefix = meaning.ProtectionNamespace

// Protections returns the configs that begin with ProtectionPrefix. They are not among the Configs of the default
// broker, so a tool that lists or replaces those neither sees nor drops them.
func (i *Image) Protections() sorted.Map[string, string] { return i.protections }

// ChangedProtections returns the keys of Protections that were set or removed. A key can appear twice.
func (d *Delta) ChangedProtections() []string { return d.changed.protections }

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
