package assignor

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
)

func topicID(n int) uuid.UUID { return uuid.UUID{0: byte(n * 91), 7: byte(n), 15: 1} }

func newGroup(sizes map[uuid.UUID]int32, ms ...Member) *Group {
	return &Group{Members: ms, Partitions: func(id uuid.UUID) int32 { return sizes[id] }}
}

// TestWrongClaims: what cannot have been a member's is not kept, and all the rest is.
func TestWrongClaims(t *testing.T) {
	orders, foreign := topicID(1), topicID(2)
	subscribed := []uuid.UUID{orders}
	for name, assign := range map[string]func(*Group) map[string]Assignment{"uniform": assignUniform, "mixed": assignMixed} {
		got := assign(newGroup(map[uuid.UUID]int32{orders: 6},
			Member{ID: "a", Topics: subscribed, Had: Assignment{{orders, []int32{-1, 4, 4, 6}}, {foreign, []int32{0}}}},
			Member{ID: "b", Topics: subscribed, Had: Assignment{{orders, []int32{4, 2}}, {orders, []int32{3, 1 << 30}}}},
		))
		for id, want := range map[string][]int32{"a": {0, 1, 4}, "b": {2, 3, 5}} {
			if !got[id].Equal(Assignment{{orders, want}}) {
				t.Errorf("%s: %s gets %v, not %v", name, id, got[id], want)
			}
		}
	}
}

// dice makes numbers of bytes.
type dice []byte

func (d *dice) roll(n int) int {
	if len(*d) == 0 {
		return 0
	}
	b := (*d)[0]
	*d = (*d)[1:]
	return int(b) % n
}

// anyGroup makes a group whose members may claim to have had anything.
func anyGroup(d *dice) *Group {
	sizes := map[uuid.UUID]int32{}
	topics := 1 + d.roll(5)
	for i := range topics {
		sizes[topicID(i)] = int32(d.roll(12))
	}
	subscribe := func() (ids []uuid.UUID) {
		for i := range topics {
			if d.roll(3) > 0 {
				ids = append(ids, topicID(i))
			}
		}
		return ids
	}
	same, homogeneous := subscribe(), d.roll(2) == 0
	var ms []Member
	for i := range 1 + d.roll(7) {
		m := Member{ID: string(rune('a' + i)), Topics: same}
		if d.roll(3) == 0 {
			name := string(rune('z' - i))
			m.InstanceID = &name
		}
		if !homogeneous {
			m.Topics = subscribe()
		}
		for range d.roll(5) {
			x := Partitions{Topic: topicID(d.roll(topics + 1))}
			for range 1 + d.roll(9) {
				x.Partitions = append(x.Partitions, int32(d.roll(16)-2))
			}
			m.Had = append(m.Had, x)
		}
		ms = append(ms, m)
	}
	return newGroup(sizes, ms...)
}

// FuzzAssign: whatever members had, the results are as the package promises.
func FuzzAssign(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		b := make([]byte, r.IntN(300))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, name := range []string{Uniform, Range} {
			d := dice(b)
			g, again := anyGroup(&d), dice(b)
			checkAssign(t, name, g)
			if !reflect.DeepEqual(g.Members, anyGroup(&again).Members) {
				t.Fatalf("%s has written to what members had", name)
			}
		}
	})
}

// checkAssign runs an assignor and checks completeness, balance, stickiness and independence of the input's order.
func checkAssign(t *testing.T, name string, g *Group) map[string]Assignment {
	t.Helper()
	assign := func(g *Group) map[string]Assignment {
		got, err := Assign(name, g)
		if err != nil {
			t.Fatal(name, err)
		}
		return got
	}
	got := assign(g)
	if owners := checkOwners(t, g, got); name == Range {
		checkRanges(t, g, got)
	} else {
		checkOptimal(t, g, got, owners)
	}
	if !reflect.DeepEqual(assign(withPrevious(g, got)), got) {
		t.Fatalf("a balanced assignment changed: %v", got)
	}
	reversed := &Group{Partitions: g.Partitions}
	for _, m := range slices.Backward(g.Members) {
		m.Topics = slices.Clone(m.Topics)
		slices.Reverse(m.Topics)
		reversed.Members = append(reversed.Members, m)
	}
	if other := assign(reversed); !reflect.DeepEqual(other, got) {
		t.Fatalf("the order of the input matters: %v, %v", got, other)
	}
	return got
}

func size(a Assignment) (n int) {
	for _, x := range a {
		n += len(x.Partitions)
	}
	return n
}

func checkOwners(t *testing.T, g *Group, got map[string]Assignment) map[topicPartition]string {
	all := map[topicPartition]bool{}
	owners := map[topicPartition]string{}
	for _, m := range g.Members {
		for _, id := range m.Topics {
			for p := range g.Partitions(id) {
				all[topicPartition{id, p}] = true
			}
		}
		for i, x := range got[m.ID] {
			if i > 0 && got[m.ID][i-1].Topic.Compare(x.Topic) >= 0 || !slices.IsSorted(x.Partitions) {
				t.Fatalf("%s gets a topic twice, or out of order: %v", m.ID, got[m.ID])
			}
			if !slices.Contains(m.Topics, x.Topic) || len(x.Partitions) == 0 {
				t.Fatalf("%s, which subscribes to %v, gets %v", m.ID, m.Topics, x)
			}
			for _, p := range x.Partitions {
				tp := topicPartition{x.Topic, p}
				if other, ok := owners[tp]; ok || !all[tp] {
					t.Fatalf("%s gets %v (exists: %v, also given to %q)", m.ID, tp, all[tp], other)
				}
				owners[tp] = m.ID
			}
		}
	}
	if len(owners) != len(all) {
		t.Fatalf("%d of %d partitions are assigned", len(owners), len(all))
	}
	return owners
}

func checkRanges(t *testing.T, g *Group, got map[string]Assignment) {
	lengths := map[uuid.UUID][]int{}
	for _, m := range slices.SortedFunc(slices.Values(g.Members), byInstance) {
		for _, id := range m.Topics {
			var ps []int32
			if i := slices.IndexFunc(got[m.ID], func(x Partitions) bool { return x.Topic == id }); i >= 0 {
				ps = got[m.ID][i].Partitions
			}
			if n := len(ps); n > 0 && int(ps[n-1]-ps[0]) != n-1 {
				t.Fatalf("%s gets %v", m.ID, ps)
			}
			lengths[id] = append(lengths[id], len(ps))
		}
	}
	for id, ns := range lengths {
		if ns[0]-ns[len(ns)-1] > 1 || !slices.IsSortedFunc(ns, func(a, b int) int { return b - a }) {
			t.Fatalf("%v is cut into ranges of %v partitions", id, ns)
		}
	}
}
