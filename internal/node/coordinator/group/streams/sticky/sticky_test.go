package sticky

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// check verifies the properties that the package promises.
func check(t *testing.T, before, after []Member, stateful []bool, standbys int) {
	t.Helper()
	actives, copies, processes := map[int]int{}, map[int]map[string]bool{}, map[string]bool{}
	share, spare := len(stateful)/len(after), len(stateful)%len(after)
	var kept, keepable int
	for i, m := range after {
		processes[m.Process] = true
		if n := len(m.Active); n < share || n > share+1 {
			t.Fatalf("member %d has %d of %d active tasks", i, n, len(stateful))
		}
		for _, id := range m.Active {
			if actives[id]++; slices.Contains(before[i].Active, id) {
				kept++
			}
		}
		if keepable += min(len(before[i].Active), share); len(before[i].Active) > share && spare > 0 {
			keepable, spare = keepable+1, spare-1
		}
		for _, id := range slices.Concat(m.Active, m.Standby) {
			if copies[id] == nil {
				copies[id] = map[string]bool{}
			}
			if copies[id][m.Process] {
				t.Fatalf("process %s has task %d twice", m.Process, id)
			}
			copies[id][m.Process] = true
		}
	}
	if kept != keepable {
		t.Fatalf("%d active tasks stayed, but %d could have", kept, keepable)
	}
	for id := range stateful {
		want := 1
		if stateful[id] {
			want = min(1+standbys, len(processes))
		}
		if actives[id] != 1 || len(copies[id]) != want {
			t.Fatalf("task %d is active %d times and has %d copies, want %d", id, actives[id], len(copies[id]), want)
		}
	}
	load := func(m Member) int { return len(m.Active) + len(m.Standby) }
	for _, from := range after {
		for _, id := range from.Standby {
			for _, to := range after {
				if load(to)+2 <= load(from) && (to.Process == from.Process || !copies[id][to.Process]) {
					t.Fatalf("standby %d should move from %v to %v", id, from, to)
				}
			}
		}
	}
}

func TestRandomGroups(t *testing.T) {
	var seed uint64
	defer func() { t.Log("last seed:", seed) }()
	for seed = range 300 {
		r := rand.New(rand.NewPCG(seed, 0))
		var members []Member
		var stateful []bool
		for range 12 {
			for range r.IntN(12) {
				stateful = append(stateful, r.IntN(4) > 0)
			}
			members = slices.DeleteFunc(members, func(Member) bool { return r.IntN(5) == 0 })
			for range 1 + r.IntN(3) {
				members = slices.Insert(members, r.IntN(len(members)+1), Member{Process: fmt.Sprint(r.IntN(1 + int(seed%7)))})
			}
			for i := range members {
				members[i].State = nil
				for id := range stateful {
					if seed%2 == 0 && r.IntN(4) == 0 {
						members[i].State = append(members[i].State, State{id, r.Int64N(5)})
					}
				}
			}
			standbys := r.IntN(3)
			next := Assign(members, stateful, standbys)
			check(t, members, next, stateful, standbys)
			reporting := slices.Clone(next)
			for i := range reporting {
				reporting[i].State = members[i].State
			}
			if again := Assign(reporting, stateful, standbys); !reflect.DeepEqual(again, next) {
				t.Fatalf("an unchanged group went from %v to %v", next, again)
			}
			members = next
		}
	}
}

func TestPlacement(t *testing.T) {
	for name, c := range map[string]struct {
		before []Member
		tasks  int
		want   [][]int
	}{
		"few tasks spread over processes": {
			[]Member{{Process: "a"}, {Process: "a"}, {Process: "b"}},
			2, [][]int{{0}, nil, {1}},
		},
		"each subtopology gives tasks up": {
			[]Member{{Process: "a", Active: []int{0, 1, 2, 3}}, {Process: "b"}},
			4, [][]int{{0, 2}, {1, 3}},
		},
		"a standby is promoted": {
			[]Member{{Process: "a"}, {Process: "b", Standby: []int{0}}},
			2, [][]int{{1}, {0}},
		},
		"overlapping claims of a stale log": {
			[]Member{{Process: "a", Active: []int{1}}, {Process: "b", Active: []int{1}}},
			2, [][]int{{1}, {0}},
		},
		"a task stays in its state's process": {
			[]Member{{Process: "a", Active: []int{1, 2}}, {Process: "b"}, {Process: "a"}},
			3, [][]int{{1}, {0}, {2}},
		},
	} {
		for i, m := range Assign(c.before, make([]bool, c.tasks), 0) {
			if !slices.Equal(m.Active, c.want[i]) {
				t.Errorf("%s: member %d has %v, want %v", name, i, m.Active, c.want[i])
			}
		}
	}
}

func TestReportedStateAttractsTasks(t *testing.T) {
	for name, c := range map[string]struct {
		before          []Member
		tasks, standbys int
		want            string
	}{
		"the highest offset wins": {
			[]Member{{Process: "a", State: []State{{0, 5}, {1, 5}}}, {Process: "b", State: []State{{1, 9}}}, {Process: "c", State: []State{{0, 9}}}},
			2, 0, "[] [];[1] [];[0] [];",
		},
		"a restarted instance gets its tasks back": {
			[]Member{{Process: "a", Active: []int{0, 1, 2, 3}}, {Process: "b", State: []State{{2, 1}, {3, 1}}}}, 4, 0, "[0 1] [];[2 3] [];",
		},
		"a running standby precedes a disk": {
			[]Member{{Process: "a", State: []State{{0, 9}}}, {Process: "b", Standby: []int{0}}}, 1, 0, "[] [];[0] [];",
		},
		"a standby goes to the state": {
			[]Member{{Process: "a", Active: []int{0}}, {Process: "b"}, {Process: "c", State: []State{{0, 1}}}}, 1, 1, "[0] [];[] [];[] [0];",
		},
	} {
		var got string
		for _, m := range Assign(c.before, slices.Repeat([]bool{true}, c.tasks), c.standbys) {
			got += fmt.Sprintf("%v %v;", m.Active, m.Standby)
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func BenchmarkScaleOut(b *testing.B) {
	for _, n := range []int{1_000, 100_000} {
		b.Run(fmt.Sprint(n, " tasks"), func(b *testing.B) {
			members, stateful := make([]Member, n/20), slices.Repeat([]bool{true}, n)
			for i := range members {
				members[i].Process = fmt.Sprint(i / 4)
			}
			copy(members, Assign(members[:len(members)/2], stateful, 2))
			for b.Loop() {
				Assign(members, stateful, 2)
			}
		})
	}
}
