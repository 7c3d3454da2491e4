package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/node/metadata/controller/placement"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
)

// freeMemory is the memory that the nodes have left for one topic. The zero value has no limit.
type freeMemory struct {
	nodes     []footprint.Node
	newTopics int
}

// IsInternal reports whether the cluster itself depends on a topic, so that no limit may refuse it.
func IsInternal(topic string) bool { return config.HoldsState(topic) || topic == config.RegistryTopic }

// measureMemory returns the memory for partitions or replicas that are added to existing topics.
func measureMemory(s Step, img *image.Image) freeMemory {
	return freeMemory{nodes: footprint.ListLimited(img, s.Quorum.Voters)}
}

// measureMemoryForTopic returns the memory for a new topic. No limit refuses one that is restored.
func measureMemoryForTopic(s Step, img *image.Image, name string, isRestored bool) freeMemory {
	if IsInternal(name) || isRestored {
		return freeMemory{}
	}
	r := measureMemory(s, img)
	r.newTopics = 1
	return r
}

// countGrowth returns what new partitions add.
func (r freeMemory) countGrowth(parts []*image.Partition) footprint.Growth {
	g := footprint.Growth{Topics: r.newTopics, Partitions: len(parts), Replicas: map[int32]int{}}
	for _, p := range parts {
		for _, id := range p.Replicas {
			g.Replicas[id]++
		}
	}
	return g
}

// listFull returns the nodes that cannot take a change.
func (r freeMemory) listFull(g footprint.Growth) []footprint.Node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n footprint.Node) bool { return n.Fits(g) })
}

// checkMemory refuses a change that would take a node beyond its limit.
func (c *Core) checkMemory(s Step, r freeMemory, g footprint.Growth) *Error {
	full := r.listFull(g)
	if len(full) == 0 {
		return nil
	}
	c.o.PartitionLimit.Report(s.Client)
	n := full[0]
	state := ""
	if n.IsFenced {
		state = " That broker is down. If it is retired, move its replicas and unregister it."
	}
	return refuse(kerr.PolicyViolation,
		"Not enough memory: topics would take %d bytes on %s, whose limit is %d.%s "+
			"Delete unused topics, give the node more memory, or raise %s. Run weir doctor to see who creates topics.",
		n.Grow(g).Used, n, n.Max, state, footprint.Key)
}

// placeWithinLimits places new partitions, and avoids the brokers that they would overfill if the others are as safe
// a place. The caller still has to check the memory.
func (c *Core) placeWithinLimits(
	s Step, img *image.Image, r freeMemory, req placement.Request,
) ([]*image.Partition, *Error) {
	brokers := c.candidates(img, req.ReplicationFactor)
	parts, err := c.placed(s, img, req, brokers)
	if err != nil {
		return nil, err
	}
	for { // each placement may find other brokers full
		full := r.listFull(r.countGrowth(parts))
		others := slices.DeleteFunc(slices.Clone(brokers), func(b placement.Broker) bool {
			return slices.ContainsFunc(full, func(n footprint.Node) bool { return n.ID == b.ID })
		})
		if len(others) == len(brokers) || measureSpread(others, req) != measureSpread(brokers, req) {
			return parts, nil
		}
		elsewhere, err := c.placed(s, img, req, others)
		if err != nil {
			return parts, nil // the lack of memory is the cause to report
		}
		parts, brokers = elsewhere, others
	}
}

// spread counts the places that the replicas of one partition can reach.
type spread struct{ racks, liveRacks, liveBrokers int }

func measureSpread(brokers []placement.Broker, req placement.Request) spread {
	racks, liveRacks, live := map[string]bool{}, map[string]bool{}, 0
	for _, b := range brokers {
		racks[b.Rack] = true
		if !b.Fenced {
			liveRacks[b.Rack] = true
			live++
		}
	}
	factor := req.ReplicationFactor
	return spread{min(len(racks), factor), min(len(liveRacks), factor), min(live, factor)}
}

// takeMemory charges the new replicas of a reassignment, and refuses them if they raise the replication factor and do
// not fit. Other moves are never refused, because they may empty a lost broker.
func (m *moveBatch) takeMemory(topic string, p *image.Partition, target []int32) *Error {
	g := footprint.Growth{Replicas: map[int32]int{}}
	factor := len(target)
	for _, id := range target {
		if !slices.Contains(p.Replicas, id) {
			g.Replicas[id] = 1
		} else if !active(m.step.Image, id) {
			factor-- // a new replica may stand in for it
		}
	}
	if factor > len(targetOf(p)) && !IsInternal(topic) {
		if err := m.core.checkMemory(m.step, m.memory, g); err != nil {
			return err
		}
	}
	m.memory.take(g)
	return nil
}

// take charges a change to the nodes.
func (r freeMemory) take(g footprint.Growth) {
	for i, n := range r.nodes {
		r.nodes[i] = n.Grow(g)
	}
}
