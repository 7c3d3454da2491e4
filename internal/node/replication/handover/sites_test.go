package handover

import (
	"fmt"
	"testing"

	"weir/internal/node/metadata/racks"
)

func TestCutBetweenSites(t *testing.T) {
	sites := map[int32]string{1: "a", 2: "a", 3: "b", 4: "b", 5: "c"}
	both := []Replica{replica("1234", "1234", Healthy), replica("3412", "3412", Healthy)}
	one := func(replicas, isr string) []Replica { return []Replica{replica(replicas, isr, Healthy)} }
	for name, c := range map[string]struct {
		self     int32
		replicas []Replica
		silent   string
		waited   Ticks
		strict   bool
		want     string // "fence", or the indexes of the released replicas
	}{
		"the later name yields":            {3, both, "12", 0, false, "fence"},
		"also if it only follows":          {4, both[:1], "12", 0, false, "fence"},
		"or has to keep another partition": {3, append(one("3", "3"), both...), "12", 0, false, "12"},
		"the earlier name waits":           {1, both, "34", SiteTimeout - 1, false, ""},
		"but not for ever":                 {1, both, "34", SiteTimeout, false, "fence"},
		"a strict cluster waits":           {3, both, "12", SiteTimeout, true, ""},
		"not to a site that is behind":     {3, one("3412", "34"), "12", SiteTimeout, false, ""},
		"but to one that is half in sync":  {3, one("3412", "31"), "12", 0, false, "fence"},
		"nor to one replica":               {3, one("341", "341"), "12", SiteTimeout, false, ""},
		"one replica yields in its turn":   {1, one("134", "134"), "34", 0, false, ""},
		"one broker of the other site":     {3, both, "1", SiteTimeout, false, ""},
		"three sites do without a link":    {3, one("315", "315"), "1", SiteTimeout, false, ""},
		"one of three yields at once":      {1, one("135", "135"), "35", 0, true, "fence"},
		"an isolated broker does too":      {1, both, "234", 0, true, "fence"},
	} {
		replicas := append([]Replica(nil), c.replicas...)
		for i := range replicas {
			replicas[i].ID.Partition = int32(i)
		}
		others := brokers("12345")
		delete(others, c.self)
		s := Situation{
			Self: c.self, Replicas: replicas, Active: others, Silent: brokers(c.silent), Racks: racks.New(2, c.strict, sites), Waited: c.waited,
		}
		plan, got := s.Plan(others), ""
		if plan.Fence {
			got = "fence"
		}
		for _, id := range plan.Release {
			got += fmt.Sprint(id.Partition)
		}
		if got != c.want || got != "" && !s.Troubled() {
			t.Errorf("%s: plan %q, want %q; troubled: %t", name, got, c.want, s.Troubled())
		}
	}
}

func TestBadDiskInTheOtherSite(t *testing.T) {
	for _, c := range []struct {
		fault         Fault
		strict, fence bool
	}{{Slow, false, false}, {Hung, false, true}, {Hung, true, false}} {
		rule := racks.New(2, c.strict, map[int32]string{1: "a", 2: "a", 3: "b"})
		s := Situation{Self: 3, Replicas: []Replica{replica("123", "123", c.fault)}, Active: brokers("12"), Racks: rule}
		if plan := s.Plan(brokers("12")); plan.Fence != c.fence || len(plan.Release) > 0 {
			t.Errorf("%+v: %+v", c, plan)
		}
	}
}
