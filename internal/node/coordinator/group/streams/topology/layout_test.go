package topology

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
)

// parse reads subtopologies like "source <repartition <fixed=4 >sink +changelog". A word "=" copartitions all inputs before it.
func parse(lines ...string) *Topology {
	v := &records.StreamsGroupTopologyValue{}
	for i, line := range lines {
		s := Subtopology{SubtopologyID: fmt.Sprint(i)}
		var g copartitionGroup
		for _, word := range strings.Fields(line) {
			switch name, count, _ := strings.Cut(word[1:], "="); word[0] {
			case '<':
				topic := InternalTopic{Name: name}
				_, _ = fmt.Sscan(count, &topic.Partitions) // stays 0 without a count
				g.RepartitionSourceTopics = append(g.RepartitionSourceTopics, int16(len(s.RepartitionSourceTopics)))
				s.RepartitionSourceTopics = append(s.RepartitionSourceTopics, topic)
			case '>':
				s.RepartitionSinkTopics = append(s.RepartitionSinkTopics, name)
			case '+':
				s.StateChangelogTopics = append(s.StateChangelogTopics, InternalTopic{Name: name})
			case '=':
				s.CopartitionGroups = append(s.CopartitionGroups, g)
			default:
				g.SourceTopics, s.SourceTopics = append(g.SourceTopics, int16(len(s.SourceTopics))), append(s.SourceTopics, word)
			}
		}
		v.Subtopologies = append(v.Subtopologies, s)
	}
	return New(v)
}

type cluster map[string]int32

func (c cluster) partitions(topic string) int32 { return c[topic] }

