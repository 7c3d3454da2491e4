package controller

import (
	"fmt"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
)

// Growing topics gain their replicas through the balancer, also if that is disabled, so that the copies are throttled
// and fit on the disks. Each survey yields one batch.

// growth is the goal of a survey for the growing topics.
type growth struct {
	factor int
	memory freeMemory
}

// surveyGrowth removes the mark from the topics that have enough replicas, and asks for a plan if another can grow.
func (b *balanceStep) surveyGrowth(s Step) {
	isDue := b.core.o.Grow && due(&b.nextGrowthMs, raiseIntervalMs, b.nowMs)
	if !isDue {
		return
	}
	img := b.d.Image()
	g := &growth{factor: b.core.defaultFactor(img)}
	var open []int32
	for _, broker := range b.core.settled(s, img) {
		open = append(open, broker.ID)
	}
	isUnfinished := func(p *image.Partition) bool { return len(p.Replicas) < g.factor || p.IsReassigning() }
	canGrow := func(p *image.Partition) bool { return g.isShort(p) && !containsAll(p.Replicas, open) }
	isNeeded := false
	for t := range img.GrowingTopics() {
		if !hasPartition(t, isUnfinished) {
			b.res.Records = replay(b.d, b.res.Records, []records.Versioned{image.GrowingRecord(t.ID, false)})
		}
		isNeeded = isNeeded || hasPartition(t, canGrow)
	}
	if !isNeeded || b.nowMs < b.growthRetryMs && containsAll(b.growthTried, open) {
		return
	}
	g.memory, b.growthTried = measureMemory(s, img), open
	b.survey = &Survey{image: img, rate: b.o.Rate, growth: g}
	b.res.Survey = b.survey
	for broker := range img.Brokers() {
		role := balance.Broker{ID: broker.ID, Role: balance.Closed}
		if slices.Contains(open, broker.ID) && len(g.memory.listFull(countReplicas(broker.ID))) == 0 {
			role.Role = balance.Open
		}
		if broker.Rack != nil {
			role.Rack = *broker.Rack
		}
		b.survey.roles = append(b.survey.roles, role)
		if broker.Active() {
			b.survey.Brokers = append(b.survey.Brokers, broker)
		}
	}
}

func (g *growth) isShort(p *image.Partition) bool {
	return len(p.Replicas) < g.factor && !p.IsReassigning() && p.Leader != image.NoLeader
}

// plan returns the next batch. It settles for fewer replicas where no more fit.
func (g *growth) plan(img *image.Image, c *balance.Cluster, rate int64) balance.Plan {
	for factor := g.factor; factor > 1; factor-- {
		short := *c
		short.Partitions = slices.DeleteFunc(slices.Clone(c.Partitions), func(p balance.Partition) bool {
			isResting := slices.Contains(c.Stalls, balance.Stall{ID: p.ID, Purpose: balance.EveningOut})
			return len(p.Replicas) >= factor || !isGrowing(img, p.ID) || isResting
		})
		moves := g.keepAllowed(img, balance.Resize(&short, "", factor).Moves)
		if len(moves) == 0 {
			continue
		}
		moves = balance.Batches(moves, rate)[0]
		spreadLeaders(img, moves)
		return balance.Plan{Moves: moves}
	}
	return balance.Plan{}
}

// keepAllowed leaves out the moves that break the rule about racks, or for which a broker lacks the memory.
func (g *growth) keepAllowed(img *image.Image, moves []balance.Move) (kept []balance.Move) {
	for _, m := range moves {
		_, p, _ := findPartition(img, m.ID)
		added := countReplicas(m.Adding()...)
		if checkMove(img, p, m.To, true) == nil && len(g.memory.listFull(added)) == 0 {
			g.memory.take(added)
			kept = append(kept, m)
		}
	}
	return kept
}

// spreadLeaders reorders the moves' replicas, or the cluster's first broker would go on leading all partitions.
func spreadLeaders(img *image.Image, moves []balance.Move) {
	preferred := map[string]map[int32]int{}
	for i, m := range moves {
		if preferred[m.Topic] == nil {
			t, _ := img.Topic(m.Topic)
			_, preferred[m.Topic] = topicLoad(t)
		}
		moves[i].To = lead(m.To, preferred[m.Topic])
	}
}

// beginGrowth takes the outcome of a survey. After one without a result, only a further broker ends the wait early.
func (b *balanceStep) beginGrowth(moves []balance.Move, failure error) {
	img := b.d.Image()
	if failure == nil && len(moves) > 0 {
		b.nextGrowthMs, b.growthRetryMs = b.nowMs, 0
		moves = slices.DeleteFunc(moves, func(m balance.Move) bool { return !isGrowing(img, m.ID) })
		b.note(fmt.Sprintf("raising %d partition(s) that were created with fewer replicas than the default",
			len(moves)))
		b.edit(b.runRecord.Claim(balance.Controller, b.runRecord.Leaving))
		b.running = true
		b.beginMoves(moves)
		return
	}
	reason := "no further broker has the disk space, the memory or the right rack, or the last copy has stalled"
	if failure != nil {
		reason = failure.Error()
	}
	b.growthRetryMs = b.nowMs + b.o.SettleMs
	b.warnOnce("some topics keep fewer replicas than the default for now: " + reason)
}

func isGrowing(img *image.Image, id balance.ID) bool {
	t, exists := img.Topic(id.Topic)
	return exists && img.IsGrowing(t.ID)
}

// countReplicas returns what one replica on each of the brokers adds.
func countReplicas(brokers ...int32) footprint.Growth {
	g := footprint.Growth{Replicas: map[int32]int{}}
	for _, id := range brokers {
		g.Replicas[id] = 1
	}
	return g
}
