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

// LeaderSkew is a broker that leads far more than its share, while others could lead.
type LeaderSkew struct {
	Broker            int32
	Leads, Partitions int
	Share             float64
	Stray             []Partition // their first replicas could lead, and do not
}

// FindLeaderSkew reports false if the leaders are even, or if no election would help.
func (c *Cluster) FindLeaderSkew() (skew LeaderSkew, isSkewed bool) {
	const tolerance = 0.25 // in parts of the share
	leads := map[int32]int{}
	c.EachPartition(func(_ Topic, p Partition) {
		skew.Partitions++
		leads[p.Leader]++
		if p.Leader < 0 || len(p.Replicas) == 0 {
			return
		}
		if first := p.Replicas[0]; p.Leader != first && slices.Contains(p.InSync, first) && c.Alive(first) {
			skew.Stray = append(skew.Stray, p)
		}
	})
	skew.Share = float64(skew.Partitions) / float64(max(1, len(c.Living())))
	for _, b := range c.Brokers {
		if float64(leads[b.ID]) > skew.Share*(1+tolerance)+1 && len(skew.Stray) > 0 {
			skew.Broker, skew.Leads = b.ID, leads[b.ID]
			return skew, true
		}
	}
	return LeaderSkew{}, false
}
