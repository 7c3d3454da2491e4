package image

import (
	"maps"
	"slices"

	"weir/internal/mirror"
	"weir/internal/protocol/uuid"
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
