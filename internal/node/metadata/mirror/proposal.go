package mirror

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/common/protocol/uuid"
)

// Proposal is what the edits of one request ask for, in their order. Each part is valid by itself; Set's methods in change.go
// check it against what is stored.
type Proposal struct {
	Links        []*Link
	Topics       []*Topic
	Growth       []Growth
	DeletedLinks []string
	DeletedKeys  []string // all others
}

// Growth is the meaning of Grow.
type Growth struct {
	ID         uuid.UUID
	Partitions int32
}

// ParseEdits reads edits with distinct keys. Unlike Set.With, it refuses unknown keys and fields. Its errors quote no source.
func ParseEdits(edits []Edit) (Proposal, error) {
	if len(edits) > MaxEdits {
		return Proposal{}, fmt.Errorf("%d keys of mirroring exceed the limit of %d in one request", len(edits), MaxEdits)
	}
	r := editReader{values: map[string]string{}, used: map[string]bool{}}
	for _, e := range edits {
		if e.Value == nil {
			continue
		}
		if len(*e.Value) > MaxValueBytes {
			return Proposal{}, fmt.Errorf("%.100q has %d bytes, and the limit is %d", e.Key, len(*e.Value), MaxValueBytes)
		}
		r.values[e.Key] = *e.Value
	}
	for _, e := range edits {
		if err := r.read(e); err != nil {
			return Proposal{}, fmt.Errorf("%.100q: %w", e.Key, err)
		}
	}
	for _, e := range edits {
		if e.Value != nil && !r.used[e.Key] {
			return Proposal{}, fmt.Errorf("%.100q is unknown, or cannot be set without its link or topic; use weir mirror", e.Key)
		}
	}
	return r.proposal, nil
}

type editReader struct {
	values   map[string]string
	used     map[string]bool
	proposal Proposal
}

func (r *editReader) use(key string) (string, bool) {
	r.used[key] = true
	value, ok := r.values[key]
	return value, ok
}

func (r *editReader) read(e Edit) error {
	p := &r.proposal
	name, isLink := strings.CutPrefix(e.Key, linkPrefix)
	switch {
	case e.Value == nil && isLink:
		p.DeletedLinks = append(p.DeletedLinks, name)
	case e.Value == nil:
		p.DeletedKeys = append(p.DeletedKeys, e.Key)
	case isLink:
		return r.readLink(name)
	case strings.HasPrefix(e.Key, topicPrefix):
		return r.readTopic(e.Key)
	case strings.HasPrefix(e.Key, growPrefix):
		value, _ := r.use(e.Key)
		id, ok := parseID(e.Key[len(growPrefix):])
		count, err := strconv.ParseUint(value, 10, 31)
		if !ok || err != nil {
			return errors.New("it needs a topic id and a number of partitions")
		}
		p.Growth = append(p.Growth, Growth{id, int32(count)})
	}
	return nil
}

func (r *editReader) readLink(name string) error {
	if len(r.proposal.Links) == MaxLinks {
		return errTooManyLinks
	}
	value, _ := r.use(linkPrefix + name)
	if err := decodeStrictly(value, &Link{}); err != nil {
		return err
	}
	var source *string
	if text, ok := r.use(sourcePrefix + name); ok {
		if decodeStrictly(text, &sourceFields{}) != nil {
			return errSourceForm
		}
		source = &text
	}
	l := parseLink(name, value, source)
	r.proposal.Links = append(r.proposal.Links, l)
	return l.Err
}

func (r *editReader) readTopic(key string) error {
	id, ok := TopicOf(key)
	if !ok {
		return errors.New("it does not end with a topic id")
	}
	value, _ := r.use(key)
	if err := decodeStrictly(value, &storedTopic{Topic: &Topic{}}); err != nil {
		return err
	}
	t := parseTopic(id, value, r.use)
	r.proposal.Topics = append(r.proposal.Topics, t)
	return t.Err
}

// ParseCreation reads the value of CreateKey, and returns the first state of the topic that gets this id.
func ParseCreation(id uuid.UUID, value string) (Topic, error) {
	var c creation
	if err := decodeStrictly(value, &c); err != nil {
		return Topic{}, fmt.Errorf("%s: %w", CreateKey, err)
	}
	return Topic{ID: id, Link: c.Link, SourceID: c.SourceID, State: Mirroring, Counter: 1}, CheckName(c.Link)
}

func decodeStrictly(value string, into any) error {
	if len(value) > MaxValueBytes || !json.Valid([]byte(value)) {
		return errors.New("the value is too long, or not JSON")
	}
	d := json.NewDecoder(strings.NewReader(value))
	d.DisallowUnknownFields()
	return d.Decode(into)
}
