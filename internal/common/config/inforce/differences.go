package inforce

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"weir/internal/common/config"
)

// Role is one of a node's process.roles.
type Role string

// The roles.
const (
	Broker     Role = "broker"
	Controller Role = "controller"
)

// deciders returns the roles whose files count for the whole cluster.
func deciders(k *config.Key) []Role {
	return map[config.Decider][]Role{
		config.ByBroker: {Broker}, config.ByController: {Controller}, config.ByShared: {Controller}, config.ByAll: {Broker, Controller},
	}[k.Decider]
}

// Group is the nodes that have one value.
type Group struct {
	Setting // of the first node
	Nodes   []int32
	stored  []int32 // those that have it from StoredForNode
	written bool    // not all have it as their default
}

// GroupByValue groups the nodes of a role by their effective value of a key. The largest group comes first.
func GroupByValue(nodes []Node, role Role, name string) (groups []Group) {
	for _, n := range nodes {
		s, known := n.Effective(name)
		if !known || role == Broker && !n.Broker || role == Controller && !n.Controller {
			continue
		}
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Value == s.Value })
		if i < 0 {
			i, groups = len(groups), append(groups, Group{Setting: s})
		}
		g := &groups[i]
		g.Nodes, g.written = append(g.Nodes, n.ID), g.written || s.Source != Default
		if s.Source == StoredForNode {
			g.stored = append(g.stored, n.ID)
		}
	}
	slices.SortStableFunc(groups, func(a, b Group) int { return len(b.Nodes) - len(a.Nodes) })
	return groups
}

// Difference is a key on which the nodes that decide it should agree, and do not.
type Difference struct {
	Key    *config.Key
	Role   Role
	Groups []Group // the largest first, and of equal ones the safest
}

// FindDifferences compares the nodes' effective values. It leaves out defaults that merely differ between versions.
func FindDifferences(nodes []Node) (found []Difference) {
	for _, k := range config.Keys(config.ScopeBroker) {
		if k.Agreement == config.MayDiffer || k.Name != k.Synonyms[0] {
			continue
		}
		for _, role := range deciders(k) {
			groups := GroupByValue(nodes, role, k.Name)
			if len(groups) > 1 && slices.ContainsFunc(groups, func(g Group) bool { return g.written }) {
				slices.SortStableFunc(groups, func(a, b Group) int { return cmp.Or(len(b.Nodes)-len(a.Nodes), compareSafety(k, b.Value, a.Value)) })
				found = append(found, Difference{k, role, groups})
				break
			}
		}
	}
	return found
}

// Best returns the safest of the values, or the most common one if none is safer.
func (d Difference) Best() Setting {
	return slices.MaxFunc(d.Groups, func(a, b Group) int { return compareSafety(d.Key, a.Value, b.Value) }).Setting
}

// Commands returns the commands that give all nodes the best value, and none for a key that needs a restart.
func (d Difference) Commands() []string {
	best := d.Best().Value
	commands := setForCluster(d.Key, best) // first, so that no file's value is uncovered
	for _, g := range d.Groups {
		for _, id := range g.stored {
			if commands != nil && g.Value != best {
				commands = append(commands, fmt.Sprintf("weir cluster unset %s --broker %d", d.Key.Name, id))
			}
		}
	}
	return commands
}

// compareSafety is positive if a is safer than b, and 0 for a key without an order.
func compareSafety(k *config.Key, a, b string) int {
	return map[config.Agreement]int{config.HighestIsSafe: 1, config.LowestIsSafe: -1}[k.Agreement] * cmp.Compare(magnitude(a), magnitude(b))
}

// magnitude orders booleans and limits. A negative limit means none.
func magnitude(value string) int64 {
	n, _ := strconv.ParseInt(value, 10, 64) // false counts as 0
	if n < 0 || value == "true" {
		return math.MaxInt64
	}
	return n
}
