package assignor

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/internal/common/protocol/uuid"
)

type topicPartition struct {
	topic     uuid.UUID
	partition int32
}

// score ranks assignments: the sum of squared loads, which is least exactly for the balanced ones, and then the number of
// partitions that stay with their previous owner.
type score struct{ squares, kept int }

func (s score) compare(o score) int { return cmp.Or(s.squares-o.squares, o.kept-s.kept) }

// previousOwners returns the valid claims. Of two members that claim a partition, the lower id wins.
func previousOwners(g *Group) map[topicPartition]string {
	previous := map[topicPartition]string{}
	for _, m := range g.Members {
		for _, x := range m.Had {
			for _, p := range x.Partitions {
				tp := topicPartition{x.Topic, p}
				if other, ok := previous[tp]; slices.Contains(m.Topics, x.Topic) && (!ok || m.ID < other) {
					previous[tp] = m.ID
				}
			}
		}
	}
	return previous
}

func scoreOf(g *Group, got map[string]Assignment) (s score) {
	previous := previousOwners(g)
	for id, a := range got {
		s.squares += size(a) * size(a)
		for _, x := range a {
			for _, p := range x.Partitions {
				if previous[topicPartition{x.Topic, p}] == id {
					s.kept++
				}
			}
		}
	}
	return s
}

// golden is one group of testdata/golden.txt, replayed.
type golden struct {
	assignor string
	topics   map[string]uuid.UUID
	sizes    map[uuid.UUID]int32
	members  map[string]*goldenMember
}

type goldenMember struct {
	instance *string
	topics   []string
	target   Assignment
}

// member does one "member" step and checks it against the lines after it, which are Apache Kafka's result.
func (g *golden) member(t *testing.T, w, kafka []string) {
	id := w[1]
	_, known := g.members[id]
	m := &goldenMember{}
	if known {
		m.target = g.members[id].target
	}
	if w[2] != "-" {
		m.instance = &w[2]
	}
	if len(w) == 5 {
		m.topics = strings.Split(w[3], ",")
	}
	g.members[id] = m
	group := &Group{Partitions: func(id uuid.UUID) int32 { return g.sizes[id] }}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		m := g.members[id]
		var topics []uuid.UUID
		for _, name := range m.topics {
			topics = append(topics, g.topics[name])
		}
		group.Members = append(group.Members, Member{ID: id, InstanceID: m.instance, Topics: topics, Had: m.target})
	}
	theirs := g.parse(t, kafka)
	checkOwners(t, group, theirs)
	got := checkAssign(t, g.assignor, group)
	if ours, kafkas := scoreOf(group, got), scoreOf(group, theirs); ours.compare(kafkas) > 0 {
		t.Fatalf("%v: Weir's %+v is worse than Apache Kafka's %+v", w, ours, kafkas)
	}
	// With mixed subscriptions Kafka's result may be out of balance, and then has to move.
	if g.assignor == Range || scoreOf(group, got).squares == scoreOf(group, theirs).squares {
		if again := checkAssign(t, g.assignor, withPrevious(group, theirs)); !maps.EqualFunc(again, theirs, Assignment.Equal) {
			t.Fatalf("%v: Apache Kafka's assignment %v became %v although nothing changed", w, theirs, again)
		}
	} else if group.homogeneous() {
		t.Fatalf("%v: the balance differs from Apache Kafka's", w)
	}
	for id, m := range g.members {
		m.target = theirs[id] // each step starts from Kafka's result
	}
}

// parse reads lines such as "member topic:0,1 other:2".
func (g *golden) parse(t *testing.T, lines []string) map[string]Assignment {
	out := map[string]Assignment{}
	for _, line := range lines {
		w := strings.Fields(line)
		for _, row := range w[1:] {
			name, list, _ := strings.Cut(row, ":")
			x := Partitions{Topic: g.topics[name]}
			for text := range strings.SplitSeq(list, ",") {
				p, err := strconv.Atoi(text)
				if err != nil {
					t.Fatal(err)
				}
				x.Partitions = append(x.Partitions, int32(p))
			}
			out[w[0]] = append(out[w[0]], x)
		}
		out[w[0]].Sort()
	}
	return out
}

// TestRecordedAssignmentsStay takes over each assignment that testdata/Golden.java recorded from Apache Kafka. Earlier
// builds computed the same ones, except with mixed subscriptions. If nothing changes, nothing may move, and a join or
// a change may move only what the balance needs.
func TestRecordedAssignmentsStay(t *testing.T) {
	text, err := os.ReadFile("testdata/golden.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	var g *golden
	groups := 0
	for n := 0; n < len(lines); {
		line := lines[n]
		n++
		w := strings.Fields(line)
		switch w[0] {
		case "group":
			groups++
			g = &golden{assignor: w[1], topics: map[string]uuid.UUID{}, sizes: map[uuid.UUID]int32{}, members: map[string]*goldenMember{}}
		case "topic":
			id, err := uuid.Parse(w[2])
			if err != nil {
				t.Fatal(err)
			}
			size, err := strconv.Atoi(w[3])
			if err != nil {
				t.Fatal(err)
			}
			g.topics[w[1]], g.sizes[id] = id, int32(size)
		case "leave":
			delete(g.members, w[1])
		case "member":
			first := n
			for n < len(lines) && strings.HasPrefix(lines[n], "  ") {
				n++
			}
			g.member(t, w, lines[first:n])
		default:
			t.Fatalf("line %d: %q", n, line)
		}
	}
	if groups != 60 {
		t.Errorf("%d groups", groups)
	}
}
