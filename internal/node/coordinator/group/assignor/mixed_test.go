package assignor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
)

// checkOptimal looks at every chain of handovers, by Floyd and Warshall. None may improve the balance, and none that leaves
// the balance as it is may save a move.
func checkOptimal(t *testing.T, g *Group, got map[string]Assignment, owners map[topicPartition]string) {
	t.Helper()
	const noChain = 1 << 20
	previous := previousOwners(g)
	moves := make([][]int, len(g.Members)) // the fewest extra moves with which i passes a partition to j
	for i := range moves {
		moves[i] = slices.Repeat([]int{noChain}, len(moves))
	}
	for tp, owner := range owners {
		i := slices.IndexFunc(g.Members, func(m Member) bool { return m.ID == owner })
		for j, to := range g.Members {
			if i == j || !slices.Contains(to.Topics, tp.topic) {
				continue
			}
			moves[i][j] = min(moves[i][j], map[string]int{owner: 1, to.ID: -1}[previous[tp]])
		}
	}
	for k := range moves {
		for i := range moves {
			for j := range moves {
				if moves[i][k] != noChain && moves[k][j] != noChain {
					moves[i][j] = min(moves[i][j], moves[i][k]+moves[k][j])
				}
			}
		}
	}
	for i, from := range g.Members {
		for j, to := range g.Members {
			gap := size(got[from.ID]) - size(got[to.ID])
			if gap > 1 && moves[i][j] != noChain {
				t.Fatalf("%s could pass a partition to %s: %v", from.ID, to.ID, got)
			}
			if (gap == 1 || i == j) && moves[i][j] < 0 {
				t.Fatalf("a chain from %s to %s would save a move: %v from %v", from.ID, to.ID, got, g.Members)
			}
		}
	}
}

func withPrevious(g *Group, previous map[string]Assignment) *Group {
	next := &Group{Members: slices.Clone(g.Members), Partitions: g.Partitions}
	for i, m := range next.Members {
		next.Members[i].Had = previous[m.ID]
	}
	return next
}

// shapes are subscription patterns: whether member m of n subscribes to topic t of n.
var shapes = []struct {
	name       string
	subscribes func(r *rand.Rand, m, t, n int) bool
}{
	{"all", func(*rand.Rand, int, int, int) bool { return true }},
	{"all-but-one", func(_ *rand.Rand, m, t, _ int) bool { return m != t }},
	{"half", func(r *rand.Rand, _, _, _ int) bool { return r.IntN(2) == 0 }},
	{"sparse", func(r *rand.Rand, _, _, n int) bool { return r.IntN(n) < 4 }},
	{"nested", func(_ *rand.Rand, m, t, _ int) bool { return t <= m }},
	{"chain", func(_ *rand.Rand, m, t, _ int) bool { return t == m || t == m+1 }},
	{"chain-and-block", func(_ *rand.Rand, m, t, n int) bool { return t == m || t == m+1 || max(m, t) < n/2 }},
}

// shapedGroup returns n members and n topics, of 50 partitions on average.
func shapedGroup(r *rand.Rand, n int, subscribes func(r *rand.Rand, m, t, n int) bool) *Group {
	sizes := map[uuid.UUID]int32{}
	members := make([]Member, n)
	for t := range n {
		id := uuid.UUID{byte(t >> 8), byte(t), 1}
		sizes[id] = 1 + r.Int32N(99)
		for m := range members {
			if subscribes(r, m, t, n) {
				members[m].Topics = append(members[m].Topics, id)
			}
		}
	}
	for m := range members {
		members[m].ID = fmt.Sprintf("m%04d", m)
	}
	return newGroup(sizes, members...)
}

// skewed gives each topic to its first subscriber, so that most partitions have to move.
func skewed(g *Group) *Group {
	previous, taken := map[string]Assignment{}, map[uuid.UUID]bool{}
	for _, m := range g.Members {
		for _, id := range m.Topics {
			if !taken[id] {
				previous[m.ID], taken[id] = append(previous[m.ID], Partitions{id, piece(g.Partitions(id), 1, 0)}), true
			}
		}
	}
	return withPrevious(g, previous)
}

// TestMixedShapes covers longer chains and more levels of load than the groups of FuzzAssign have.
func TestMixedShapes(t *testing.T) {
	for _, shape := range shapes {
		t.Run(shape.name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(3, 4))
			for n := 2; n < 30; n += 3 {
				all := shapedGroup(r, n, shape.subscribes)
				g := skewed(all)
				for range 4 {
					if len(g.Members) == 0 {
						break
					}
					got := checkAssign(t, Uniform, g)
					g = withPrevious(all, got)
					g.Members = slices.DeleteFunc(g.Members, func(Member) bool { return r.IntN(5) == 0 })
				}
			}
		})
	}
}

// BenchmarkMixed assigns about 50,000 partitions of 1,000 topics to 1,000 members.
func BenchmarkMixed(b *testing.B) {
	for _, shape := range shapes {
		all := shapedGroup(rand.New(rand.NewPCG(5, 6)), 1000, shape.subscribes)
		rest := &Group{Members: all.Members[1:], Partitions: all.Partitions}
		run := func(event string, g *Group) {
			b.Run(shape.name+"/"+event, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					assignMixed(g)
				}
			})
		}
		run("new", all)
		run("join", withPrevious(all, assignMixed(rest)))
		run("leave", withPrevious(rest, assignMixed(all)))
		run("skewed", skewed(all))
	}
}
