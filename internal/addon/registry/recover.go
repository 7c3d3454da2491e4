package registry

import (
	"math"
	"slices"
)

// Recover returns the records that bring some versions of an older state back under their ids, with all that they
// refer to. It leaves out a version whose id is in use, or whose references mean something else by now.
//
// With asDeleted, or in a subject that has got new versions, they return as soft-deleted ones. Old records can then be
// decoded, and the latest version and the checks of compatibility stay as they are. A number that is taken is replaced.
func (s *State) Recover(old *State, wanted func(*Version) bool, asDeleted bool) []Record {
	r := recovery{old: old, before: s, after: s, asDeleted: asDeleted, visited: map[*Version]bool{}}
	for v := range old.WithPrefix(Subject{Name: AnyContext}) {
		if wanted(v) && s.byID.first(v.Subject.Context, v.ID) == nil {
			r.add(v)
		}
	}
	return r.records
}

type recovery struct {
	old, before, after *State
	asDeleted          bool
	visited            map[*Version]bool
	records            []Record
}

func (r *recovery) add(v *Version) {
	twin := r.after.byID.first(v.Subject.Context, v.ID)
	if r.visited[v] || twin != nil && !twin.equal(v.Definition) {
		return
	}
	r.visited[v] = true
	for _, reference := range v.References {
		if !r.provide(ParseSubjectIn(v.Subject.Context, reference.Subject), reference.Version) {
			return
		}
	}
	recovered := *v
	if r.after.versions.first(v.Subject.String(), v.Number) != nil {
		// The old numbers stay free for their own versions.
		for _, other := range append(r.old.history(v.Subject, true), r.after.history(v.Subject, true)...) {
			recovered.Number = max(recovered.Number, other.Number)
		}
		if recovered.Number == math.MaxInt32 {
			return
		}
		recovered.Number++
	}
	isNew := func(other *Version) bool { return r.old.VersionWithID(other.Subject, other.ID) == nil }
	hasMovedOn := slices.ContainsFunc(r.before.history(v.Subject, true), isNew)
	record := recovered.encode(v.Deleted || r.asDeleted || hasMovedOn)
	r.records = append(r.records, record)
	r.after, _ = r.after.Apply([]Record{record}) // an encoded version is always valid
}

// provide adds a referenced version if it is missing, and reports whether the reference means what it did.
func (r *recovery) provide(subject Subject, number int32) bool {
	wanted := r.old.versions.first(subject.String(), number)
	if wanted == nil {
		return false
	}
	if r.after.versions.first(subject.String(), number) == nil {
		r.add(wanted)
	}
	found := r.after.versions.first(subject.String(), number)
	return found != nil && found.equal(wanted.Definition)
}
