package image

import (
	"iter"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

// A topic is growing if nobody has chosen its replication factor, and the cluster was too small for the default.
// The mark belongs to a broker that cannot exist, so that no node takes it for a change of its settings.

// GrowingRecord returns the record that marks a topic as growing, or removes the mark.
func GrowingRecord(topic uuid.UUID, isGrowing bool) records.Versioned {
	var value *string
	if isGrowing {
		value = new("true")
	}
	owner := Resource{Type: ResourceBroker, Name: strconv.Itoa(meaning.GrowingBroker)}
	return ConfigRecord(owner, meaning.GrowingPrefix+topic.String(), value)
}

// IsGrowing reports whether a topic is to gain replicas as brokers join.
func (i *Image) IsGrowing(topic uuid.UUID) bool {
	_, isGrowing := i.growing.Get(topic)
	return isGrowing
}

// GrowingTopics returns those topics, ordered by id.
func (i *Image) GrowingTopics() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for id := range sorted.All(i.growing) {
			if t, exists := i.TopicByID(id); exists && !yield(t) {
				return
			}
		}
	}
}

func parseGrowing(r *records.ConfigRecord) (topic uuid.UUID, ok bool) {
	id, hasPrefix := strings.CutPrefix(r.Name, meaning.GrowingPrefix)
	if !hasPrefix || r.ResourceType != ResourceBroker || r.ResourceName != strconv.Itoa(meaning.GrowingBroker) {
		return topic, false
	}
	err := topic.UnmarshalText([]byte(id))
	return topic, err == nil
}

func (d *Delta) setGrowing(topic uuid.UUID, isGrowing bool) {
	_, exists := d.next.TopicByID(topic) // Apache Kafka keeps the keys of deleted topics
	switch {
	case isGrowing && exists:
		sorted.Put(d.openDraft(), &d.next.growing, sorted.ID(topic), true)
	case d.next.IsGrowing(topic):
		sorted.Remove(d.openDraft(), &d.next.growing, sorted.ID(topic))
	}
}

func (i *Image) writeGrowing(sink recordSink) bool {
	for t := range i.GrowingTopics() {
		if !sink(GrowingRecord(t.ID, true)) {
			return false
		}
	}
	return true
}
