package policy

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// The registry's topic is protected while a registered broker serves the registry, unless that has declared it empty.
// So the protection needs no stored state, and holds before the topic has been read.

// EmptyRegistryKey declares that the registry's topic holds no schemas. Its value is an EmptyMark.
const EmptyRegistryKey = meaning.EmptyRegistry

// EmptyMark names a leader epoch, so that the late declaration of a replaced leader does not count.
func EmptyMark(topic uuid.UUID, leaderEpoch int32) string {
	return fmt.Sprintf("%s:%d", topic, leaderEpoch)
}

// RegistryFeature is listed by the registration of a broker that serves the schema registry. It is never finalized.
func RegistryFeature() image.FeatureRange {
	return image.FeatureRange{Name: meaning.FeatureRegistry, Max: 1}
}

// RegistryConfigs returns the settings without which the registry's topic could lose acknowledged schemas.
func RegistryConfigs() map[string]string {
	return map[string]string{
		"cleanup.policy": "compact", "flush.messages": "1", "unclean.leader.election.enable": "false",
	}
}

// ServesRegistry reports whether a broker has registered with RegistryFeature.
func ServesRegistry(img *image.Image, broker int32) bool {
	b, ok := img.Broker(broker)
	return ok && lists(b.Features, RegistryFeature())
}

// ValidationFeature is listed by the registration of a broker that checks the schemas that topics require. It is never
// finalized.
func ValidationFeature() image.FeatureRange {
	return image.FeatureRange{Name: meaning.FeatureValidation, Max: 1}
}

// CheckRequirement refuses a setting that turns on a requirement which no record could meet.
func CheckRequirement(img *image.Image, topic, key, value string) error {
	turnsOn := (key == config.KeyRequireKeySchema || key == config.KeyRequireValueSchema) &&
		config.IsTrue(value) && !config.IsTrue(img.Configs(image.ResourceTopic, topic)[key])
	switch {
	case !turnsOn:
		return nil
	case !config.CanRequireSchemas(topic):
		return fmt.Errorf("the internal topic %s cannot have %s=true", topic, key)
	case !HasSchemas(img):
		return fmt.Errorf("%s=true needs a schema registry, and this cluster has neither the topic %s nor a "+
			"broker with %s", key, config.RegistryTopic, config.KeyRegistryListener)
	}
	return nil
}

// OutlastsReplacement reports whether a key stays if an AlterConfigs does not name it. Tools for Apache Kafka do not
// know these keys, and would end a requirement of schemas or of fsync with any other change. A waiver of fsync goes.
func OutlastsReplacement(resourceType int8, key, value string) bool {
	isRequirement := key == config.KeySync && config.IsTrue(value) || slices.Contains(config.RequirementKeys(), key)
	return resourceType == image.ResourceTopic && isRequirement
}

// HasSchemas reports whether the cluster has the registry's topic, whoever writes it, or a broker that would create it.
func HasSchemas(img *image.Image) bool {
	_, hasTopic := img.Topic(config.RegistryTopic)
	return hasTopic || hasRegistry(img)
}

func hasRegistry(img *image.Image) bool {
	for b := range img.Brokers() {
		if lists(b.Features, RegistryFeature()) {
			return true
		}
	}
	return false
}

// IsRegistryEmpty reports whether the registry's topic was declared empty in its current leader epoch.
func IsRegistryEmpty(img *image.Image) bool {
	t, ok := img.Topic(config.RegistryTopic)
	if !ok {
		return false
	}
	mark, _ := img.Protections().Get(EmptyRegistryKey)
	p, ok := t.Partition(0)
	return ok && mark == EmptyMark(t.ID, p.LeaderEpoch)
}

func explainSchemas(img *image.Image, topic string) string {
	if topic != config.RegistryTopic || !hasRegistry(img) {
		return ""
	}
	why := "Topic " + topic + " is protected, because records cannot be decoded without its schemas. "
	switch m := img.MirrorOf(topic); {
	case m.Writable():
		return why + "To lift the protection, delete all subjects permanently, or restart the brokers without " +
			config.KeyRegistryListener + " and unregister those that are gone"
	case m.State == mirror.Paused, m.State == mirror.Mirroring && !img.Mirrors().Copies(m):
		return ""
	}
	return why + "If the source still has them, lift the protection with weir mirror --pause"
}

// checkRegistryConfigs refuses other values for those of RegistryConfigs that the topic has. A tool that replaces all
// settings may leave them out, because the registry sets them again before it writes.
func checkRegistryConfigs(before, after map[string]string) error {
	required := RegistryConfigs()
	for _, key := range slices.Sorted(maps.Keys(required)) {
		value, isSet := after[key]
		if isSet && before[key] == required[key] && value != required[key] {
			return fmt.Errorf("the schema registry needs %s=%s on topic %s", key, required[key], config.RegistryTopic)
		}
	}
	return nil
}