func TestResolve(t *testing.T) {
	for _, c := range []struct {
		name     string
		topology string
		existing cluster
		want     string
	}{
		{"widest input", "two five >r +c; <r +d", nil, "create c=5 d=5 r=5"},
		{"ready", "two >r; <r +d", cluster{"r": 2, "d": 2}, "tasks [2 2]"},
		{"fixed count", "two >r; <r=7 >q; <q", nil, "create q=7 r=7"},
		{"writer after its reader", "<r >q; <q; five >r", nil, "create q=5 r=5"},
		{"only inputs known at the writer's turn", "two <r >q; five >r; <q", nil, "create q=2 r=5"},
		{"another order's count is kept", "two <r >q; five >r; <q >p; <p", cluster{"r": 5, "q": 5, "p": 5}, "tasks [5 5 5 5]"},
		{"a source has grown", "five >r; <r", cluster{"r": 2}, "Existing topic r has different number of partitions: expected 5, found 2"},
		{"foreign-key join", "two <q = >r; five <r = >q", nil, "create q=2 r=5"},
		{"join of repartition topics", "two >r; five >q; <r <q = +c", nil, "create c=5 q=5 r=5"},
		{"join with a fixed one", "two >r; five >q; <r=3 <q =", nil, "create q=3 r=3"},
		{"join beside a fixed one", "two >r >p; five >q; <r <q =; <p=3", nil, "create p=3 q=5 r=5"},
		{"a join's topics exist", "two >r >p; five >q; <r <q =; <p=3", cluster{"r": 3, "q": 3}, "create p=3"},
		{"fixed ones differ", "<r=3 <q=4 =", nil, "Following topics do not have the same number of partitions: [{q=4, r=3}]"},
		{"a source as its own changelog", "two +two", nil, "tasks [2]"},
		{"loop", "<r >q; <q >r", nil, "There may be loops"},
		{"negative count", "<r=-1", nil, "negative partition count"},
		{"too many tasks", fmt.Sprint("two; <r=", math.MaxInt32), nil, "has 2147483649 tasks"},
		{"too many inputs", "<a=99999 <b=1 <c=1 <d=1 <e=1 <f=1 <g=1 <h=1 <i=1 two five", nil, "have 1099989 inputs"},
	} {
		existing := cluster{"two": 2, "five": 5}
		maps.Copy(existing, c.existing)
		layout, err := parse(strings.Split(c.topology, ";")...).Resolve(existing.partitions)
		got := fmt.Sprint("tasks ", layout.Tasks)
		switch {
		case err != nil:
			got = err.Error()
		case layout.Missing != nil:
			got = "create"
			for _, topic := range layout.Missing {
				got += fmt.Sprintf(" %s=%d", topic.Name, topic.Partitions)
			}
		case layout.Status != nil:
			got = layout.Status.Detail
		}
		if got != c.want && (err == nil || !strings.Contains(got, c.want)) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestDefects(t *testing.T) {
	for want, v := range map[string]records.StreamsGroupTopologyValue{
		"non-negative":     {Epoch: -1},
		"defined twice":    {Subtopologies: []Subtopology{{SubtopologyID: "0"}, {SubtopologyID: "1"}, {SubtopologyID: "0"}}},
		"not in its lists": {Subtopologies: []Subtopology{{CopartitionGroups: []copartitionGroup{{SourceTopics: []int16{0}}}}}},
	} {
		if _, err := New(&v).Resolve(cluster{}.partitions); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestRequestLimits(t *testing.T) {
	type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	for _, c := range []struct {
		s  subtopology
		ok bool
	}{
		{subtopology{SubtopologyID: strings.Repeat("x", MaxIDBytes), SourceTopics: make([]string, MaxEntries-1)}, true},
		{subtopology{SubtopologyID: strings.Repeat("x", MaxIDBytes+1)}, false},
		{subtopology{SourceTopics: make([]string, MaxEntries)}, false},
		{subtopology{StateChangelogTopics: []kmsg.TopicInfo{{Configs: make([]kmsg.TopicInfoConfig, MaxEntries)}}}, false},
	} {
		if err := CheckRequest(&kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []subtopology{c.s}}); (err == nil) != c.ok {
			t.Errorf("an id of %d bytes and %d sources: %v", len(c.s.SubtopologyID), len(c.s.SourceTopics), err)
		}
	}
}

// Each subtopology of this chain has to wait a round for the one after it.
func TestLongChainLooksUpEachTopicAFewTimes(t *testing.T) {
	const n = 5_000
	var lines []string
	for i := range n {
		lines = append(lines, fmt.Sprintf("<r%d >r%d", i+1, i))
	}
	lookups := 0
	layout, err := parse(append(lines, fmt.Sprint("source >r", n))...).Resolve(func(topic string) int32 {
		lookups++
		return cluster{"source": 2}[topic]
	})
	if err != nil || len(layout.Missing) != n || layout.Missing[0].Partitions != 2 || lookups > 5*n {
		t.Fatalf("%d missing after %d lookups: %v", len(layout.Missing), lookups, err)
	}
}

func TestRandomTopologiesAreReadyOnceTheirTopicsExist(t *testing.T) {
	ready := 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 0))
		lines := make([]string, 1+r.IntN(6))
		for i := range lines {
			lines[i] += fmt.Sprint([]string{"", " two", " five"}[r.IntN(3)], " +c", i)
			for j := range r.IntN(3) {
				lines[i] += fmt.Sprintf(" <r%d.%d=%d", i, j, r.IntN(8)/7*5)
				lines[r.IntN(len(lines))] += fmt.Sprintf(" >r%d.%d", i, j)
			}
			lines[i] += []string{"", " ="}[r.IntN(2)]
		}
		topology, existing := parse(lines...), cluster{"two": 2, "five": 5}
		layout, err := topology.Resolve(existing.partitions)
		if err != nil || layout.Missing == nil {
			continue
		}
		for len(layout.Missing) > 0 { // topics appear in any order
			topic := layout.Missing[r.IntN(len(layout.Missing))]
			existing[topic.Name] = topic.Partitions
			if layout, err = topology.Resolve(existing.partitions); err != nil {
				t.Fatalf("%q with %v: %v", lines, existing, err)
			}
		}
		if layout.Status != nil {
			t.Fatalf("%q with %v: %s", lines, existing, layout.Status.Detail)
		}
		for i := range topology.Subtopologies {
			s := &topology.Subtopologies[i]
			narrower := slices.ContainsFunc(Inputs(s), func(name string) bool { return existing[name] != layout.Tasks[i] })
			if existing[s.StateChangelogTopics[0].Name] != layout.Tasks[i] || narrower && s.CopartitionGroups != nil {
				t.Fatalf("%q with %v: subtopology %d has %d tasks", lines, existing, i, layout.Tasks[i])
			}
		}
		ready++
	}
	if ready < 500 {
		t.Errorf("only %d topologies were valid", ready)
	}
}

func TestOrderOfCopartitioningIsNoDifference(t *testing.T) {
	build := func(groups ...[]int16) *Topology {
		s := Subtopology{SourceTopics: []string{"a", "b", "c", "d"}}
		for _, indexes := range groups {
			s.CopartitionGroups = append(s.CopartitionGroups, copartitionGroup{SourceTopics: indexes})
		}
		return New(&records.StreamsGroupTopologyValue{Subtopologies: []Subtopology{s}})
	}
	stored := build([]int16{0, 1}, []int16{2, 3})
	if !stored.Equal(build([]int16{3, 2}, []int16{1, 0})) {
		t.Error("the same joins in another order differ")
	}
	if stored.Equal(build([]int16{0, 2}, []int16{1, 3})) {
		t.Error("other joins are the same")
	}
}
