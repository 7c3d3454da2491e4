package balance

import (
	"math"
	"reflect"
	"testing"
)

// store holds configuration by topic, and stops accepting edits like a killed process.
type store struct {
	values map[string]map[string]string
	budget int
}

func newStore(budget int) *store {
	return &store{budget: budget, values: map[string]map[string]string{
		"":    {LeaderSide.RateKey(): "7"},
		"a.b": {LeaderSide.ReplicasKey(): "9:9,0:1", FollowerSide.ReplicasKey(): "*"},
		"c":   {},
	}}
}

func (s *store) topic(name string) map[string]string { return s.values[name] }

func (s *store) apply(edits []Edit) {
	for _, e := range edits[:min(len(edits), s.budget)] {
		s.budget--
		if s.values[e.Topic][e.Key] = e.Value; e.Value == "" {
			delete(s.values[e.Topic], e.Key)
		}
	}
}

func (s *store) runRecord(t *testing.T) RunRecord {
	j, err := ReadRunRecord(s.values[""])
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func (s *store) begin(t *testing.T) {
	s.apply(s.runRecord(t).Claim("first", []int32{2}))
	s.apply(s.runRecord(t).Throttle(s.values[""], 100))
	s.apply(Begin([]Move{
		{ID: ID{Topic: "a.b", Partition: 0}, From: []int32{1, 2}, To: []int32{1, 3}},
		{ID: ID{Topic: "c", Partition: 4}, From: []int32{2}, To: []int32{3}},
	}, s.topic))
	s.apply(s.runRecord(t).Claim("second", []int32{2}))
	s.apply(s.runRecord(t).Throttle(s.values[""], 200))
}

func (s *store) end(t *testing.T) {
	s.apply(Release(s.runRecord(t).Moves, s.topic))
	s.apply(s.runRecord(t).Close(s.values[""]))
}

func TestRunIsUndoneAfterAKillAtAnyEdit(t *testing.T) {
	for budget, finished := 0, false; !finished; budget++ {
		s := newStore(budget)
		s.begin(t)
		s.end(t)
		finished, s.budget = s.budget > 0, math.MaxInt
		if j := s.runRecord(t); !j.Empty() && len(j.Owners) == 0 {
			t.Fatalf("after %d edits the run record has no owner", budget)
		}
		if s.end(t); !reflect.DeepEqual(s.values, newStore(0).values) {
			t.Fatalf("killed after %d edits: %v", budget, s.values)
		}
	}
}

func TestThrottlesSetDuringARunStay(t *testing.T) {
	s := newStore(math.MaxInt)
	s.begin(t)
	rateKey, listKey := FollowerSide.RateKey(), FollowerSide.ReplicasKey()
	if s.values[""][rateKey] != "200" || s.values["c"][listKey] != "4:3" || !s.runRecord(t).OwnedBy("second") {
		t.Fatal(s.values)
	}
	s.apply([]Edit{{"", rateKey, "5"}, {"c", listKey, "4:3, 1:1"}})
	if s.end(t); s.values[""][rateKey] != "5" || s.values["c"][listKey] != "1:1" {
		t.Fatal(s.values)
	}
}

func FuzzReadRunRecord(f *testing.F) {
	for _, seed := range []string{"owner.x", "leaving.01", "cordon.1.x2f", "rate.leader.5", "move.0.1-2.1-3..3.a.b", "move.0.1.x...t", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s := newStore(math.MaxInt)
		s.values[""] = map[string]string{RunRecordPrefix + text: ""}
		j, err := ReadRunRecord(s.values[""])
		if err != nil {
			return
		}
		if len(j.Moves) > 0 && len(j.Moves[0].To) == 0 {
			t.Fatal("accepted a move without a target")
		}
		if s.end(t); len(s.values[""]) > 0 {
			t.Fatalf("cannot be removed: %v", s.values[""])
		}
	})
}
