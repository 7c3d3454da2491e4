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
	slow     action = "slow"
	noQuorum action = "no-quorum"
	move     action = "throttled-move"
	grow     action = "new-topics"
	backfill action = "backfill"
	fill     action = "runaway-topic"
	rush     action = "login-rush"
	giveBack action = "leaders-return"
)

// target names a node by its job at the start of a day.
type target string

const (
	leader     target = "leader"     // leads most partitions, and coordinates the groups and transactions
	follower   target = "follower"   // leads nothing
	controller target = "controller" // leads the quorum, and the second partition of each plain topic

	onlyController target = "only-controller" // is the only voter of two nodes, and leads no partition
)

// layout is a kind of cluster.
type layout struct {
	nodes int
	// rebalances gives leaderships back automatically, as by default. Most days choose the leaders themselves.
	rebalances bool
}

var (
	oneNode     = layout{nodes: 1}
	twoNodes    = layout{nodes: 2}
	threeNodes  = layout{nodes: 3}
	rebalancing = layout{nodes: 3, rebalances: true}
)

const (
	tinyOutage  = 500 * time.Millisecond // shorter than any failover
	briefOutage = 3 * time.Second        // Weir replaces a leader, and Apache Kafka waits
	usualOutage = 15 * time.Second       // both replace it
	slowSpell   = 20 * time.Second       // Weir names a slow broker, and drains it
	longOutage  = 45 * time.Second       // the clients' requests time out too
)

type event struct {
	action action
	target target
	length time.Duration
}

// day is a list of events, each of which happens during the one before it.
type day []event

// listFixedDays returns the days of every comparison. Those of one layout are adjacent, so that they share a cluster.
func listFixedDays() []day {
	return []day{
		{{action: rush}},
		{{pause, onlyController, longOutage}},
		{{action: giveBack}},
		{{cut, leader, longOutage}},
		{{cut, leader, briefOutage}},
		{{cut, leader, tinyOutage}},
		{{cut, controller, usualOutage}},
		{{pause, leader, usualOutage}},
		{{pause, leader, briefOutage}},
		{{pause, follower, briefOutage}},
		{{freeze, leader, usualOutage}},
		{{freeze, controller, briefOutage}},
		{{slow, leader, slowSpell}},
		{{restart, leader, usualOutage}},
		{{action: kill, target: leader}},
		{{action: replace, target: leader}},
		{{action: roll}},
		{{action: move}},
		{{action: grow}},
		{{action: fill, length: usualOutage}},
		{{action: backfill}, {pause, leader, briefOutage}},
		{{action: noQuorum, length: usualOutage}, {action: grow}},
	}
}

// listEvents returns what can happen to three nodes, apart from a long outage.
func listEvents() []event {
	return append(listOutages(),
		event{action: calm}, event{action: grow}, event{action: roll}, event{action: move},
		event{action: restart, target: leader}, event{action: kill, target: leader},
		event{action: replace, target: leader}, event{action: noQuorum, length: usualOutage})
}

func listOutages() (outages []event) {
	for _, length := range []time.Duration{briefOutage, tinyOutage, usualOutage} {
		for _, a := range []action{cut, pause, freeze} {
			for _, node := range []target{leader, follower, controller} {
				outages = append(outages, event{a, node, length})
			}
		}
	}
	return outages
}

// listDays adds two combined days to the fixed ones: one with new topics, and one with an outage.
func listDays(seed uint64) []day {
	rng := rand.New(rand.NewPCG(seed, 0))
	days := listFixedDays()
	outages := listOutages()
	for _, inner := range []event{{action: grow}, outages[rng.IntN(len(outages))]} {
		var choices []day
		for _, outer := range listEvents() {
			if combined := (day{outer, inner}); canOverlap(outer, inner) && !combined.isAmong(days) {
				choices = append(choices, combined)
			}
		}
		days = append(days, choices[rng.IntN(len(choices))])
	}
	return days
}

// listAllDays also has a day for each event that the usual comparison leaves out.
func listAllDays(seed uint64) []day {
	days := listDays(seed)
	for _, e := range listEvents() {
		if d := (day{e}); !d.isAmong(days) {
			days = append(days, d)
		}
	}
	return days
}

// isCutOrPause reports whether the day also runs with early detection off.
func (d day) isCutOrPause() bool {
	return len(d) == 1 && (d[0].action == cut || d[0].action == pause)
}

func (d day) isAmong(days []day) bool {
	return slices.ContainsFunc(days, func(other day) bool { return slices.Equal(d, other) })
}

func (d day) findLayout() layout {
	switch {
	case d[0].action == rush:
		return oneNode
	case d[0].target == onlyController:
		return twoNodes
	case d[0].action == giveBack:
		return rebalancing
	}
	return threeNodes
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
