package registry

import (
	"cmp"
	"iter"
	"strings"

	"weir/internal/common/base/sorted"
)

// index finds versions by a name and a number, which any number of them may share. The zero value is empty.
type index struct{ entries sorted.Map[entry, struct{}] }

// place is where an index files a version.
type place struct {
	name   string
	number int32
}

// entry is small, because each version has three or more.
type entry struct {
	locate  func(*Version) place
	version *Version
}

func (e entry) place() place { return e.locate(e.version) }

// fixedPlace is for a place that no field of the version holds. Unlike the functions below, it allocates.
func fixedPlace(name string, number int32) func(*Version) place {
	return func(*Version) place { return place{name, number} }
}

func subjectPlace(v *Version) place { return place{v.Subject.String(), v.Number} }
func idPlace(v *Version) place      { return place{v.Subject.Context, v.ID} }
func guidPlace(v *Version) place    { return place{v.GUID, 0} }

var (
	noEntries = sorted.New[entry, struct{}](compareEntries)
	// lowestVersion sorts before every stored version.
	lowestVersion = &Version{}
)

func compareEntries(a, b entry) int {
	p, q := a.place(), b.place()
	if order := cmp.Or(strings.Compare(p.name, q.name), cmp.Compare(p.number, q.number)); order != 0 {
		return order
	}
	x, y := a.version, b.version
	return cmp.Or(strings.Compare(x.Subject.Context, y.Subject.Context), strings.Compare(x.Subject.Name, y.Subject.Name),
		cmp.Compare(x.Number, y.Number))
}

func (x *index) add(d *sorted.Draft, e entry) {
	if x.entries.Len() == 0 {
		x.entries = noEntries
	}
	sorted.Put(d, &x.entries, e, struct{}{})
}

func (x *index) remove(d *sorted.Draft, e entry) { sorted.Remove(d, &x.entries, e) }

// scan yields the versions from a name and number on, for as long as their entries match.
func (x *index) scan(name string, number int32, matches func(place) bool) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for e := range sorted.From(x.entries, entry{fixedPlace(name, number), lowestVersion}) {
			if !matches(e.place()) || !yield(e.version) {
				return
			}
		}
	}
}

func (x *index) named(name string) iter.Seq[*Version] {
	return x.scan(name, 0, func(p place) bool { return p.name == name })
}

func (x *index) at(name string, number int32) iter.Seq[*Version] {
	return x.scan(name, number, func(p place) bool { return p == place{name, number} })
}

func (x *index) first(name string, number int32) *Version {
	for v := range x.at(name, number) {
		return v
	}
	return nil
}
