package group

import (
	"regexp"
	"strings"
	"testing"

	"weir/internal/node/coordinator/group/consumer"
)

func (s *sim) lookUp(q *consumer.Resolve) *consumer.Lookup {
	found := &consumer.Lookup{Version: s.image.Offset, TimestampMs: s.now.UnixMilli(), MaxBatch: 1 << 20, Results: map[string]consumer.Matches{}}
	for _, text := range q.Regexes {
		var names []string
		re := regexp.MustCompile(`^(?:` + text + `)$`)
		for t := range s.image.Topics() {
			if re.MatchString(t.Name) {
				names = append(names, t.Name)
			}
		}
		found.Results[text] = consumer.Matches{All: names, Visible: names}
	}
	return found
}

// A failover may keep any prefix of results that are split over batches. The group's topics, and so their hash, stay
// the same here, so nothing else would start an epoch.
func TestSplitLookupResultsSurviveAFailover(t *testing.T) {
	for kept := range 4 {
		s := newSim()
		s.runScript(t, "topic t partitions=3; beat a regex=t; beat a; beat b regex=t+; beat c regex=t.*; after 11s; hold-lookups; beat a")
		found := s.lookUp(s.lookups[0])
		found.MaxBatch = 200
		r := s.core.RegexResolved(s.now0(), "g", found)
		if r.Atomic || len(r.Records) != 3 {
			t.Fatalf("%d records, atomic %t", len(r.Records), r.Atomic)
		}
		s.step(func(Step) Result { return Result{Records: r.Records[:kept]} })
		s.holdLookups = false
		s.runScript(t, "restart; after 11s"+strings.Repeat("; beat a own=none; beat b own=none; beat c own=none", 3))
		for _, id := range []string{"a", "b", "c"} {
			if len(s.has[id]) == 0 {
				t.Errorf("with %d records kept, member %s has no partitions", kept, id)
			}
		}
	}
}

func TestLookupIsRepeatedAfterItsAppendFailed(t *testing.T) {
	for _, script := range []string{
		"hold-lookups; beat a regex=t.",
		"beat a regex=t.; beat a; topic t2 partitions=1; after 11s; hold-lookups; beat a",
	} {
		s := newSim()
		s.runScript(t, "topic t1 partitions=1; "+script)
		got := s.runScript(t, "refuse; finish-lookups; beat a")
		if n := strings.Count(got, "looked up"); n != 1 || !strings.Contains(got, "append refused") {
			t.Errorf("want one lookup, whose append fails, and then a pause:\n%s", got)
		}
		s.runScript(t, "after 11s; beat a; beat a")
		if got, want := len(s.has["a"]), s.image.NumTopics(); got != want {
			t.Errorf("the member has %d of %d topics", got, want)
		}
	}
}

// After a load, one record says how old all results are.
func TestSplitLookupIsCompletedAfterAFailover(t *testing.T) {
	for kept := range 4 {
		s := newSim()
		s.runScript(t, "topic t1 partitions=1; topic u1 partitions=1; beat a regex=t.; beat b regex=u.; after 11s; beat a")
		s.runScript(t, "topic t2 partitions=1; topic u2 partitions=1; after 11s; hold-lookups; beat a; beat b")
		found := s.lookUp(s.lookups[0])
		found.MaxBatch = 200
		r := s.core.RegexResolved(s.now0(), "g", found)
		if r.Atomic || len(r.Records) != 3 {
			t.Fatalf("%d records, atomic %t", len(r.Records), r.Atomic)
		}
		s.step(func(Step) Result { return Result{Records: r.Records[:kept]} })
		s.holdLookups = false
		s.runScript(t, "restart; after 11s"+strings.Repeat("; beat a own=none; beat b own=none", 3))
		if a, b := len(s.has["a"]), len(s.has["b"]); a != 2 || b != 2 {
			t.Errorf("with %d records kept, the members read %d and %d topics, want 2 each", kept, a, b)
		}
	}
}
