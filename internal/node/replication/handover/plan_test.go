package handover

import (
	"fmt"
	"testing"

	"weir/internal/node/metadata/image"
)

func ids(digits string) (out []int32) {
	for _, d := range digits {
		out = append(out, d-'0')
	}
	return out
}

func brokers(digits string) Brokers {
	set := Brokers{}
	for _, id := range ids(digits) {
		set[id] = true
	}
	return set
}

// replica is led by the first member of its ISR, with min.insync.replicas=2.
func replica(replicas, isr string, fault Fault) Replica {
	return Replica{Partition: &image.Partition{Replicas: ids(replicas), ISR: ids(isr), Leader: ids(isr)[0]}, MinISR: 2, Fault: fault}
}

func TestPlan(t *testing.T) {
	led := func(f Fault) Replica { return replica("123", "123", f) }
	followed := func(f Fault) Replica { return replica("213", "213", f) }
	alone := func(f Fault) Replica { return replica("1", "1", f) }
	mirror := led(Hung)
	mirror.SharedWriter = true
	for name, c := range map[string]struct {
		replicas []Replica
		metadata Fault
		silent   string
		healthy  string
		want     string // "fence", or the indexes of the released replicas
	}{
		"no fault":                   {[]Replica{led(Healthy)}, Healthy, "", "23", ""},
		"hung":                       {[]Replica{led(Hung), followed(Hung)}, Hung, "", "23", "fence"},
		"only metadata is full":      {[]Replica{led(Healthy)}, Full, "", "23", "fence"},
		"full without partitions":    {nil, Full, "", "23", "fence"},
		"empty single node":          {nil, Full, "", "", ""},
		"only RF 1":                  {[]Replica{alone(Full)}, Full, "", "23", ""},
		"RF 1 beside RF 3":           {[]Replica{alone(Hung), led(Hung), followed(Hung)}, Hung, "", "23", "12"},
		"all disks full":             {[]Replica{led(Full)}, Full, "", "", ""},
		"two disks slow":             {[]Replica{led(Slow)}, Slow, "", "3", ""},
		"one directory full":         {[]Replica{led(Healthy), led(Full)}, Healthy, "", "23", "1"},
		"one directory hung":         {[]Replica{alone(Healthy), led(Healthy), led(Hung)}, Healthy, "", "23", "2"},
		"one directory slow":         {[]Replica{led(Healthy), followed(Slow), led(Slow)}, Healthy, "", "23", "12"},
		"a hung leader must stay":    {[]Replica{alone(Hung), led(Healthy), led(Hung)}, Healthy, "", "23", "12"},
		"a hung mirror":              {[]Replica{led(Healthy), mirror}, Healthy, "", "23", "fence"},
		"metadata on the hung disk":  {[]Replica{led(Healthy), led(Hung)}, Hung, "", "23", "fence"},
		"slow at min ISR":            {[]Replica{replica("123", "12", Slow)}, Slow, "", "23", ""},
		"hung at min ISR":            {[]Replica{replica("123", "12", Hung)}, Hung, "", "23", "fence"},
		"last in sync":               {[]Replica{replica("123", "1", Hung)}, Hung, "", "23", ""},
		"one silent follower":        {[]Replica{led(Healthy)}, Healthy, "2", "23", ""},
		"cut off":                    {[]Replica{led(Healthy), followed(Healthy)}, Healthy, "23", "23", "fence"},
		"cut off in two steps":       {[]Replica{replica("123", "13", Healthy)}, Healthy, "23", "23", "fence"},
		"cut off, but leads nothing": {[]Replica{followed(Healthy)}, Healthy, "23", "23", ""},
		"cut off with RF 1":          {[]Replica{alone(Healthy), led(Healthy), followed(Healthy)}, Healthy, "23", "23", "1"},
		"cut off from some":          {[]Replica{led(Healthy), replica("124", "124", Healthy)}, Healthy, "23", "234", "0"},
		"followers have died":        {[]Replica{led(Healthy)}, Healthy, "23", "4", ""},
	} {
		for i := range c.replicas {
			c.replicas[i].ID.Partition = int32(i)
		}
		s := Situation{Self: 1, Replicas: c.replicas, Metadata: c.metadata, Active: brokers("234"), Silent: brokers(c.silent)}
		plan, got := s.Plan(brokers(c.healthy)), ""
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

func TestNeeded(t *testing.T) {
	leaderless := Replica{Partition: &image.Partition{Replicas: ids("123"), ELR: ids("1"), Leader: image.NoLeader}, Fault: Full}
	for name, c := range map[string]struct {
		replica Replica
		active  string
		want    int
	}{
		"others suffice":            {replica("123", "23", Slow), "23", 0},
		"slow beats unwritable":     {replica("123", "2", Slow), "2", 1},
		"hung would not help":       {replica("123", "2", Hung), "2", 0},
		"an election compares logs": {Replica{Partition: &image.Partition{Replicas: ids("123"), Leader: image.NoLeader}, Fault: Full}, "23", 1},
		"full still serves reads":   {leaderless, "", 1},
	} {
		s := Situation{Self: 1, Replicas: []Replica{c.replica}, Active: brokers(c.active)}
		if got := len(s.Needed()); got != c.want {
			t.Errorf("%s: needed by %d partitions", name, got)
		}
	}
}
