package topicset

import "testing"

func TestOperationsAgreeWithMembership(t *testing.T) {
	var sets []Set
	for _, names := range [][]string{nil, {"a"}, {"b.c"}, {"b.c", "a", "a"}} {
		sets = append(sets, Only(names...), AllExcept(names...))
	}
	for _, s := range sets {
		for _, other := range sets {
			includes := true
			for _, topic := range []string{"a", "b.c", "unnamed"} {
				both := Parse(s.Intersect(other).String())
				if both.Has(topic) != (s.Has(topic) && other.Has(topic)) {
					t.Errorf("%v and %v share %v", s, other, both)
				}
				includes = includes && (s.Has(topic) || !other.Has(topic))
			}
			if s.Includes(other) != includes {
				t.Errorf("%v includes %v: want %t", s, other, includes)
			}
		}
	}
	if !Only("a").Has("a") || AllExcept("a").Has("a") || !AllExcept().IsAll() || !Parse("7").IsEmpty() {
		t.Error("a set has the wrong members")
	}
}
