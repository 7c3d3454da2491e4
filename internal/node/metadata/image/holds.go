package image

import (
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/node/metadata/hold"
)

// HoldKeys returns the keys of package hold that have a prefix. They are not among the Configs of the default broker,
// so a tool that lists or replaces those neither sees nor drops them.
func (i *Image) HoldKeys(prefix string) []string {
	var keys []string
	for key := range sorted.From(i.holds, prefix) {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		keys = append(keys, key)
	}
	return keys
}

// HasHolds reports whether there is any key of package hold.
func (i *Image) HasHolds() bool { return i.holds.Len() > 0 }

// HoldsTombstones reports whether a topic keeps its tombstones until weir restore --finish.
func (i *Image) HoldsTombstones(topic string) bool {
	t, exists := i.Topic(topic)
	if !exists || i.holds.Len() == 0 {
		return false
	}
	_, isHeld := i.holds.Get(hold.TombstonesKey(t.ID))
	return isHeld
}

func (d *Delta) setHold(key string, value *string) {
	if value == nil {
		d.next.holds = d.next.holds.Delete(key)
	} else {
		d.next.holds = d.next.holds.Set(key, *value)
	}
	d.touchHold(key)
}

// touchHold counts a hold among its topic's configs, so that the replicas take it up.
func (d *Delta) touchHold(key string) {
	id, _, _ := hold.SplitKey(key)
	if t, exists := d.next.TopicByID(id); exists {
		d.changed.configs[Resource{ResourceTopic, t.Name}] = struct{}{}
	}
}

func (i *Image) writeHolds(sink recordSink) bool {
	for key, value := range sorted.All(i.holds) {
		if !sink(ConfigRecord(Resource{Type: ResourceBroker}, key, &value)) {
			return false
		}
	}
	return true
}
