package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"weir/internal/common/base/sorted"
)

// errOutOfSequence marks a write that lost a race between two Redpanda nodes, and was never acknowledged.
var errOutOfSequence = errors.New("its key has a seq that is not its offset, so Redpanda ignores it too")

// builder is a State that is not shared yet.
type builder struct {
	*State
	draft *sorted.Draft
}

func (s *State) derive() builder {
	next := *s
	return builder{&next, new(sorted.Draft)}
}

// Apply returns the state after the records, and an error for each record that it had to skip. It keeps none of their bytes.
func (s *State) Apply(records []Record) (*State, []error) {
	var skipped []error
	next := s.ApplyEach(slices.Values(records), func(err error) { skipped = append(skipped, err) })
	return next, skipped
}

// ApplyEach is Apply for a stream. It keeps no reference to the bytes of a record.
func (s *State) ApplyEach(records iter.Seq[Record], onSkip func(error)) *State {
	b := s.derive()
	for r := range records {
		if err := b.apply(r); err != nil {
			onSkip(fmt.Errorf("record at offset %d: %w", r.Offset, err))
			if err != errOutOfSequence {
				b.stats.Unreadable++
			}
		}
	}
	return b.State
}

// Emptied returns the state from which to reload a topic that has lost records. It is empty, but assigns neither an id that s
// has seen nor one up to usedIDs.
func (s *State) Emptied(usedIDs int64) *State {
	b := (&State{usedIDs: max(s.usedIDs, int32(min(usedIDs, math.MaxInt32)))}).derive()
	for context, ids := range sorted.All(s.ids) {
		b.reserveID(context, ids.highest)
	}
	return b.State
}

func (b builder) apply(r Record) error {
	k, sequence, err := decodeKey(r.Key)
	if err != nil {
		return err
	}
	if isAbsent(r.Value) { // an empty value counts as a tombstone
		b.applyTombstone(k, r)
		return nil
	}
	inSequence := sequence == nil || *sequence == r.Offset
	if k.kind == keySchema {
		return b.applySchema(k, r, inSequence)
	}
	if !inSequence {
		return errOutOfSequence
	}
	switch k.kind {
	case keyConfig:
		var config Config
		if err := json.Unmarshal(r.Value, &config); err != nil {
			return err
		}
		sorted.Put(b.draft, &b.configs, k.subject.String(), config)
		b.trackSpelling(k, r)
	case keyMode:
		var value modeValue
		if err := json.Unmarshal(r.Value, &value); err != nil {
			return err
		}
		sorted.Put(b.draft, &b.modes, k.subject.String(), value.Mode)
		b.trackSpelling(k, r)
	case keyContext:
		sorted.Put(b.draft, &b.declared, k.subject.Context, true)
		b.trackSpelling(k, r)
	case keyDeleteSubject:
		return b.applyDeleteSubject(k.subject, r.Value)
	case keyClearSubject:
		b.cleared = true
		for _, v := range b.within(k.subject) {
			if v.Deleted {
				b.remove(v)
			}
		}
	case keyNoop:
		return b.applyNoop(k.subject, r.Value)
	}
	return nil
}

func (b builder) applyTombstone(k key, r Record) {
	b.trackSpelling(k, r)
	switch name := k.subject.String(); k.kind {
	case keySchema:
		b.remove(b.versions.first(name, k.version))
	case keyConfig:
		sorted.Remove(b.draft, &b.configs, name)
	case keyMode:
		sorted.Remove(b.draft, &b.modes, name)
	case keyContext:
		sorted.Remove(b.draft, &b.declared, k.subject.Context)
	}
}

func (b builder) applySchema(k key, r Record, inSequence bool) error {
	value := schemaValue{ID: -1}
	err := json.Unmarshal(r.Value, &value)
	// The id of a record that is skipped may be in use all the same, as in a copy of the topic with other offsets.
	b.reserveID(k.subject.Context, value.ID)
	switch {
	case err != nil:
		return err
	case !inSequence && b.byID.first(k.subject.Context, value.ID) == nil: // the winner of a race would have the id
		b.countMisplaced(k.subject.Context, value.ID)
		return fmt.Errorf("the seq of schema %d is not its offset; a copy of Redpanda's topic must keep the offsets", value.ID)
	case !inSequence:
		return errOutOfSequence
	case value.ID < 0:
		return errors.New("the schema has no id")
	}
	guid := value.storedGUID() // before canonicalize, which can change it
	value.canonicalize()
	v := &Version{Subject: k.subject, Number: k.version, ID: value.ID, Deleted: value.Deleted, Definition: value.Definition}
	v.GUID, v.digestIsGUID = guid, value.GUID == ""
	b.trackSpelling(k, r)
	b.remove(b.versions.first(k.subject.String(), k.version))
	b.add(v)
	b.forgetMisplaced(k.subject.Context, v.ID)
	return nil
}

