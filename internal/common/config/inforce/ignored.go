package inforce

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
)

// Ignored is a line of some nodes' files that is not in force.
type Ignored struct {
	Key    *config.Key
	Nodes  []int32
	Line   Setting
	Winner Setting
	Role   Role // of the nodes that have Winner; empty if the line loses on its own node
}

// FindIgnored returns the lines of the nodes' files that lose to another value.
func FindIgnored(nodes []Node) (found []Ignored) {
	for _, n := range nodes {
		for _, name := range slices.Sorted(maps.Keys(n.Values[File])) {
			x, loses := judge(n, name, nodes)
			if !loses {
				continue
			}
			same := func(o Ignored) bool { return o.Line == x.Line && o.Winner == x.Winner && o.Role == x.Role }
			if i := slices.IndexFunc(found, same); i >= 0 {
				found[i].Nodes = append(found[i].Nodes, n.ID)
			} else {
				found = append(found, x)
			}
		}
	}
	return found
}

func judge(n Node, name string, nodes []Node) (x Ignored, loses bool) {
	k, _, known := config.BaseKey(name)
	if !known || !k.Honoured || k.DynamicOnly { // the start warns of these
		return x, false
	}
	x = Ignored{Key: k, Nodes: []int32{n.ID}, Line: newSetting(name, n.Values[File][name], File)}
	// Apache Kafka's sample file for controllers repeats defaults of brokers.
	if k.Decider == config.ByBroker && !n.Broker && isDefault(k, x.Line.Value) {
		return x, false
	}
	if x.Winner, known = n.Effective(name); known && x.Winner.Value != x.Line.Value {
		return x, true
	}
	builtIn := config.Synonym{Name: name, Value: new(n.Values[Default][name]), Source: config.SourceDefault}
	if config.IsBuiltInMinISR(builtIn) {
		return x, true
	}
	for _, role := range deciders(k) {
		// If only some nodes of the role have the value, FindDifferences reports that.
		groups := GroupByValue(nodes, role, name)
		if len(groups) > 0 && !slices.ContainsFunc(groups, func(g Group) bool { return g.Value == x.Line.Value }) {
			x.Winner, x.Role = Difference{k, role, groups}.Best(), role
			return x, true
		}
	}
	return x, false
}

func isDefault(k *config.Key, value string) bool { return defaultOf(k) == value }

// defaultOf returns the normalized default of a key or its synonyms, or "" if there is none.
func defaultOf(k *config.Key) string {
	for _, name := range k.Synonyms {
		if s, _ := config.Lookup(config.ScopeBroker, name); s.Default != nil {
			return s.Normalize(*s.Default)
		}
	}
	return ""
}

// IsAsSafeAsDefault reports whether a value protects at least as well as the default in the table of keys.
// It is false for a key without an order.
func IsAsSafeAsDefault(k *config.Key, raw string) bool {
	hasOrder := k.Agreement == config.HighestIsSafe || k.Agreement == config.LowestIsSafe
	return hasOrder && compareSafety(k, k.Normalize(raw), defaultOf(k)) >= 0
}

// Unprotected reports whether the line asks for a protection, while a weaker default is in force.
func (x Ignored) Unprotected() bool {
	return x.Key.Agreement.Protects() && isDefault(x.Key, x.Winner.Value) && compareSafety(x.Key, x.Line.Value, x.Winner.Value) >= 0
}

// Reason says what wins over the line.
func (x Ignored) Reason() string {
	switch {
	case x.Winner.Source == Topic:
		return fmt.Sprintf("it applies only when %s is created, and that topic has %s=%s", x.Key.Creates, x.Key.CreatesKey, x.Winner.Text)
	case x.Role != "" && (x.Key.Decider == config.ByShared || x.Key.Decider == config.ByAll):
		return fmt.Sprintf("it applies only in part, because the %ss act on this key too, and have %s", x.Role, x.Winner)
	case x.Role != "":
		return fmt.Sprintf("the %ss decide this key, and have %s", x.Role, x.Winner)
	case x.Winner.Value == x.Line.Value:
		return "the cluster has stored the built-in default, which falls to 1 for topics with fewer than three replicas"
	case x.Winner.Source == File:
		return fmt.Sprintf("%s in the same file takes precedence", x.Winner)
	case x.Winner.Source == Default:
		return "only a value that is stored for the cluster counts, and there is none"
	}
	return fmt.Sprintf("%s is stored for the %s, and takes precedence over the file", x.Winner, x.Winner.Source)
}

// Commands returns the commands that put the line in force, without flags for the connection. If there are none, Edit applies.
func (x Ignored) Commands() (commands []string) {
	switch {
	case x.Winner.Source == Topic && x.Key.CreatesKey != config.Partitions:
		return []string{fmt.Sprintf("weir configs --alter --topic %s --add-config %s", x.Key.Creates,
			escape.ShellWord(x.Key.CreatesKey+"="+x.Line.Value))}
	case x.Role == "" && x.Winner.Source == StoredForNode:
		for _, id := range x.Nodes { // removing the value could uncover the cluster's
			commands = append(commands, fmt.Sprintf("weir cluster set %s --broker %d",
				escape.ShellWord(x.Winner.Name+"="+x.Line.Value), id))
		}
		return commands
	case x.Role == "" && x.Winner.Source == StoredForCluster && x.Key.Agreement == config.MayDiffer:
		// other nodes keep their own files' values
		return []string{"weir cluster unset " + escape.ShellWord(x.Winner.Name)}
	case x.Role == "" && x.Winner.Source == File, x.Winner.Source == StoredForNode:
		return nil
	}
	return setForCluster(x.Key, x.Line.Value)
}

// Edit says how to put the line in force where no command does.
func (x Ignored) Edit() string {
	switch {
	case x.Winner.Source == Topic:
		return "that needs a new cluster, because added partitions would hide the stored state"
	case x.Role == "":
		return fmt.Sprintf("remove %s from the file, and restart the node", x.Winner.Name)
	case x.Winner.Source == StoredForNode:
		return fmt.Sprintf("change the value that is stored for each %s", x.Role)
	}
	return fmt.Sprintf("put it in the files of all %ss, and restart them one at a time", x.Role)
}

func setForCluster(k *config.Key, value string) []string {
	if first, _ := config.Lookup(config.ScopeBroker, k.Synonyms[0]); first.Update == config.ClusterWide {
		return []string{"weir cluster set " + escape.ShellWord(first.Name+"="+value)}
	}
	return nil
}
