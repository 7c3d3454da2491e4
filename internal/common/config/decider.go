package config

import (
	"fmt"
	"slices"
	"strings"
)

// Decider says whose value of a broker key counts. It is empty for keys that Weir does not act on.
type Decider string

// The values of the table's column "decider".
const (
	ByNode       Decider = "node" // each node's own
	ByBroker     Decider = "broker"
	ByController Decider = "controller"
	ByAll        Decider = "all"     // both roles need the value
	ByShared     Decider = "shared"  // the controllers', and in part that of a broker that sets the key
	ByCluster    Decider = "cluster" // only a value that is stored for the cluster
)

// Agreement says whether the nodes that decide a key need the same value.
type Agreement string

// The values of the table's column "agree".
const (
	MayDiffer     Agreement = ""
	ShouldAgree   Agreement = "should"  // otherwise the behaviour depends on which node leads
	MustAgree     Agreement = "must"    // otherwise data or access is at risk
	HighestIsSafe Agreement = "highest" // MustAgree, with an order
	LowestIsSafe  Agreement = "lowest"
)

// Partitions is the Key.CreatesKey that stands for the number of partitions.
const Partitions = "partitions"

// Protects reports whether a wrong value puts data or access at risk.
func (a Agreement) Protects() bool { return a != MayDiffer && a != ShouldAgree }

func (k *Key) checkDecider() error {
	switch {
	case k.Scope != ScopeBroker || !k.Honoured:
		if k.Decider != "" || k.Agreement != MayDiffer {
			return fmt.Errorf("%s: the columns decider and agree are for honoured broker keys", k.Name)
		}
	case !slices.Contains([]Decider{ByNode, ByBroker, ByController, ByAll, ByShared, ByCluster}, k.Decider):
		return fmt.Errorf("%s: unknown value %q in the column decider", k.Name, k.Decider)
	case !slices.Contains([]Agreement{MayDiffer, ShouldAgree, MustAgree, HighestIsSafe, LowestIsSafe}, k.Agreement),
		k.Decider == ByNode && k.Agreement != MayDiffer:
		return fmt.Errorf("%s: invalid value %q in the column agree", k.Name, k.Agreement)
	}
	return nil
}

// Normalize returns a broker key's value in canonical form, and in the unit of the key's first synonym.
func (k *Key) Normalize(raw string) string {
	value := *canonical(k, raw)
	if k.Type == TypeList && strings.HasPrefix(k.Valid, "[") { // a set of choices, in any order
		return strings.Join(slices.Sorted(strings.SplitSeq(value, ",")), ",")
	}
	if len(k.Synonyms) == 1 {
		return value
	}
	for _, topicKey := range Keys(ScopeTopic) {
		if i := slices.Index(topicKey.Synonyms, k.Name); i >= 0 {
			return topicSynonyms(topicKey.Name)[i].convert(topicKey.Name, value)
		}
	}
	return value
}

// Annotate returns a message about a key with the place that sets it, and without what a config provider has supplied.
func (s *Static) Annotate(key, message string) string {
	set := s.settings[key]
	return place(set.file, set.line) + printable(set.redact(message))
}
