package registry

import (
	"cmp"
	"iter"
	"strings"

	"weir/internal/base/sorted"
)

// index finds versions by a name and a number, which any number of them may share. The zero value is empty.
type index struct{ entries sorted.Map[entry, struct{}] }

type entry struct {
	name    string
	number  int32
	version *Version
}

var (
	noEntries = sorted.New[entry, struct{}](compareEntries)
	// lowestVersion sorts before every stored version.
	lowestVersion = &Version{}
)

func compareEntries(a, b entry) int {
	if order := strings.Compare(a.name, b.name); order != 0 {
		return order
	}
	if a.number != b.number {
		return cmp.Compare(a.number, b.number)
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
func (x *index) scan(name string, number int32, matches func(entry) bool) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for e := range sorted.From(x.entries, entry{name, number, lowestVersion}) {
			if !matches(e) || !yield(e.version) {
				return
			}
		}
	}
}

func (x *index) named(name string) iter.Seq[*Version] {
	return x.scan(name, 0, func(e entry) bool { return e.name == name })
}

func (x *index) at(name string, number int32) iter.Seq[*Version] {
	return x.scan(name, number, func(e entry) bool { return e.number == number && e.name == name })
}

func (x *index) first(name string, number int32) *Version {
	for v := range x.at(name, number) {
		return v
	}
	return nil
}
