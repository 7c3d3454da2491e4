package assignor

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/internal/protocol/uuid"
)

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
	names    map[uuid.UUID]string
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
	id, homogeneous := w[1], w[len(w)-1] == "homogeneous"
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
	ids := slices.Sorted(maps.Keys(g.members))
	if !known {
		ids = append(slices.DeleteFunc(ids, func(x string) bool { return x == id }), id)
	}
	var ms []Member
	for _, id := range ids {
		m := g.members[id]
		var topics []uuid.UUID
		for _, name := range Names(slices.Clone(m.topics)) {
			topics = append(topics, g.topics[name])
		}
		ms = append(ms, Member{ID: id, InstanceID: m.instance, Topics: Topics(topics, len(topics)), Had: m.target})
	}
	group := &Group{
		Members: Members(ms, !known, 0), Homogeneous: homogeneous,
		Partitions: func(id uuid.UUID) int32 { return g.sizes[id] },
	}
	got, err := Assign(g.assignor, group)
	if err != nil {
		t.Fatal(err)
	}
	if g.assignor == Uniform && !homogeneous {
		checkMixed(t, group, got, checkOwners(t, group, got))
		theirs := g.parse(t, kafka)
		checkOwners(t, group, theirs)
		if ours, kafkas := scoreOf(group, got), scoreOf(group, theirs); ours.compare(kafkas) > 0 {
			t.Fatalf("%v: Weir's %+v is worse than Apache Kafka's %+v", w, ours, kafkas)
		}
		got = theirs // Kafka's next step starts from its own result
	}
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		g.members[id].target = Stored(got[id])
		lines = append(lines, g.line(id, got[id]))
	}
	if !slices.Equal(lines, kafka) {
		t.Fatalf("%v: Apache Kafka assigns\n%s\nWeir\n%s", w, strings.Join(kafka, "\n"), strings.Join(lines, "\n"))
	}
}

// parse is the inverse of line.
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
	}
	return out
}

func (g *golden) line(id string, a Assignment) string {
	var rows []string
	for _, x := range a {
		ps := slices.Clone(x.Partitions)
		slices.Sort(ps)
		text := strings.Trim(strings.ReplaceAll(fmt.Sprint(ps), " ", ","), "[]")
		rows = append(rows, " "+g.names[x.Topic]+":"+text)
	}
	slices.SortFunc(rows, func(a, b string) int {
		a, _, _ = strings.Cut(a, ":")
		b, _, _ = strings.Cut(b, ":")
		return strings.Compare(a, b)
	})
	return "  " + id + strings.Join(rows, "")
}

// TestGolden does to groups what testdata/Golden.java did to groups of Apache Kafka.
// Results must be equal, except that uniform with mixed subscriptions must be at least as good.
func TestGolden(t *testing.T) {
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
			g = &golden{assignor: w[1], topics: map[string]uuid.UUID{}, names: map[uuid.UUID]string{}, sizes: map[uuid.UUID]int32{}, members: map[string]*goldenMember{}}
		case "topic":
			id, err := uuid.Parse(w[2])
			if err != nil {
				t.Fatal(err)
			}
			size, err := strconv.Atoi(w[3])
			if err != nil {
				t.Fatal(err)
			}
			g.topics[w[1]], g.names[id], g.sizes[id] = id, w[1], int32(size)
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
