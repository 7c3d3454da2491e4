package mirror

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/benbjohnson/immutable"

	"weir/internal/protocol/uuid"
)

// Set is all links and mirror topics of a cluster. It never changes, and the zero value is empty. Sets that compare equal with ==
// have the same contents, and a link or topic keeps its pointer until it changes or a snapshot is loaded.
type Set struct {
	values       sorted[string, string]
	links        sorted[string, *Link]
	topics       sorted[uuid.UUID, *Topic]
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
			s.values.delete(e.Key)
		} else {
			s.values.set(e.Key, *e.Value, strings.Compare)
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
			value, _ := s.values.get(RetiredKey)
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
	value, ok := s.values.get(linkPrefix + name)
	if !ok {
		s.links.delete(name)
		return
	}
	var source *string
	if text, ok := s.values.get(sourcePrefix + name); ok {
		source = &text
	}
	s.links.set(name, parseLink(name, value, source), strings.Compare)
}

func (s *Set) readTopic(id uuid.UUID) {
	if !s.Topic(id).Writable() {
		s.active--
	}
	value, ok := s.values.get(topicPrefix + id.String())
	if !ok {
		s.topics.delete(id)
		return
	}
	t := parseTopic(id, value, s.values.get)
	s.topics.set(id, t, uuid.UUID.Compare)
	if !t.Writable() {
		s.active++
	}
}

// IsEmpty reports whether no key is stored.
func (s Set) IsEmpty() bool { return s.values.len() == 0 }

// Link returns a link, or nil.
func (s Set) Link(name string) *Link {
	l, _ := s.links.get(name)
	return l
}

// NumLinks counts the links.
func (s Set) NumLinks() int { return s.links.len() }

// Links yields the links by name.
func (s Set) Links() iter.Seq[*Link] { return s.links.values }

// Topic returns a topic's state, or nil if it never was a mirror.
func (s Set) Topic(id uuid.UUID) *Topic {
	t, _ := s.topics.get(id)
	return t
}

// Topics yields the topics by id, including those that have ended.
func (s Set) Topics() iter.Seq[*Topic] { return s.topics.values }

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
func (s Set) Stored() iter.Seq2[string, string] { return s.values.all }

// Public yields the keys and values that may be shown.
func (s Set) Public() iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for key, value := range s.values.all {
			_, ofTopic := TopicOf(key)
			if (ofTopic || strings.HasPrefix(key, linkPrefix) || key == RetiredKey) && !yield(key, value) {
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
		for key, value := range s.values.all {
			if v, ok := other.values.get(key); (!ok || v != value) && !yield(key) {
				return
			}
		}
		for key := range other.values.all {
			if _, ok := s.values.get(key); !ok && !yield(key) {
				return
			}
		}
	}
}

// sorted is a persistent map whose zero value is empty.
type sorted[K, V any] struct{ m *immutable.SortedMap[K, V] }

type order[K any] func(a, b K) int

func (o order[K]) Compare(a, b K) int { return o(a, b) }

func (s sorted[K, V]) len() int {
	if s.m == nil {
		return 0
	}
	return s.m.Len()
}

func (s sorted[K, V]) get(key K) (value V, ok bool) {
	if s.m == nil {
		return value, false
	}
	return s.m.Get(key)
}

func (s *sorted[K, V]) set(key K, value V, compare order[K]) {
	if s.m == nil {
		s.m = immutable.NewSortedMap[K, V](compare)
	}
	s.m = s.m.Set(key, value)
}

func (s *sorted[K, V]) delete(key K) {
	if s.m != nil {
		s.m = s.m.Delete(key)
	}
	if s.len() == 0 {
		s.m = nil
	}
}

func (s sorted[K, V]) all(yield func(K, V) bool) {
	if s.m == nil {
		return
	}
	for it := s.m.Iterator(); !it.Done(); {
		if key, value, ok := it.Next(); !ok || !yield(key, value) {
			return
		}
	}
}

func (s sorted[K, V]) values(yield func(V) bool) {
	s.all(func(_ K, value V) bool { return yield(value) })
}
