package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Mirror is a topic of this cluster together with the source's topic that it copies.
type Mirror struct {
	Topic  *image.Topic
	State  *mirror.Topic
	Source *kmsg.MetadataResponseTopic
}

// LacksPartitions reports whether the source has more partitions.
func (m Mirror) LacksPartitions() bool { return len(m.Source.Partitions) > m.Topic.NumPartitions() }

// Topics compares the source's topics with this cluster's. All lists are sorted by name.
type Topics struct {
	// Create lists the selected topics whose names are free.
	Create []*kmsg.MetadataResponseTopic
	// Copying lists the mirrors that follow the source's partitions, configs and groups now.
	Copying []Mirror
	// Final lists the mirrors that wait for the last copy of the groups' offsets.
	Final []Mirror
	// Absent names the Draining and Syncing topics that the source does not show, or shows with another id.
	Absent []string
	// Conflicts names the selected topics whose names are taken. The registry's topic comes first.
	Conflicts []string
	// Matched counts the selected topics.
	Matched int
}

// CompareTopics takes the source's metadata of all topics. A mirror continues even if the link no longer selects it.
func CompareTopics(img *image.Image, l *mirror.Link, source []kmsg.MetadataResponseTopic) Topics {
	var p Topics
	set, found := img.Mirrors(), map[uuid.UUID]bool{}
	needsSchemas := NeedsSchemas(img, l, source)
	for _, s := range usableTopics(source) {
		name := *s.Topic
		t, exists := img.Topic(name)
		var state *mirror.Topic
		if exists {
			state = set.Topic(t.ID)
		}
		own := l.Mirrored(state)
		if l.SelectsTopic(name) && (name != config.RegistryTopic || needsSchemas) {
			p.Matched++
			switch {
			case l.Closed:
			case exists && !own:
				p.Conflicts = append(p.Conflicts, name)
			case !exists && !l.Paused:
				p.Create = append(p.Create, s)
			}
		}
		if !own || !SameTopic(state, s) {
			continue
		}
		found[t.ID] = true
		if set.Copies(state) {
			p.Copying = append(p.Copying, Mirror{t, state, s})
		} else if state.State == mirror.Syncing {
			p.Final = append(p.Final, Mirror{t, state, s})
		}
	}
	for state := range set.Topics() {
		if t, ok := img.TopicByID(state.ID); ok && l.Mirrored(state) && waitsForLink(state) && !found[t.ID] {
			p.Absent = append(p.Absent, t.Name)
		}
	}
	slices.Sort(p.Absent)
	if p.hasOutlivedSchemas(img, l) {
		p.Conflicts = append(p.Conflicts, config.RegistryTopic)
	}
	if i := slices.Index(p.Conflicts, config.RegistryTopic); i >= 0 { // a status has only the first names
		p.Conflicts = slices.Insert(slices.Delete(p.Conflicts, i, i+1), 0, config.RegistryTopic)
		p.HoldBack(img, l)
	}
	return p
}

// usableTopics returns each name once, without the topics that the source is creating or keeps for itself.
func usableTopics(source []kmsg.MetadataResponseTopic) []*kmsg.MetadataResponseTopic {
	var out []*kmsg.MetadataResponseTopic
	for i := range source {
		if s := &source[i]; s.Topic != nil && s.ErrorCode == 0 && !s.IsInternal && len(s.Partitions) > 0 {
			out = append(out, s)
		}
	}
	slices.SortStableFunc(out, func(a, b *kmsg.MetadataResponseTopic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	return slices.CompactFunc(out, func(a, b *kmsg.MetadataResponseTopic) bool { return *a.Topic == *b.Topic })
}

// SameTopic reports whether s can be the topic that t copies. Without ids, only the partitions' leaders can find out.
func SameTopic(t *mirror.Topic, s *kmsg.MetadataResponseTopic) bool {
	return t.SourceID.IsZero() || s.TopicID == uuid.Zero || s.TopicID == t.SourceID
}

// waitsForLink reports whether a promotion cannot continue before the link reports the topic as synced.
func waitsForLink(t *mirror.Topic) bool {
	return t.State == mirror.Draining || t.State == mirror.Syncing
}

// Differs reports whether a partition's leader has found that the source's offsets may mean other records.
func Differs(s mirror.Status) bool {
	causes := []mirror.Cause{mirror.Diverged, mirror.Recreated, mirror.Missing}
	return slices.Contains(causes, s.Stop.Cause) || slices.Contains(causes, s.Retry.Cause)
}

// HeardWithin reports whether some of a topic's partitions are being copied, and all of these have had a response within age.
func HeardWithin(statuses []mirror.Status, age time.Duration) bool {
	heard := false
	for _, s := range statuses {
		if s.Stop.Cause != "" || s.Retry.Cause != "" {
			continue
		}
		if heard = true; s.ContactAgeMs < 0 || s.ContactAgeMs >= age.Milliseconds() {
			return false
		}
	}
	return heard
}

// ReplicationFactor returns that of a new mirror; -1 leaves it to the controller. configured is default.replication.factor if this
// broker's file sets it, or 0. Otherwise the mirror is as safe as its source, as far as this cluster has brokers.
func ReplicationFactor(img *image.Image, configured int16, s *kmsg.MetadataResponseTopic) int16 {
	if configured > 0 {
		return configured
	}
	source := math.MaxInt16
	for _, p := range s.Partitions {
		source = min(source, len(p.Replicas)) // a reassignment raises the number for some partitions
	}
	if source <= 1 || img.NumBrokers() < min(source, config.DefaultReplicas) {
		return -1 // with the default it grows as brokers join
	}
	return int16(min(source, img.NumBrokers()))
}

// Beyond returns how far an offset of the source lies beyond the cut of a Final topic. A later partition has no cut.
func (m Mirror) Beyond(partition int32, offset int64) int64 {
	if partition >= 0 && int(partition) < len(m.State.Cuts) {
		offset -= m.State.Cuts[partition].Offset
	}
	return max(offset, 0)
}
