package policy

import (
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// ExemptionKey returns the config that exempts a topic from all protected prefixes, or lets one of the brokers' own be
// deleted. Its value is the topic's id, so a later topic with the same name is protected again.
func ExemptionKey(topic string) string { return meaning.ExemptTopicPrefix + topic }

// ParseExemptionKey is the inverse of ExemptionKey.
func ParseExemptionKey(key string) (topic string, ok bool) {
	return strings.CutPrefix(key, meaning.ExemptTopicPrefix)
}

// IsExemptionValid reports whether a config is an exemption that names an existing topic and its id.
func IsExemptionValid(img *image.Image, key, value string) bool {
	name, isExemption := ParseExemptionKey(key)
	if !isExemption {
		return false
	}
	t, exists := img.Topic(name)
	return exists && value == t.ID.String()
}

func hasExemption(img *image.Image, topic string) bool {
	key := ExemptionKey(topic)
	value, stored := img.Protections().Get(key)
	return stored && IsExemptionValid(img, key, value)
}

// IsExemptionInForce reports whether a config is an exemption without which its topic would be protected.
func IsExemptionInForce(img *image.Image, key, value string) bool {
	if !IsExemptionValid(img, key, value) {
		return false
	}
	topic, _ := ParseExemptionKey(key)
	p, covered := findCovering(img, topic)
	return p.IsPrefix || !covered && config.HoldsState(topic)
}
