// Package policy decides whether a topic's protection, or the cluster's rules for topics, forbid a change. It is pure.
// Its errors are sentences for the client, which gets them with POLICY_VIOLATION.
//
// Protections and rules are stored as configs of the default broker, which Apache Kafka keeps and ignores.
package policy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

const (
	topicKeyPrefix  = meaning.ProtectedTopicPrefix
	prefixKeyPrefix = meaning.ProtectedNamesPrefix

	// On is the value of a protection's key.
	On = "true"
	// MaxProtections bounds their memory, and the response that lists them.
	MaxProtections = 10_000

	// ListKey, in a DescribeConfigs of the default broker, returns a row for each protection and exemption.
	// Its own row has ListNonEnforcing as JSON.
	ListKey = meaning.ReportProtections
	// TopicKey, in a DescribeConfigs of a topic, returns the result of Explain.
	TopicKey = meaning.ReportTopicProtection
)

// Protection covers one topic's name, or all names with a prefix.
type Protection struct {
	Name     string
	IsPrefix bool
}

// Key returns the config that stores the protection.
func (p Protection) Key() string {
	if p.IsPrefix {
		return prefixKeyPrefix + p.Name
	}
	return topicKeyPrefix + p.Name
}

// ParseKey is the inverse of Key.
func ParseKey(key string) (Protection, bool) {
	if name, ok := strings.CutPrefix(key, prefixKeyPrefix); ok {
		return Protection{Name: name, IsPrefix: true}, config.InvalidTopicName(name) == ""
	}
	name, ok := strings.CutPrefix(key, topicKeyPrefix)
	return Protection{Name: name}, ok && config.InvalidTopicName(name) == ""
}

// IsKey reports whether a config of the default broker is reserved for protection.
func IsKey(key string) bool { return strings.HasPrefix(key, image.ProtectionPrefix) }

func (p Protection) explain(topic string) string {
	const lift = "To lift the protection, run: weir topic unprotect"
	if p.IsPrefix {
		return fmt.Sprintf("Topic %s is protected by the prefix %q. %s %s", topic, p.Name, lift, topic)
	}
	return fmt.Sprintf("Topic %s is protected. %s %s", topic, lift, topic)
}

// find returns the narrowest protection of a topic, unless the topic is exempt from it.
func find(img *image.Image, topic string) (Protection, bool) {
	p, covered := findCovering(img, topic)
	if p.IsPrefix && hasExemption(img, topic) {
		return Protection{}, false
	}
	return p, covered
}

// findCovering ignores exemptions. No prefix covers the brokers' own topics.
func findCovering(img *image.Image, topic string) (Protection, bool) {
	stored := img.Protections()
	if stored.Len() == 0 {
		return Protection{}, false
	}
	if _, ok := stored.Get(topicKeyPrefix + topic); ok {
		return Protection{Name: topic}, true
	}
	if config.HoldsState(topic) {
		return Protection{}, false
	}
	for key := prefixKeyPrefix + topic; key != prefixKeyPrefix; key = key[:len(key)-1] {
		if _, ok := stored.Get(key); ok {
			return ParseKey(key)
		}
	}
	return Protection{}, false
}

// Explain says that a topic is protected, and how to lift that. It returns "" for other topics.
func Explain(img *image.Image, topic string) string {
	return ExplainGiven(img, topic, topic == config.RegistryTopic && IsRegistryEmpty(img))
}

// ExplainGiven is Explain for a caller that knows better than the image whether the registry is empty.
func ExplainGiven(img *image.Image, topic string, isRegistryEmpty bool) string {
	if p, ok := find(img, topic); ok {
		return p.explain(topic)
	}
	if isRegistryEmpty {
		return ""
	}
	return explainSchemas(img, topic)
}

// MayProtect reports whether any topic can be protected.
func MayProtect(img *image.Image) bool { return img.Protections().Len() > 0 || hasRegistry(img) }

// ExplainDeletion says why a topic cannot be deleted, or returns "".
func ExplainDeletion(img *image.Image, topic string) string {
	return cmp.Or(Explain(img, topic), ExplainState(img, topic))
}

// CheckDeletion refuses to delete a protected topic, or one of the brokers' own that is not exempt.
func CheckDeletion(img *image.Image, topic string) error {
	if reason := ExplainDeletion(img, topic); reason != "" {
		return errors.New(reason)
	}
	return nil
}

// ExplainState says why one of the brokers' own topics cannot be deleted, or returns "". Nothing else needs this
// protection: they cannot be trimmed, and ignore the settings that would delete their records.
func ExplainState(img *image.Image, topic string) string {
	if !config.HoldsState(topic) || hasExemption(img, topic) {
		return ""
	}
	return fmt.Sprintf("Topic %s is protected, because the brokers keep their state in it. "+
		"To lift the protection, run: weir topic unprotect %[1]s", topic)
}

// MayTrim reports whether DeleteRecords is allowed. The registry's topic holds the used ids even without schemas.
func MayTrim(img *image.Image, topic string) bool {
	if topic == config.RegistryTopic && hasRegistry(img) {
		return false
	}
	p, protected := find(img, topic)
	return !protected || p.IsPrefix && isRepartition(topic)
}

// CheckSubject refuses to delete the schemas of an existing protected topic permanently, and returns that topic.
// It takes the texts of the subject's versions.
func CheckSubject(img *image.Image, subject string, schemas []string) (topic string, _ error) {
	topic, exists := FindSubjectTopic(subject, func(name string) bool {
		_, ok := img.Topic(name)
		return ok && mayNameRecord(strings.TrimPrefix(subject[len(name):], "-"), schemas)
	})
	if !exists {
		return "", nil
	}
	if p, protected := find(img, topic); protected {
		return topic, errors.New("Records cannot be decoded without their schemas. " + p.explain(topic))
	}
	return "", nil
}

// mayNameRecord reports whether the rest of a subject, after a topic's name, may be the name of a record in some
// schemas. If it has a hyphen that they lack, that belongs to the name of another topic.
func mayNameRecord(rest string, schemas []string) bool {
	for word := range strings.SplitSeq(rest, ".") {
		hasWord := func(schema string) bool { return strings.Contains(schema, word) }
		if strings.Contains(word, "-") && !slices.ContainsFunc(schemas, hasWord) {
			return false
		}
	}
	return true
}

// FindSubjectTopic follows the serializers, which name a subject TOPIC-key, TOPIC-value or TOPIC-RECORD.
// Both a topic's and a record's name can have hyphens, so the longest existing topic counts.
func FindSubjectTopic(subject string, exists func(topic string) bool) (string, bool) {
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(subject, suffix); ok {
			return topic, exists(topic)
		}
	}
	for end := len(subject); end > 0; end = strings.LastIndexByte(subject[:end], '-') {
		if exists(subject[:end]) {
			return subject[:end], true
		}
	}
	return "", false
}

// isRepartition recognizes the topics that Kafka Streams creates without a retention, and trims after reading.
// Those of foreign-key joins have their own names.
func isRepartition(topic string) bool {
	return strings.HasSuffix(topic, "-repartition") ||
		strings.HasSuffix(topic, "-subscription-registration-topic") ||
		strings.HasSuffix(topic, "-subscription-response-topic") ||
		strings.HasSuffix(topic, "-topic") && strings.Contains(topic, "-KTABLE-FK-JOIN-SUBSCRIPTION-")
}
