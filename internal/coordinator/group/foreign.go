package group

import (
	"encoding/binary"
	"fmt"
	"slices"

	"weir/internal/protocol/records"
)

// Streams groups are not served, but a log that Apache Kafka wrote may hold some, and Kafka cannot load a partition in
// which two kinds of group have one id. So a streams group is deleted when another group takes its id.

// Record types of streams groups.
const (
	typeStreamsGroup        int16 = 17
	typeStreamsMember       int16 = 19
	typeStreamsTarget       int16 = 20
	typeStreamsMemberTarget int16 = 21
	typeStreamsCurrent      int16 = 22
	typeStreamsTopology     int16 = 23
)

// Foreign is a record of a kind that is not served. Its value is not read.
type Foreign struct {
	Type      int16
	Group     string // for streams groups
	Member    string // for members of streams groups
	Tombstone bool
}

func (f *Foreign) isStreams() bool {
	return f.Type == typeStreamsGroup || f.Type >= typeStreamsMember && f.Type <= typeStreamsTopology
}

func (f *Foreign) hasMember() bool {
	return f.Type == typeStreamsMember || f.Type == typeStreamsMemberTarget || f.Type == typeStreamsCurrent
}

// parseForeign reads the ids from a key without its type. All these keys begin alike.
func parseForeign(kind int16, key, value []byte) (*Foreign, error) {
	f := &Foreign{Type: kind, Tombstone: value == nil}
	var err error
	switch {
	case f.hasMember():
		var k records.StreamsGroupMemberMetadataKey
		err = k.ReadFrom(key, 0)
		f.Group, f.Member = k.GroupID, k.MemberID
	case f.isStreams():
		var k records.StreamsGroupMetadataKey
		_, err = k.ReadPrefix(key, 0)
		f.Group = k.GroupID
	}
	return f, err
}

// appendKey encodes the key of a streams group's record.
func (f *Foreign) appendKey(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(f.Type))
	if f.hasMember() {
		return (&records.StreamsGroupMemberMetadataKey{GroupID: f.Group, MemberID: f.Member}).AppendTo(dst, 0)
	}
	return (&records.StreamsGroupMetadataKey{GroupID: f.Group}).AppendTo(dst, 0)
}

// foreignGroup is a streams group.
type foreignGroup struct {
	members []string // of a streams group; sorted, and shared between states
}

func (s *State) applyForeign(f *Foreign) {
	if !f.isStreams() {
		return
	}
	g, _ := s.foreign.Get(f.Group)
	i, known := slices.BinarySearch(g.members, f.Member)
	switch {
	case !f.Tombstone:
		if f.hasMember() && !known {
			g.members = slices.Concat(g.members[:i], []string{f.Member}, g.members[i:])
		}
		s.foreign.Set(f.Group, g)
	case f.Type == typeStreamsGroup:
		s.foreign.Delete(f.Group)
	case f.Type == typeStreamsMember && known:
		g.members = slices.Concat(g.members[:i], g.members[i+1:])
		s.foreign.Set(f.Group, g)
	}
}

// foreignNotes returns a log line for each streams group.
func (s *State) foreignNotes() (notes []string) {
	for id := range s.foreign.Scan {
		notes = append(notes, fmt.Sprintf("streams group %s is not served; a group with its id replaces it and keeps its offsets", id))
	}
	return notes
}

// ReplaceStreamsGroups returns recs preceded by the tombstones of every streams group whose id they use for another group.
func (s *State) ReplaceStreamsGroups(recs []Record) []Record {
	if s.foreign.Len() == 0 {
		return recs
	}
	var out []Record
	seen := map[string]bool{}
	for i := range recs {
		id, ok := recs[i].groupID()
		if g, found := s.foreign.Get(id); ok && found && !seen[id] {
			seen[id] = true
			out = append(out, g.tombstones(id)...)
		}
	}
	return append(out, recs...)
}

// groupID returns the id in a record of a classic or consumer group.
func (r *Record) groupID() (id string, ok bool) {
	switch {
	case r.Group != nil:
		return r.Group.ID, true
	case r.Consumer != nil:
		return r.Consumer.Group, true
	}
	return "", false
}

// tombstones deletes a streams group, parts before the whole: Kafka checks that order when it loads them.
func (g foreignGroup) tombstones(id string) (out []Record) {
	add := func(member string, types ...int16) {
		for _, t := range types {
			out = append(out, Record{Producer: noProducer, Foreign: &Foreign{Type: t, Group: id, Member: member, Tombstone: true}})
		}
	}
	for _, m := range g.members {
		add(m, typeStreamsCurrent, typeStreamsMemberTarget, typeStreamsMember)
	}
	add("", typeStreamsTarget, typeStreamsTopology, typeStreamsGroup)
	return out
}