func (b builder) countMisplaced(context string, id int32) {
	name := fmt.Sprint(context, ":", id)
	count, _ := b.misplaced.Get(name)
	sorted.Put(b.draft, &b.misplaced, name, count+1)
}

// forgetMisplaced stops counting the records of an id that lost a race, because their writer has tried again.
func (b builder) forgetMisplaced(context string, id int32) {
	if b.misplaced.Len() == 0 {
		return
	}
	name := fmt.Sprint(context, ":", id)
	count, _ := b.misplaced.Get(name)
	b.stats.Unreadable -= count
	sorted.Remove(b.draft, &b.misplaced, name)
}

func (b builder) applyDeleteSubject(subject Subject, data []byte) error {
	value := deleteSubjectValue{Version: math.MaxInt32} // without a version it covers all
	if err := json.Unmarshal(data, &value); err != nil {
		return err
	}
	for _, v := range b.history(subject, false) {
		if v.Number <= value.Version {
			deleted := *v
			deleted.Deleted = true
			b.remove(v)
			b.add(&deleted)
		}
	}
	return nil
}

func (b builder) applyNoop(subject Subject, data []byte) error {
	if subject.Name == skippedIDsName {
		return b.applySkippedIDs(data)
	}
	if subject.Name != highestIDName {
		return nil
	}
	var value highestIDValue
	if err := json.Unmarshal(data, &value); err != nil {
		return err
	}
	highest := max(b.HighestID(subject.Context), value.HighestID)
	sorted.Put(b.draft, &b.ids, subject.Context, contextIDs{highest: highest, saved: value.HighestID})
	return nil
}

func (b builder) reserveID(context string, id int32) {
	if ids, _ := b.ids.Get(context); id >= ids.highest {
		ids.highest = id
		sorted.Put(b.draft, &b.ids, context, ids)
	}
}

// trackSpelling must see the versions as they were before the record.
func (b builder) trackSpelling(k key, r Record) {
	standard := string(k.encode())
	spelling := string(r.Key)
	if _, listed := b.spellings.Get(standard); !listed && k.kind == keySchema && spelling == standard {
		return
	}
	spellings := slices.DeleteFunc(slices.Clone(b.spellingsOf(k)), func(s string) bool { return s == spelling })
	sorted.Remove(b.draft, &b.orphans, standard)
	switch {
	case !isAbsent(r.Value):
		sorted.Put(b.draft, &b.spellings, standard, append(spellings, spelling))
	case len(spellings) == 0:
		sorted.Remove(b.draft, &b.spellings, standard)
	default:
		sorted.Put(b.draft, &b.spellings, standard, spellings)
		sorted.Put(b.draft, &b.orphans, standard, k)
	}
}

// add completes a version that is not shared yet, and stores it.
func (b builder) add(v *Version) {
	if twin := b.byID.first(v.Subject.Context, v.ID); twin == nil {
		b.stats.Schemas++
	} else if twin.equal(v.Definition) {
		v.Definition = twin.Definition // one copy of the text for all subjects
	}
	digest := v.digest()
	v.GUID = cmp.Or(v.GUID, digest)
	b.updateIndexes(v, digest, (*index).add)
	b.countLive(v, 1)
}

// remove accepts nil.
func (b builder) remove(v *Version) {
	if v == nil {
		return
	}
	b.updateIndexes(v, v.digest(), (*index).remove)
	b.countLive(v, -1)
	if b.byID.first(v.Subject.Context, v.ID) == nil {
		b.stats.Schemas--
	}
}

func (b builder) updateIndexes(v *Version, digest string, update func(*index, *sorted.Draft, entry)) {
	update(&b.versions, b.draft, entry{subjectPlace, v})
	update(&b.byID, b.draft, entry{idPlace, v})
	update(&b.byGUID, b.draft, entry{guidPlace, v})
	if digest != v.GUID {
		update(&b.byGUID, b.draft, entry{fixedPlace(digest, 0), v})
	}
	for _, r := range v.References {
		update(&b.referrers, b.draft, entry{fixedPlace(ParseSubjectIn(v.Subject.Context, r.Subject).String(), r.Version), v})
	}
}

func (b builder) countLive(v *Version, change int) {
	if v.Deleted {
		return
	}
	b.stats.Versions += change
	name := v.Subject.String()
	if count, _ := b.live.Get(name); count+change > 0 {
		sorted.Put(b.draft, &b.live, name, count+change)
	} else {
		sorted.Remove(b.draft, &b.live, name)
	}
}
