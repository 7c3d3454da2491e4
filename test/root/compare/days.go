package compare

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// action is a kind of event. events_test.go carries them out.
type action string

const (
	calm     action = "calm"
	restart  action = "restart"
	kill     action = "kill"
	replace  action = "replace"
	roll     action = "rolling-restart"
	pause    action = "pause"
	cut      action = "cut"
	freeze   action = "frozen-disk"
	noQuorum action = "no-quorum"
	move     action = "throttled-move"
	grow     action = "new-topics"
)

// target names a node by its job at the start of a day.
type target string

const (
	leader     target = "leader"     // leads most partitions, and coordinates the groups and transactions
	follower   target = "follower"   // leads nothing
	controller target = "controller" // leads the quorum, and the second partition of each plain topic
)

type event struct {
	action action
	target target
	length time.Duration
}

// day is a list of events, each of which happens during the one before it.
type day []event

func listFixedDays() []day {
	days := []day{
		{{action: calm}},
		{{action: grow}},
		{{action: restart, target: leader}},
		{{action: roll}},
		{{action: kill, target: leader}},
		{{action: replace, target: leader}},
		{{action: move}},
		{{action: noQuorum, length: 15 * time.Second}},
		{{action: noQuorum, length: 15 * time.Second}, {action: grow}},
	}
	for _, outage := range listOutages() {
		days = append(days, day{outage})
	}
	return days
}

func listOutages() (outages []event) {
	for _, length := range []time.Duration{3 * time.Second, 500 * time.Millisecond, 15 * time.Second} {
		for _, a := range []action{cut, pause, freeze} {
			for _, node := range []target{leader, follower, controller} {
				outages = append(outages, event{a, node, length})
			}
		}
	}
	return outages
}

// listDays adds three combined days to the fixed ones: two with new topics, and one with an outage.
func listDays(seed uint64) []day {
	rng := rand.New(rand.NewPCG(seed, 0))
	days := listFixedDays()
	outages := listOutages()
	for _, inner := range []event{{action: grow}, {action: grow}, outages[rng.IntN(len(outages))]} {
		var choices []day
		for _, outer := range days {
			combined := day{outer[0], inner}
			isListed := slices.ContainsFunc(days, func(d day) bool { return slices.Equal(d, combined) })
			if len(outer) == 1 && canOverlap(outer[0], inner) && !isListed {
				choices = append(choices, combined)
			}
		}
		days = append(days, choices[rng.IntN(len(choices))])
	}
	return days
}

func canOverlap(outer, inner event) bool {
	switch {
	case outer.action == calm, outer.action == grow, outer.action == inner.action:
		return false
	case inner.action == grow:
		return true
	case outer.action == noQuorum:
		return inner.action != cut // the rig can only heal the whole network
	case outer.action == roll:
		return false // it has every node as its target
	}
	return outer.target != inner.target
}

func (d day) String() string {
	var names []string
	for _, e := range d {
		name := string(e.action)
		if e.target != "" {
			name += "-" + string(e.target)
		}
		if e.length > 0 {
			name += "-" + e.length.String()
		}
		names = append(names, name)
	}
	return strings.Join(names, "-with-")
}
