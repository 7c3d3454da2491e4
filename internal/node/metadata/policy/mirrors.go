package policy

import (
	"errors"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// CheckMirrorSettings keeps the settings that a protected mirror gets from its link, which alone may change them.
func CheckMirrorSettings(img *image.Image, topic string, after map[string]string) error {
	if Explain(img, topic) == "" {
		return nil
	}
	before := img.Configs(image.ResourceTopic, topic)
	for _, key := range config.Keys(config.ScopeTopic) {
		if mirror.FollowsSource(key.Name) && before[key.Name] != after[key.Name] {
			return errors.New(topic + " is a mirror, and gets " + key.Name + " from the source; change it there")
		}
	}
	return nil
}

// CheckReversal refuses to turn a protected topic into a mirror. The registry's topic must follow the topics that use
// it, so only an operator's protection holds it back.
func CheckReversal(img *image.Image, topic string) error {
	if p, ok := find(img, topic); ok {
		return errors.New("A topic that becomes a mirror loses the records that its source lacks. " + p.explain(topic))
	}
	return nil
}
