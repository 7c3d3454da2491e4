package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/consumer"
)

// Classic, consumer, share and streams groups have one space of ids.

// canHaveOffsets reports whether the id is that of a group other than a share group.
func (s *State) canHaveOffsets(id string) bool {
	return s.Group(id) != nil || s.Consumer(id) != nil || s.Streams(id) != nil
}

// inUse reports whether a group of any type has the id.
func (s *State) inUse(id string) bool { return s.canHaveOffsets(id) || s.isShareGroup(id) }

// notFound refuses a request for a group of one type, because the id is unused or belongs to another type.
func (s *State) notFound(id, groupType string) *consumer.Error {
	if s.inUse(id) {
		return wrongType(id, groupType)
	}
	return &consumer.Error{Kind: kerr.GroupIDNotFound, Text: "Group " + id + " not found."}
}

func wrongType(id, groupType string) *consumer.Error {
	return &consumer.Error{Kind: kerr.GroupIDNotFound, Text: "Group " + id + " is not a " + groupType + " group."}
}

// freeID removes the group of any type that has the id. A log can reuse an id without tombstones, and the later group counts.
func (s *State) freeID(id string) {
	sorted.Remove(s.draft, &s.groups, id)
	sorted.Remove(s.draft, &s.consumers, id)
	sorted.Remove(s.draft, &s.shares, id)
	sorted.Remove(s.draft, &s.streams, id)
}
