package admin

import "slices"

// Health is the state of a partition; greater is worse.
type Health int

// The states of a partition.
const (
	Healthy         Health = iota
	Reassigning            // every replica is in sync, except those that a reassignment adds
	UnderReplicated        // a replica is missing, but writes succeed or min.insync.replicas is unknown
	BelowMinISR            // writes are refused
	LeaderSilent           // the leader does not respond, and has not been replaced yet
	Leaderless
)

// Need returns how many of p's replicas must be in sync for acks=all. Those that are still joining do not count, as for
// the partition's leader (isr.Leader.Need).
func (c *Cluster) Need(t Topic, p Partition) int {
	move, _ := c.Reassignment(p)
	counted := len(p.Replicas)
	for _, id := range move.Adding {
		if slices.Contains(p.Replicas, id) && !slices.Contains(p.InSync, id) && !slices.Contains(p.Eligible, id) {
			counted--
		}
	}
	return min(t.MinInSync, counted)
}

// Health returns the state of a partition of t according to the metadata. It is never LeaderSilent.
// A drained replica that the ISR can spare is not missing.
func (c *Cluster) Health(t Topic, p Partition) Health {
	move, moving := c.Reassignment(p)
	lacks := func(id int32) bool {
		return !slices.Contains(p.InSync, id) && !slices.Contains(move.Adding, id) && !c.CanSpare(t, p, id)
	}
	switch {
	case p.Leader < 0:
		return Leaderless
	case len(p.InSync) < c.Need(t, p):
		return BelowMinISR
	case slices.ContainsFunc(p.Replicas, lacks):
		return UnderReplicated
	case moving:
		return Reassigning
	}
	return Healthy
}

// ObservedHealth is Health, made worse by failures of brokers that the partition's metadata does not show yet.
func (c *Cluster) ObservedHealth(t Topic, p Partition) Health {
	health := c.Health(t, p)
	switch role := c.Role(p, p.Leader); {
	case role == Unresponsive:
		return LeaderSilent
	case role != Leader:
		return Leaderless
	case slices.ContainsFunc(p.InSync, func(id int32) bool { return c.Role(p, id) > InSync }):
		return max(health, UnderReplicated)
	}
	return health
}

// Role is the state of a replica.
type Role int

// The states of a replica.
const (
	NoReplica Role = iota
	Leader
	InSync
	Lagging      // on a working broker, but not in the ISR
	Unresponsive // its broker is Silent
	Offline
)

// Role returns the state of p's replica on a broker.
func (c *Cluster) Role(p Partition, broker int32) Role {
	if !slices.Contains(p.Replicas, broker) {
		return NoReplica
	}
	switch state := c.State(broker); {
	case state == Down || slices.Contains(p.Offline, broker):
		return Offline
	case state == Silent:
		return Unresponsive
	case p.Leader == broker:
		return Leader
	case slices.Contains(p.InSync, broker):
		return InSync
	default:
		return Lagging
	}
}
