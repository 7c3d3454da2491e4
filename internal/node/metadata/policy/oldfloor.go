package policy

import (
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// Releases up to 0.9 stored a floor for each protected topic. It may be all that keeps the topic's records, so it stays
// in force, and leaves former settings behind when the protection ends.

// FloorKey returns the config that stores a topic's retention floor.
func FloorKey(topic uuid.UUID) string { return meaning.RetentionFloorPrefix + topic.String() }

func findFloorTopic(img *image.Image, key string) (*image.Topic, bool) {
	id, err := uuid.Parse(strings.TrimPrefix(key, meaning.RetentionFloorPrefix))
	if err != nil || key != FloorKey(id) {
		return nil, false
	}
	return img.TopicByID(id)
}

// findFloor is false for a copy, whose source sets all these keys.
func findFloor(img *image.Image, topic string) (floor, bool) {
	if img.Protections().Len() == 0 {
		return floor{}, false
	}
	t, exists := img.Topic(topic)
	if !exists || img.IsCopy(topic) {
		return floor{}, false
	}
	text, _ := img.Protections().Get(FloorKey(t.ID))
	return parseFloor(text)
}

// checkFloor refuses overrides below a topic's floor, which may be longer than all defaults.
func checkFloor(img *image.Image, defaults Defaults, topic string, after map[string]string) error {
	stored, found := findFloor(img, topic)
	if !found {
		return nil
	}
	atFloor := replacedDefaults{defaults, stored}
	return checkCleanup(img, topic, cleanupOf(atFloor, FindLastingOverrides(img, topic)), cleanupOf(atFloor, after))
}

// IsObsolete reports whether a config has outlived its purpose: an exemption, a floor, or the defaults from which
// floors were derived. It has to be removed, or it would apply again under a later protection.
func IsObsolete(img *image.Image, key, value string) bool {
	if strings.HasPrefix(key, meaning.RetentionFloorPrefix) {
		t, exists := findFloorTopic(img, key)
		if !exists {
			return true
		}
		_, isProtected := find(img, t.Name)
		return !isProtected || img.IsCopy(t.Name)
	}
	_, isExemption := ParseExemptionKey(key)
	return isExemption && !IsExemptionInForce(img, key, value) || strings.HasPrefix(key, meaning.CleanupDefaultsPrefix)
}

// ListSuccessors returns the former settings that must be stored when an obsolete config is removed.
func ListSuccessors(img *image.Image, key string) []Former {
	t, isFloor := findFloorTopic(img, key)
	if !isFloor {
		return nil
	}
	stored, found := findFloor(img, t.Name)
	if !found {
		return nil
	}
	values := stored.toConfigs()
	overrides := img.Configs(image.ResourceTopic, t.Name)
	defaults, isKnown := findClusterDefaults(img)
	var successors []Former
	for _, setting := range cleanupKeys() {
		f := Former{topicOwner + t.ID.String(), setting, values[setting], floorEndMs}
		_, isSet := overrides[setting]
		if !isSet && (!isKnown || f.addsTo(defaults)) {
			successors = append(successors, f)
		}
	}
	return successors
}

// floorEndMs differs from endlessMs, so that a floor's value does not overwrite that of a removed setting.
const floorEndMs = endlessMs - 1
