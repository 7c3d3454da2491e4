package helmhook

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// node is what a pod reports on its metrics port.
type node struct {
	inSync     bool
	hasLeader  bool // of the quorum
	partitions int  // in the whole cluster
	offline    int  // replicas in failed directories
	drained    bool
	incomplete bool  // some replica lacks its oldest segments
	damaged    bool  // some replica has a damaged segment
	hidden     error // why hosts and leads are unknown
	hosts      map[client.Partition]bool
	leads      map[client.Partition]isr
}

// isr is a partition's state at its leader. The metrics count the members, but do not name them.
type isr struct {
	replicas, size  int
	atMin, underMin bool
}

// hasNoSpare reports whether the partition needs all its replicas, so that no wait makes a restart harmless.
func (s isr) hasNoSpare() bool { return s.atMin && s.size == s.replicas }

// need returns the effective min.insync.replicas, or a value that is equivalent for the loss of one member.
func (s isr) need() int {
	if s.atMin || s.underMin {
		return s.size
	}
	return s.size - 1
}

func (p pod) hosts(name client.Partition) bool { return p.node != nil && p.node.hosts[name] }

func (c cluster) eachPartition(visit func(name client.Partition, leader pod, state isr)) {
	for _, p := range c.pods {
		if p.silent() {
			continue
		}
		for _, name := range slices.SortedFunc(maps.Keys(p.node.leads), client.Partition.Compare) {
			visit(name, p, p.node.leads[name])
		}
	}
}

// stopRisks returns the objections of weir safe-to-stop, except the unavoidable ones, or "".
func (c cluster) stopRisks(stopping pod) string {
	if hiding := filter(c.pods, pod.hidesReplicas); len(hiding) > 0 {
		return fmt.Sprintf("%s: %v", hiding[0], hiding[0].node.hidden)
	}
	model := doctor.Cluster{Quorum: doctor.Quorum{Leader: -1, Lost: !slices.ContainsFunc(c.pods, pod.hasLeader)}}
	for _, p := range c.pods {
		model.Brokers = append(model.Brokers, p.describeBroker())
		if c.hasSpareVoter() && int(p.id) < c.voters {
			model.Quorum.Voters = append(model.Quorum.Voters, doctor.Voter{ID: p.id, Stalled: !p.hasLeader()})
		}
	}
	c.eachPartition(func(name client.Partition, leader pod, state isr) {
		if !stopping.hosts(name) || state.hasNoSpare() {
			return
		}
		partition := c.describePartition(name, leader, state, stopping)
		model.Topics = append(model.Topics, admin.Topic{Name: name.Topic, MinInSync: state.need(), Partitions: []admin.Partition{partition}})
	})
	if risks := model.RisksWithout(stopping.id); len(risks) > 0 {
		return fmt.Sprintf("without %s, %s", stopping, strings.Join(risks, "; "))
	}
	return ""
}

// describeBroker takes every replica of a damaged broker for damaged, because the metrics do not say which one is.
func (p pod) describeBroker() admin.Broker {
	b := admin.Broker{ID: p.id, State: admin.Up}
	if p.silent() {
		return b
	}
	if p.node.drained {
		b.Drain = drain.Manual // the risks of an automatic drain are the same
	}
	if p.node.damaged {
		for name := range p.node.hosts {
			segment := salvage.DamagedSegment{Topic: name.Topic, Partition: name.Partition}
			b.Damage.Segments = append(b.Damage.Segments, segment)
		}
	}
	return b
}

// describePartition guesses the members of an ISR from their number, in the way that is worst for stopping a pod.
func (c cluster) describePartition(name client.Partition, leader pod, state isr, stopping pod) admin.Partition {
	partition := admin.Partition{Topic: name.Topic, ID: name.Partition, Leader: leader.id}
	// A drained pod passes /insyncz outside the ISR too.
	isMember := func(p pod) bool {
		return p.id == leader.id || p.inSync() && !p.node.drained || state.size == state.replicas
	}
	for _, p := range filter(c.pods, func(p pod) bool { return p.hosts(name) }) {
		partition.Replicas = append(partition.Replicas, p.id)
		if p.id != stopping.id && isMember(p) {
			partition.InSync = append(partition.InSync, p.id)
		}
		if p.id != stopping.id && p.node.incomplete {
			partition.LacksPrefix = append(partition.LacksPrefix, p.id)
		}
	}
	for len(partition.Replicas) < state.replicas {
		partition.Replicas = append(partition.Replicas, -1) // on a pod that does not respond
	}
	// The pod counts as a member unless the others account for the whole ISR.
	if isMember(stopping) || len(partition.InSync) < state.size {
		partition.InSync = append([]int32{stopping.id}, partition.InSync...)
		partition.InSync = partition.InSync[:min(state.size, len(partition.InSync))]
	}
	return partition
}

func (c cluster) hasSpareVoter() bool { return c.voters >= 3 }

// unavoidablePauses returns what a pod's restart interrupts even in a healthy cluster.
func (c cluster) unavoidablePauses(stopping pod) (pauses []string) {
	var names []client.Partition
	c.eachPartition(func(name client.Partition, _ pod, state isr) {
		if stopping.hosts(name) && state.hasNoSpare() {
			names = append(names, name)
		}
	})
	if len(names) > 0 {
		pauses = append(pauses, "partitions without a spare replica: "+cli.Some(names))
	}
	if !c.hasSpareVoter() && int(stopping.id) < c.voters {
		pauses = append(pauses, "the quorum, which has no spare controller")
	}
	return pauses
}

// checkScaleDown refuses to remove brokers that may have replicas.
func (c cluster) checkScaleDown(replicas int32, namespace string) error {
	if int(replicas) >= len(c.pods) {
		return nil
	}
	staying := cluster{pods: c.pods[:replicas]}
	var ids []int32
	var reasons []string
	for _, p := range c.pods[replicas:] {
		ids = append(ids, p.id)
		if (!p.inSync() || p.hidesReplicas()) && !staying.hostsEverything() {
			reasons = append(reasons, listProblems([]pod{p})+" may have replicas")
		} else if p.inSync() && len(p.node.hosts)+p.node.offline > 0 {
			reasons = append(reasons, fmt.Sprintf("%s still has replicas (%d)", p, len(p.node.hosts)+p.node.offline))
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return fmt.Errorf("replicas cannot go down to %d: %s. Move them first:\n"+
		"  kubectl -n %s exec -it %s -- weir decommission %s --execute",
		replicas, strings.Join(reasons, ", "), namespace, c.pods[0], cli.Join(ids, " "))
}

// hostsEverything reports whether these pods account for every replica, so that a pod that cannot be asked has none.
func (c cluster) hostsEverything() bool {
	led, complete := 0, true
	c.eachPartition(func(name client.Partition, _ pod, state isr) {
		led++
		complete = complete && len(filter(c.pods, func(p pod) bool { return p.hosts(name) })) >= state.replicas
	})
	return complete && slices.ContainsFunc(c.pods, func(p pod) bool { return p.healthy() && p.node.partitions == led })
}
