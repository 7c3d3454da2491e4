package hold

import (
	"cmp"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
)

// Weir 0.5 stored holds as the offsets of these groups. A restore reads them from the points that have such offsets.
const (
	// LegacyGroup has an offset in partition 0, with metadata such as
	// "retention.ms=3600000 retention.bytes=inherited:-1 topic.id=ID".
	LegacyGroup = meaning.RestoreGroup
	// LegacySharePrefix and a share group's id name a group with its start offsets, whose metadata ends likewise.
	LegacySharePrefix = meaning.RestoreShareGroupPrefix
)

// IsLegacyGroup reports whether a group's offsets are holds.
func IsLegacyGroup(id string) bool {
	return id == LegacyGroup || strings.HasPrefix(id, LegacySharePrefix)
}

// AddLegacy adds an offset of such a group. It reports false for one that was overwritten, or that was meant for
// another topic of the same name.
func (s Set) AddLegacy(topic uuid.UUID, offset Start, metadata string) bool {
	limits, isBound := strings.CutSuffix(metadata, " topic.id="+topic.String())
	if !isBound {
		return false
	}
	h := s[topic]
	if id, isShare := strings.CutPrefix(offset.Group, LegacySharePrefix); isShare {
		offset.Group = id
		h.Starts = append(h.Starts, offset)
		s[topic] = h
		return true
	}
	age, size, _ := strings.Cut(strings.TrimPrefix(limits, "retention.ms="), " retention.bytes=")
	retention := parseRetention(age, size, "inherited:")
	h.Retention = cmp.Or(h.Retention, retention)
	s[topic] = h
	return retention != nil
}
