package image

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// Mirrors returns the links and mirror topics. Their keys are not among the Configs of the default broker, so that credentials
// reach nothing that lists configs, and a change costs the same with any number of topics.
func (i *Image) Mirrors() mirror.Set { return i.mirrors }

// MirrorsChanged reports whether any key of mirroring changed.
func (d *Delta) MirrorsChanged() bool { return len(d.changed.mirrors) > 0 }

// ChangedMirrorTopics returns the topics whose mirror.Topic was set or removed, ordered by id.
func (d *Delta) ChangedMirrorTopics() []uuid.UUID {
	if len(d.changed.mirrors) == 0 {
		return nil
	}
	ids := map[uuid.UUID]struct{}{}
	for key := range d.changed.mirrors {
		if id, ok := mirror.TopicOf(key); ok {
			ids[id] = struct{}{}
		}
	}
	return slices.SortedFunc(maps.Keys(ids), uuid.UUID.Compare)
}

func (c *changes) touchMirrors(key string) {
	if c.mirrors == nil {
		c.mirrors = map[string]struct{}{}
	}
	c.mirrors[key] = struct{}{}
}

func (i *Image) writeMirrors(sink recordSink) bool {
	for key, value := range i.mirrors.Stored() {
		if !sink(ConfigRecord(Resource{Type: ResourceBroker}, key, &value)) {
			return false
		}
	}
	return true
}

// MirrorFeature is the range with which a node that can mirror registers. It is never finalized, so that Apache Kafka can
// join again once the mirrors have ended.
func MirrorFeature() FeatureRange {
	return FeatureRange{Name: meaning.FeatureMirror, Max: 1}
}

// SupportsMirrors reports whether a registration has MirrorFeature.
func SupportsMirrors(ranges []FeatureRange) bool {
	_, listed := SupportedRange(ranges, MirrorFeature().Name)
	return listed
}

// CheckMirrorSupport returns an error if a node is registered without MirrorFeature, or is a controller that cannot register.
func (i *Image) CheckMirrorSupport(node int32) error {
	const why = "is Apache Kafka, which cannot mirror; replace it with Weir, or unregister it if it is gone"
	b, isBroker := i.Broker(node)
	if isBroker && !SupportsMirrors(b.Features) {
		return fmt.Errorf("broker %d %s", node, why)
	}
	if !isBroker && node >= 0 && !i.Features().ControllerRegistrations() {
		return fmt.Errorf("controller %d cannot show that it can mirror until metadata.version is 3.7-IV0 or later; raise it with weir features", node)
	}
	if c, ok := i.Controller(node); ok && !SupportsMirrors(c.Features) {
		return fmt.Errorf("controller %d %s", node, why)
	}
	return nil
}

// MirrorOf returns the state of the topic with this name, or nil if it does not exist or never was a mirror.
func (i *Image) MirrorOf(topic string) *mirror.Topic {
	if i.Mirrors().IsEmpty() {
		return nil
	}
	t, ok := i.Topic(topic)
	if !ok {
		return nil
	}
	return i.Mirrors().Topic(t.ID)
}
