package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
)

// ErrStale marks a change that was made from an older state. Its sender should read the state again.
var ErrStale = errors.New("the state has changed")

var errTooManyLinks = fmt.Errorf("a cluster can have at most %d links", MaxLinks)

// AcceptLink checks a proposed link against the stored one, and fills in what the controller owns, apart from a new link's
// FirstProducerID.
func (s Set) AcceptLink(l *Link) error {
	old := s.Link(l.Name)
	if old == nil {
		if s.NumLinks() >= MaxLinks {
			return errTooManyLinks
		}
		old = &Link{}
	}
	if l.Source == (Source{}) {
		l.Source = old.Source
	}
	switch {
	case l.Counter != old.Counter+1:
		return fmt.Errorf("%w: the next counter is %d, not %d", ErrStale, old.Counter+1, l.Counter)
	case l.Source == (Source{}):
		return errors.New("it has no source")
	case old.SourceClusterID != "" && l.SourceClusterID != old.SourceClusterID:
		return fmt.Errorf("its source is the cluster %.100q; another cluster needs another link", old.SourceClusterID)
	}
	l.Bootstrap, l.FirstProducerID = strings.Join(l.Source.Bootstrap(), ","), old.FirstProducerID
	return nil
}

// Begins reports whether a proposed state turns an existing topic into a mirror.
func (s Set) Begins(t *Topic) bool { return t.State == Truncating && s.Topic(t.ID).Writable() }

// AcceptTopic checks the proposed state of an existing topic against the stored one, and fills in what the controller owns.
// epochs has the leader epoch of each partition. If Begins, the caller must raise each by one.
func (s Set) AcceptTopic(t *Topic, epochs []int32, wallMs int64) error {
	old := s.Topic(t.ID)
	if old == nil {
		if t.State != Truncating {
			return errors.New("it is not a mirror, and only a reversal turns an existing topic into one")
		}
		old = &Topic{State: Ended}
	}
	switch {
	case t.Counter != old.Counter+1:
		return fmt.Errorf("%w: the next counter is %d, not %d", ErrStale, old.Counter+1, t.Counter)
	case !old.State.Allows(t.State):
		return fmt.Errorf("the state %s cannot follow %s", t.State, old.State)
	}
	for partition, offset := range t.AcceptGaps {
		if partition < 0 || int(partition) >= len(epochs) || offset < 0 {
			return errors.New("an accepted gap has a negative offset, or is in a partition that does not exist")
		}
	}
	if t.EndedMs = old.EndedMs; t.State == Ended {
		t.EndedMs = wallMs
	}
	if !s.Begins(t) {
		return s.acceptStep(old, t, epochs)
	}
	if len(t.Starts) != len(epochs) {
		return fmt.Errorf("%w: it has %d partitions, and the request %d start offsets", ErrStale, len(epochs), len(t.Starts))
	}
	for i, epoch := range epochs {
		t.Starts[i].Epoch = epoch + 1
	}
	return s.attach(t, wallMs)
}

func (s Set) acceptStep(old, t *Topic, epochs []int32) error {
	t.SinceMs, t.SourceClusterID, t.RetiredBelow = old.SinceMs, old.SourceClusterID, old.RetiredBelow
	if old.State == Invalid {
		t.RetiredBelow = s.retiredBelow
	}
	switch {
	case old.State != Invalid && t.Link != old.Link:
		return fmt.Errorf("it belongs to the link %s", old.Link)
	case !old.SourceID.IsZero() && t.SourceID != old.SourceID:
		return fmt.Errorf("its source has the topic id %s", old.SourceID)
	case !slices.Equal(t.Starts, old.Starts), old.State.HasCuts() && !slices.Equal(t.Cuts, old.Cuts):
		return errors.New("its start and cut offsets cannot change")
	case t.State != Stopping && !t.State.HasCuts() && s.Link(t.Link) == nil:
		return fmt.Errorf("the link %s does not exist", t.Link)
	case old.State.HasCuts() || !t.State.HasCuts():
		return nil
	case len(t.Cuts) != len(epochs):
		return fmt.Errorf("%w: it has %d partitions, and the request %d cut offsets", ErrStale, len(epochs), len(t.Cuts))
	}
	// Another leader may have another log.
	for i, epoch := range epochs {
		if t.Cuts[i].Epoch != epoch {
			return fmt.Errorf("%w: partition %d has the leader epoch %d, not %d", ErrStale, i, epoch, t.Cuts[i].Epoch)
		}
	}
	return nil
}

