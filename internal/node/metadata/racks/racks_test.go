package racks

import (
	"testing"

	"weir/internal/common/config"
)

// Broker 9 has no rack.
var sites = map[int32]string{1: "a", 2: "a", 3: "b", 4: "b", 5: "c"}

func TestKeeps(t *testing.T) {
	for _, c := range []struct {
		min           int
		before, after []int32
		want          bool
	}{
		{1, []int32{1, 3}, []int32{1}, true},
		{2, []int32{1, 2, 3, 4}, []int32{1, 4}, true},
		{2, []int32{1, 2, 3, 4}, []int32{1, 2}, false},
		{2, []int32{1, 3, 5}, []int32{1, 5}, true},
		{2, []int32{1, 3}, []int32{1, 5}, true},
		{2, []int32{1, 2}, []int32{1}, true},
		{2, []int32{1, 3, 9}, []int32{1, 9}, false},
		{2, []int32{1, 9}, []int32{1}, true},
		{3, []int32{1, 3, 5}, []int32{1, 3}, false},
		{3, []int32{1, 3}, []int32{1, 5}, false},
	} {
		if got := New(c.min, false, sites).Keeps(c.before, c.after); got != c.want {
			t.Errorf("%d racks, from %v to %v: %t", c.min, c.before, c.after, got)
		}
	}
}

func TestParse(t *testing.T) {
	for _, c := range []struct {
		min, strict string
		on, accepts bool
	}{{"1", "true", false, true}, {"two", "true", false, true}, {" 2 ", "", true, true}, {"2", "TRUE", true, false}} {
		r := Parse(map[string]string{config.KeyMinRacks: c.min, config.KeyMinRacksStrict: c.strict}, sites)
		if r.On() != c.on || r.Accepts([]int32{1, 2, 9}) != c.accepts || !r.Accepts([]int32{1, 3}) {
			t.Errorf("%+v gives %+v", c, r)
		}
	}
}

func TestSurvivors(t *testing.T) {
	for _, c := range []struct {
		brokers []int32
		n       int
		worst   string
	}{{[]int32{1, 3, 5}, 2, "a"}, {[]int32{1, 3, 4}, 1, "b"}, {[]int32{1, 2, 3, 4}, 2, "a"}, {[]int32{1, 9}, 0, "a"}, {[]int32{9}, 0, ""}} {
		if n, worst := New(2, false, sites).Survivors(c.brokers); n != c.n || worst != c.worst {
			t.Errorf("%v: %d remain without %q", c.brokers, n, worst)
		}
	}
}
