package mirror

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
)

// Set is all links and mirror topics of a cluster. It never changes, and the zero value is empty. Sets that compare equal with ==
// have the same contents, and a link or topic keeps its pointer until it changes or a snapshot is loaded.
type Set struct {
	values       sorted.Map[string, string]
	links        sorted.Map[string, *Link]
	topics       sorted.Map[sorted.ID, *Topic]
	active       int
	retiredBelow int64
}

// Parse returns the set that these configs store. It ignores other keys.
func Parse(configs map[string]string) Set {
	var s Set
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		if IsKey(key) && key != StateKey {
			s = s.With(set(key, configs[key]))
		}
	}
	return s
}

// With returns the set after some edits, which it does not check: a value that cannot be read becomes an Invalid topic or a link
// with an error. The cost does not depend on the other topics.
func (s Set) With(edits ...Edit) Set {
	for _, e := range edits {
		if e.Value == nil {
			s.values = s.values.Delete(e.Key)
		} else {
			s.values = s.values.Set(e.Key, *e.Value)
		}
	}
	var lastID uuid.UUID
	for _, e := range edits {
		if name, ok := linkOf(e.Key); ok {
			s.readLink(name)
		} else if id, ok := TopicOf(e.Key); ok && id != lastID {
			s.readTopic(id)
			lastID = id
		} else if e.Key == RetiredKey {
			value, _ := s.values.Get(RetiredKey)
			n, err := strconv.ParseUint(value, 10, 63)
			if s.retiredBelow = int64(n); err != nil {
				s.retiredBelow = 0
			}
		}
	}
	return s
}

func linkOf(key string) (name string, ok bool) {
	if name, ok = strings.CutPrefix(key, linkPrefix); ok {
		return name, true
	}
	return strings.CutPrefix(key, sourcePrefix)
}

// TopicOf returns the topic that a stored key is about.
func TopicOf(key string) (uuid.UUID, bool) {
	if text, ok := strings.CutPrefix(key, topicPrefix); ok {
		return parseID(text)
	}
	for _, prefix := range []string{cutsPrefix, startsPrefix} {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			text, _, _ := strings.Cut(rest, ".")
			return parseID(text)
		}
	}
	return uuid.UUID{}, false
}

func (s *Set) readLink(name string) {
	value, ok := s.values.Get(linkPrefix + name)
	if !ok {
		s.links = s.links.Delete(name)
		return
	}
	var source *string
	if text, ok := s.values.Get(sourcePrefix + name); ok {
		source = &text
	}
	s.links = s.links.Set(name, parseLink(name, value, source))
}

func (s *Set) readTopic(id uuid.UUID) {
	if !s.Topic(id).Writable() {
		s.active--
	}
	value, ok := s.values.Get(topicPrefix + id.String())
	if !ok {
		s.topics = s.topics.Delete(id)
		return
	}
	t := parseTopic(id, value, s.values.Get)
	s.topics = s.topics.Set(id, t)
	if !t.Writable() {
		s.active++
	}
}

// IsEmpty reports whether no key is stored.
func (s Set) IsEmpty() bool { return s.values.Len() == 0 }

// Link returns a link, or nil.
func (s Set) Link(name string) *Link {
	l, _ := s.links.Get(name)
	return l
}

// NumLinks counts the links.
func (s Set) NumLinks() int { return s.links.Len() }

// Links yields the links by name.
func (s Set) Links() iter.Seq[*Link] { return sorted.Values(s.links) }

// Topic returns a topic's state, or nil if it never was a mirror.
func (s Set) Topic(id uuid.UUID) *Topic {
	t, _ := s.topics.Get(id)
	return t
}

// Topics yields the topics by id, including those that have ended.
func (s Set) Topics() iter.Seq[*Topic] { return sorted.Values(s.topics) }

// NumActive counts the topics that have not ended.
func (s Set) NumActive() int { return s.active }

// Copies reports whether the leaders of a topic should fetch from the source now. t may be nil.
func (s Set) Copies(t *Topic) bool {
	if t == nil {
		return false
	}
	l := s.Link(t.Link)
	return l != nil && l.Err == nil && (t.State == Draining || t.State == Mirroring && !l.Paused)
}

// Summary is what those who may describe a mirror topic's configs learn about it.
type Summary struct {
	Link string `json:"link"`
	// State is Paused also if the link is.
	State State  `json:"state"`
	How   Ending `json:"how,omitempty"`
}

// Phase returns the word for the state that operators see.
func (s Summary) Phase() string {
	switch {
	case s.State == Ended && s.How == Promote:
		return "promoted"
	case s.State == Ended:
		return "failed-over"
	case s.State.IsEnding() && s.How == Promote:
		return "promoting"
	case s.State.IsEnding():
		return "failing-over"
	case s.State == Truncating:
		return "reversing"
	}
	return string(s.State)
}

// Summary returns nil if the topic takes writes.
func (s Set) Summary(id uuid.UUID) *Summary {
	t := s.Topic(id)
	if t.Writable() {
		return nil
	}
	return new(s.Summarize(t))
}

// Summarize describes any mirror, also one that has ended.
func (s Set) Summarize(t *Topic) Summary {
	out := Summary{t.Link, t.State, t.How}
	if l := s.Link(t.Link); l != nil && l.Paused && t.State == Mirroring {
		out.State = Paused
	}
	return out
}

// RetiredBelow returns the first producer id after the last new link or reversal, or 0. A lower id may also occur in mirrored records.
func (s Set) RetiredBelow() int64 { return s.retiredBelow }

// Stored yields all keys in order, with their values. These include credentials.
func (s Set) Stored() iter.Seq2[string, string] { return sorted.All(s.values) }

// Public yields the keys and values that may be shown.
func (s Set) Public() iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for key, value := range sorted.All(s.values) {
			if IsPublic(key) && !yield(key, value) {
				return
			}
		}
	}
}

// Diff yields the keys whose values differ between two sets. It reads both whole, unless they compare equal.
func (s Set) Diff(other Set) iter.Seq[string] {
	return func(yield func(string) bool) {
		if s == other {
			return
		}
		for key, value := range sorted.All(s.values) {
			if v, ok := other.values.Get(key); (!ok || v != value) && !yield(key) {
				return
			}
		}
		for key := range sorted.All(other.values) {
			if _, ok := s.values.Get(key); !ok && !yield(key) {
				return
			}
		}
	}
}
