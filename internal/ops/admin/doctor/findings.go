package doctor

import (
	"fmt"
	"slices"

	"weir/internal/ops/cli"
)

// Severity is how bad a finding is.
type Severity int

const (
	// Advice is something that could be better.
	Advice Severity = iota
	// Risk is something that the next failure makes bad.
	Risk
	// Broken is something that clients suffer from now.
	Broken
)

func (s Severity) String() string { return [...]string{"advice", "risk", "broken"}[s] }

// Finding is one cause.
type Finding struct {
	Severity Severity
	Title    string
	Why      string
	Cures    []Cure // the cheapest first
	// Nodes are those that are out of service or out of sync, if the finding gives the cause of that or is an effect of it.
	Nodes []int32
	// Imminent is set if clients do not suffer yet, whatever the severity.
	Imminent bool

	incomplete       bool // a part of the cluster was not examined
	namesEffectsOnly bool // its effects need no explanations of their own
}

// Cure is a way to mend a finding.
type Cure struct {
	What    string
	Cost    string // what it costs or loses; "" for nothing
	Command string // ready to paste; "" when a person has to do it

	LosesData bool // it gives up records or offsets, which Cost names
}

// Check runs all checks; the worst comes first.
func Check(c *Cluster) []Finding { return arrange(merge(diagnose(c), incomplete(c))) }

// arrange puts findings and their fixes in order.
func arrange(found []Finding) []Finding {
	for i := range found {
		found[i].Cures = orderFixes(found[i].Cures)
	}
	slices.SortStableFunc(found, worstFirst)
	return found
}

// incomplete keeps a cluster from passing for healthy when a part of it could not be read.
func incomplete(c *Cluster) []Finding {
	if len(c.Unread) == 0 {
		return nil
	}
	cure := "fix any other finding, check that this client may describe everything, and run weir doctor again"
	if c.ControllersOnly {
		cure = "run weir doctor with --bootstrap-server"
	} else if c.Unauthorized {
		cure = "run weir doctor as a super user, or with DESCRIBE and DESCRIBE_CONFIGS on the cluster and all topics, " +
			"READ on all topics, and DESCRIBE on all groups and transactional ids"
	}
	var nodes []int32
	for _, what := range c.Unread {
		if c.unreadFrom[what] == nil {
			nodes = nil
			break
		}
		nodes = append(nodes, c.unreadFrom[what]...)
	}
	return []Finding{{
		Severity: Risk,
		Title:    "the examination is incomplete, so faults may have been missed",
		Nodes:    nodes,
		Why:      "not examined: " + some(c.Unread),
		Cures:    []Cure{{What: cure}},

		incomplete: true,
	}}
}

func diagnose(c *Cluster) []Finding {
	if len(c.OtherClusters) > 0 {
		return separateClusters(c)
	}
	if c.Quorum.Twins != "" { // the other cluster's brokers look dead from here, and the usual advice would destroy their data
		return twinClusters(c)
	}
	if c.Quorum.Lost { // the state of partitions is out of date, and no command could change it; a disk may be the cause
		return slices.Concat(noQuorum(c), stalledDisks(c), fullDisks(c), failedDirs(c), slowBrokers(c))
	}
	if len(c.Disputes) > 0 { // advice drawn from one broker's view could destroy the other's data
		cause := unequalAccess(c) // then some brokers hide topics from this client
		if len(cause) == 0 {
			cause = disputedMetadata(c)
		}
		cause[0].Severity = Broken
		return slices.Concat(cause, stalledDisks(c), fullDisks(c), failedDirs(c), slowBrokers(c))
	}
	var out []Finding
	for _, check := range checks {
		out = merge(out, check(c))
	}
	rules := slices.Concat(lossRules, warningRules, recordRules, groupRules, clientRules, errorRules,
		tierNoticeRules, mirrorNoticeRules, rackNoticeRules, runawayRules, syncRules, slowedRules, progressRules)
	for _, rule := range rules {
		out = merge(out, rule.check(c))
	}
	if !slices.ContainsFunc(out, Finding.Unhealthy) {
		out = slices.Concat(out, unexplained(c), repeatedWarnings(c))
	}
	return out
}

func worstFirst(a, b Finding) int { return b.danger() - a.danger() }

func (f Finding) danger() int {
	if f.Imminent {
		return 2*int(f.Severity) - 1
	}
	return 2 * int(f.Severity)
}

// maxSimilar is how many findings of one check are shown in full.
const maxSimilar = 8

// shorten keeps the worst findings of one check, and sums up the others in one.
func shorten(found []Finding) []Finding {
	if len(found) <= maxSimilar+1 {
		return found
	}
	slices.SortStableFunc(found, worstFirst)
	rest := found[maxSimilar:]
	var titles []string
	var nodes []int32
	for _, f := range rest {
		titles, nodes = append(titles, f.Title), append(nodes, f.Nodes...)
	}
	return append(found[:maxSimilar], Finding{
		Severity: rest[0].Severity, Title: fmt.Sprintf("%d more findings like: %s", len(rest), rest[0].Title), Why: some(titles),
		Cures: []Cure{{What: "fix those that are shown, and run weir doctor again"}}, Nodes: nodes, Imminent: rest[0].Imminent,
	})
}

// some names the first few of many.
func some[T any](list []T) string { return cli.Some(list) }

func verbFor(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}
