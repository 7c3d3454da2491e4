package require

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/schema"
)

// A reference begins with a magic byte, which the lengths include. Only a header may hold a GUID.
const (
	idMagic, idLen     = 0, 5
	guidMagic, guidLen = 1, 17
)

// reference is how a key or a value names its schema.
type reference struct {
	isKey, isGUID bool
	id            int32
	guid          [16]byte
}

// readReference prefers the header to the prefix, as deserializers do. It returns a fault if there is no reference.
func readReference(data, header []byte) (ref reference, payload schema.Payload, fault string) {
	switch {
	case header == nil && len(data) >= idLen && data[0] == idMagic:
		return reference{id: int32(binary.BigEndian.Uint32(data[1:]))}, schema.Payload{Data: data[idLen:]}, ""
	case header == nil:
		return ref, payload, "has no schema id, neither as a prefix nor in a header"
	case len(header) >= idLen && header[0] == idMagic:
		ref, header = reference{id: int32(binary.BigEndian.Uint32(header[1:]))}, header[idLen:]
	case len(header) >= guidLen && header[0] == guidMagic:
		ref, header = reference{isGUID: true, guid: [16]byte(header[1:])}, header[guidLen:]
	default:
		return ref, payload, "has a header for its schema id that holds none"
	}
	return ref, schema.Payload{Data: data, IDInHeader: true, Indexes: header}, ""
}

// NameSubject returns the strategy and the subject for the keys or the values. Unless the strategy is TopicName, the
// name is only a prefix, which one of a schema's types completes.
func (r Rule) NameSubject(isKey bool) (Strategy, registry.Subject) {
	strategy, suffix := r.Value, "-value"
	if isKey {
		strategy, suffix = r.Key, "-key"
	}
	subject := registry.Subject{Context: r.Context}
	switch strategy {
	case TopicName:
		subject.Name = r.Topic + suffix
	case TopicRecordName:
		subject.Name = r.Topic + "-"
	case RecordName, Unchecked:
	}
	return strategy, subject
}

// ListAccepted yields the versions whose ids the rule accepts.
func (r Rule) ListAccepted(state *registry.State, load Loader) iter.Seq[*registry.Version] {
	return func(yield func(*registry.Version) bool) {
		for _, isKey := range []bool{true, false} {
			strategy, own := r.NameSubject(isKey)
			switch strategy {
			case Unchecked:
				continue
			case TopicName:
				own = state.ResolveAlias(own)
			case RecordName, TopicRecordName:
			}
			for v := range state.WithPrefix(own) {
				isAccepted := v.Subject == own
				if strategy != TopicName {
					isAccepted = isNamedAfterType(state, v, own, load)
				}
				if isAccepted && !v.Deleted && !yield(v) {
					return
				}
			}
		}
	}
}

// isNamedAfterType parses only Protobuf, whose types the text alone does not show.
func isNamedAfterType(state *registry.State, v *registry.Version, prefix registry.Subject, load Loader) bool {
	name := strings.TrimPrefix(v.Subject.Name, prefix.Name)
	if v.Format() != schema.Protobuf {
		return slices.Contains(v.TypeNames(nil), name)
	}
	return !strings.Contains(name, "-") && slices.Contains(load(state, v).Names, name)
}

// findVersion returns the version of the topic's subjects that a reference names, or else the fault. That shows an id
// only if the registry knows it, because other bytes may be a record's content.
func (r Rule) findVersion(state *registry.State, ref reference, load Loader) (*registry.Version, string) {
	strategy, own := r.NameSubject(ref.isKey)
	if strategy == TopicName {
		own = state.ResolveAlias(own)
	}
	if strategy == TopicName && !ref.isGUID { // the usual case needs only one search
		if v := state.LiveVersionWithID(own, ref.id); v != nil {
			return v, ""
		}
	}
	var found *registry.Version
	fault := "has a schema id that the registry does not know"
	for id := range ref.resolve(state, own.Context) {
		if strategy == TopicName {
			found, fault = findInSubject(state, own, id)
		} else {
			found, fault = findByType(state, own, id, load)
		}
		if found != nil {
			break
		}
	}
	return found, fault
}

func findInSubject(state *registry.State, subject registry.Subject, id int32) (*registry.Version, string) {
	if v := state.LiveVersionWithID(subject, id); v != nil {
		return v, ""
	}
	if v := state.VersionWithID(subject, id); v != nil {
		return nil, fmt.Sprintf("has schema %d, the deleted version %d of subject %s", id, v.Number, subject)
	}
	return nil, fmt.Sprintf("has schema %d, which is no version of subject %s", id, subject)
}

// findByType looks for a subject whose name is a prefix and one of the schema's types.
func findByType(state *registry.State, prefix registry.Subject, id int32, load Loader) (*registry.Version, string) {
	var parsed *Schema
	for v := range state.WithID(prefix.Context, id) {
		name, hasPrefix := strings.CutPrefix(v.Subject.Name, prefix.Name)
		if v.Deleted || !hasPrefix {
			continue
		}
		if parsed == nil {
			parsed = load(state, v)
		}
		if slices.Contains(parsed.Names, name) {
			return v, ""
		}
	}
	return nil, fmt.Sprintf("has schema %d, which is in no subject %sTYPE for one of its types", id, prefix)
}

// resolve yields the known ids that the reference stands for. An import can give a GUID several.
func (ref reference) resolve(state *registry.State, context string) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		if !ref.isGUID {
			for range state.WithID(context, ref.id) {
				yield(ref.id)
				return
			}
			return
		}
		var previous *registry.Version
		for v := range state.WithRawGUID(ref.guid) {
			if v.Subject.Context != context || previous != nil && previous.ID == v.ID {
				continue
			}
			if !yield(v.ID) {
				return
			}
			previous = v
		}
	}
}