// AcceptCreation checks the result of ParseCreation for a new topic with this name, and fills in what the controller owns.
func (s Set) AcceptCreation(t *Topic, name string, wallMs int64) error {
	if err := s.attach(t, wallMs); err != nil {
		return err
	}
	switch l := s.Link(t.Link); {
	case l.Paused || l.Closed:
		return fmt.Errorf("the link %s is paused or closed", l.Name)
	case !l.SelectsTopic(name):
		return fmt.Errorf("the link %s does not select it", l.Name)
	}
	return nil
}

// attach requires a link that knows its source, and whose producer ids cannot collide.
func (s Set) attach(t *Topic, wallMs int64) error {
	switch l := s.Link(t.Link); {
	case l == nil:
		return fmt.Errorf("the link %s does not exist", t.Link)
	case l.Err != nil:
		return fmt.Errorf("the link %s is invalid: %w", l.Name, l.Err)
	case l.FirstProducerID == 0:
		return fmt.Errorf("the link %s was stored by a controller that cannot mirror; change it or create it again", l.Name)
	case l.SourceClusterID == "":
		return fmt.Errorf("the link %s has not stored the id of its source cluster", l.Name)
	default:
		t.SinceMs, t.SourceClusterID, t.RetiredBelow = wallMs, l.SourceClusterID, s.retiredBelow
		return nil
	}
}

// CheckDeletion refuses to delete a stored key that a link, a topic or the controller still needs.
func (s Set) CheckDeletion(key string, exists func(topic uuid.UUID) bool) error {
	name, ofLink := linkOf(key)
	id, ofTopic := TopicOf(key)
	if key == RetiredKey || ofLink && s.Link(name) != nil || ofTopic && s.Topic(id) != nil && exists(id) {
		return fmt.Errorf("%.100q is in use; use weir mirror", key)
	}
	return nil
}

// Retire returns the edit that sets RetiredBelow.
func Retire(below int64) Edit { return set(RetiredKey, strconv.FormatInt(below, 10)) }

// Effective returns those edits that change something, or an error if a value is too long to store.
func (s Set) Effective(edits []Edit) ([]Edit, error) {
	var out []Edit
	for _, e := range edits {
		switch old, stored := s.values.Get(e.Key); {
		case e.Value == nil && !stored, e.Value != nil && stored && old == *e.Value:
		case e.Value != nil && len(*e.Value) > MaxValueBytes:
			return nil, fmt.Errorf("%s would have %d bytes, and the limit is %d", e.Key, len(*e.Value), MaxValueBytes)
		default:
			out = append(out, e)
		}
	}
	return out, nil
}

// StoreTopic returns a topic's Edits, and those that delete the keys that it no longer needs.
func (s Set) StoreTopic(t *Topic) []Edit {
	edits := t.Edits()
	needed := map[string]bool{}
	for _, e := range edits {
		needed[e.Key] = true
	}
	return append(edits, slices.DeleteFunc(s.DeleteTopic(t.ID), func(e Edit) bool { return needed[e.Key] })...)
}

// DeleteTopic returns the edits that delete all keys of a topic.
func (s Set) DeleteTopic(id uuid.UUID) []Edit {
	if s.Topic(id) == nil {
		return nil
	}
	edits := []Edit{{Key: topicPrefix + id.String()}}
	for _, kind := range []string{startsPrefix, cutsPrefix} {
		prefix := kind + id.String() + "."
		for key := range sorted.From(s.values, prefix) {
			if !strings.HasPrefix(key, prefix) {
				break
			}
			edits = append(edits, Edit{Key: key})
		}
	}
	return edits
}
