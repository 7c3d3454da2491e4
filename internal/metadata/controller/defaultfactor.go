package controller

import (
	"fmt"
	"slices"

	"weir/internal/metadata/footprint"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/records"
)

// A topic whose replication factor nobody has chosen gets three replicas. In a smaller cluster it gets one on each
// broker, and grows as others join.

// growAtATime is the number of running reassignments at which no further topic begins to grow.
const growAtATime = 50

// defaultFactor returns the replication factor that a topic should have if its creator names none.
func (c *Core) defaultFactor(img *image.Image) int {
	if c.o.DefaultReplicationFactor > 0 {
		return int(c.o.DefaultReplicationFactor)
	}
	_, most := rulesOf(img).Bounds(policy.Replicas)
	return int(min(safeReplicas, most))
}

// chooseFactor returns the replication factor with which such a topic starts.
func (c *Core) chooseFactor(img *image.Image) int {
	factor := c.defaultFactor(img)
	if c.o.DefaultReplicationFactor > 0 {
		return factor
	}
	return max(min(factor, len(c.candidates(img))), 1)
}

// grow begins to add replicas to the growing topics, and removes the mark from those that have enough.
func (c *Core) grow(s Step, img *image.Image) (recs []records.Versioned, notes []string) {
	brokers := c.settled(s, img)
	if len(brokers) < 2 {
		return nil, nil
	}
	wanted := c.defaultFactor(img)
	g := growth{core: c, img: img, room: measureRoom(s, img), brokers: brokers, factor: min(wanted, len(brokers))}
	for range img.Reassigning() {
		g.running++
	}
	isUnfinished := func(p *image.Partition) bool { return len(p.Replicas) < wanted || p.IsReassigning() }
	for t := range img.GrowingTopics() {
		if !hasPartition(t, isUnfinished) {
			recs = append(recs, image.GrowingRecord(t.ID, false))
			continue
		}
		if moves := g.extendTopic(t); len(moves) > 0 {
			recs = append(recs, moves...)
			notes = append(notes, fmt.Sprintf("topic %s was created with fewer replicas than the default: "+
				"raising %d partition(s) to %d", t.Name, len(moves), g.factor))
		}
	}
	return recs, notes
}

// growth is one round of grow.
type growth struct {
	core    *Core
	img     *image.Image
	room    room
	brokers []*image.Broker
	factor  int
	running int // reassignments
}

func (g *growth) extendTopic(t *image.Topic) (recs []records.Versioned) {
	canGrow := func(p *image.Partition) bool {
		return len(p.Replicas) < g.factor && !p.IsReassigning() && p.Leader != image.NoLeader
	}
	if g.running >= growAtATime || !hasPartition(t, canGrow) {
		return nil
	}
	load, preferred := topicLoad(t)
	for i, p := range t.Partitions() {
		if g.running >= growAtATime || !canGrow(p) {
			continue
		}
		target := lead(extend(p.Replicas, g.factor, g.listBrokersWithRoom(p), load), preferred)
		if len(target) == len(p.Replicas) || checkMove(g.img, p, target, true) != nil {
			continue
		}
		if v, ok := g.core.change(g.img, t, i, p, moveStarted{target}); ok {
			recs = append(recs, v)
			g.running++
			g.room.take(countReplicas(without(target, p.Replicas...)...))
		}
	}
	return recs
}

// listBrokersWithRoom leaves out the brokers that lack the memory for a new replica of a partition.
func (g *growth) listBrokersWithRoom(p *image.Partition) []*image.Broker {
	return slices.DeleteFunc(slices.Clone(g.brokers), func(b *image.Broker) bool {
		return !slices.Contains(p.Replicas, b.ID) && len(g.room.listFull(countReplicas(b.ID))) > 0
	})
}

// countReplicas returns what one replica on each of the brokers adds.
func countReplicas(brokers ...int32) footprint.Growth {
	g := footprint.Growth{Replicas: map[int32]int{}}
	for _, id := range brokers {
		g.Replicas[id] = 1
	}
	return g
}
