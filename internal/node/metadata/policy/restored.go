package policy

import (
	"errors"
	"maps"
	"strconv"

	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
)

// FindLastingOverrides returns a topic's overrides as protections and rules see them. A restore turns the retention
// off only until it is finished, so the limits that it will give back count instead.
func FindLastingOverrides(img *image.Image, topic string) map[string]string {
	const ageKey, sizeKey, off = "retention.ms", "retention.bytes", "-1"
	overrides := img.Configs(image.ResourceTopic, topic)
	t, exists := img.Topic(topic)
	if !exists || overrides[ageKey] != off || overrides[sizeKey] != off {
		return overrides
	}
	for _, key := range img.HoldKeys(hold.RetentionPrefix(t.ID)) {
		_, task, _ := hold.SplitKey(key)
		if held := hold.Decode(task).Retention; held != nil {
			lasting := maps.Clone(overrides)
			lasting[ageKey] = strconv.FormatInt(held.Age.Value, 10)
			lasting[sizeKey] = strconv.FormatInt(held.Size.Value, 10)
			return lasting
		}
	}
	return overrides
}

// CheckHold refuses a new config of the cluster that claims a held retention for a protected topic, because that would
// lift the protection without the right to do so. A restore stores its holds while the topics are still mirrors.
func CheckHold(img *image.Image, key string) error {
	id, task, _ := hold.SplitKey(key)
	t, exists := img.TopicByID(id)
	if !exists || hold.Decode(task).Retention == nil || img.IsCopy(t.Name) {
		return nil
	}
	if reason := Explain(img, t.Name); reason != "" {
		return errors.New("Only a restore can hold a topic's retention. " + reason)
	}
	return nil
}
