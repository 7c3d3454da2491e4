package helmhook

import (
	"fmt"
	"slices"
	"strings"
)

// cluster is one observation of a release.
type cluster struct {
	pods     []pod // by node id, including those that do not exist
	voters   int   // the first pods
	revision string
}

type pod struct {
	id       int32
	name     string
	uid      string
	revision string // empty if the pod does not exist or is being deleted
	ready    bool   // according to Kubernetes, which is some seconds behind
	node     *node  // nil if it does not respond
	problem  string // why it is not healthy
}

func (p pod) inSync() bool        { return p.node != nil && p.node.inSync }
func (p pod) hasLeader() bool     { return p.node != nil && p.node.hasLeader }
func (p pod) healthy() bool       { return p.ready && p.inSync() && p.hasLeader() }
func (p pod) silent() bool        { return p.node == nil }
func (p pod) unreachable() bool   { return p.ready && p.silent() }
func (p pod) hidesReplicas() bool { return p.node != nil && p.node.hidden != nil }
func (p pod) String() string      { return p.name }

func filter(pods []pod, keep func(pod) bool) []pod {
	return slices.DeleteFunc(slices.Clone(pods), func(p pod) bool { return !keep(p) })
}

func listProblems(pods []pod) string {
	var list []string
	for _, p := range pods {
		list = append(list, fmt.Sprintf("%s (%s)", p.name, p.problem))
	}
	return strings.Join(list, ", ")
}

type action int

const (
	wait   action = iota
	evict         // a healthy pod, through the disruption budget, so that a drain cannot stop another at the same time
	repair        // delete unhealthy pods, whose eviction the budget may refuse
	finish
)

type step struct {
	action action
	pods   []pod
	reason string // for wait
}

func (c cluster) outdated() []pod {
	return filter(c.pods, func(p pod) bool { return p.revision != "" && p.revision != c.revision })
}

// nextStep replaces unhealthy pods first. A healthy pod stops only while all others are healthy, so a revision that does not work
// gets no further than one pod.
func (c cluster) nextStep() step {
	outdated, unhealthy := c.outdated(), filter(c.pods, func(p pod) bool { return !p.healthy() })
	switch {
	case len(unhealthy) > 0:
		return c.planRepair(unhealthy)
	case len(outdated) == 0:
		return step{action: finish}
	}
	next := outdated[len(outdated)-1]
	if risks := c.stopRisks(next); risks != "" {
		return step{reason: risks}
	}
	return step{action: evict, pods: []pod{next}}
}

func (c cluster) planRepair(unhealthy []pod) step {
	reason := "not healthy: " + listProblems(unhealthy)
	if slices.ContainsFunc(c.pods, pod.unreachable) { // then silence does not show that a pod is down
		return step{reason: reason}
	}
	broken := filter(c.outdated(), func(p pod) bool { return !p.ready && !p.inSync() && !c.isSaferUnchanged(p) })
	if down := filter(broken, pod.silent); len(down) > 0 {
		return step{action: repair, pods: down}
	}
	// Voters that all run and still have no leader need the new settings to find each other.
	deadlocked := !slices.ContainsFunc(c.pods, pod.hasLeader) && !slices.ContainsFunc(c.voterPods(), pod.silent)
	for _, p := range slices.Backward(broken) {
		risks := c.stopRisks(p)
		if risks == "" || deadlocked {
			return step{action: repair, pods: []pod{p}}
		}
		reason += "; " + risks
	}
	return step{reason: reason}
}

func (c cluster) voterPods() []pod { return c.pods[:min(c.voters, len(c.pods))] }

// isSaferUnchanged reports whether the new revision looks worse than that of a broken pod, which may only have crashed once.
func (c cluster) isSaferUnchanged(broken pod) bool {
	works := func(revision string) bool {
		return slices.ContainsFunc(c.pods, func(p pod) bool { return p.revision == revision && p.ready })
	}
	updated := filter(c.pods, func(p pod) bool { return p.revision == c.revision })
	if len(updated) == 0 || works(c.revision) {
		return false
	}
	return works(broken.revision) || len(filter(updated, pod.silent)) == len(updated)
}
