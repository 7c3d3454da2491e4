package balance

import (
	"cmp"
	"math"
	"slices"
)

const (
	// idleRate is the mean traffic of a broker, in bytes per second, below which a cluster counts as idle.
	idleRate = 1000
	// noiseFactor is how many standard errors a gain must exceed. A plan fits the errors of its own sample, the next
	// sample has others, and the worst of many brokers decides.
	noiseFactor = 4
	// maxRounds bounds how often the steps of a plan are repeated.
	maxRounds = 6
)

func (pl *planner) planWithTraffic(bySize []*part) Plan {
	for _, p := range pl.busy {
		for _, n := range p.preferredLeader() {
			n.led += p.Rate
		}
	}
	now := pl.newProfile((*part).currentLeader)
	if pl.goal == Even && !slices.ContainsFunc(pl.nodes, func(n *node) bool { return n.Role == Leaving }) {
		pl.limitLeaders(int64(now.busiest() + now.noise))
	}
	pl.placeAll(bySize, pl.place)
	// Each step can make room for the others, and what this run leaves undone a second one would do.
	copies := pl.copiesAny()
	for round := 0; round < maxRounds && (pl.goal == Even || copies); round++ {
		caution := 1.0
		if copies || round > 0 { // a plan that acts anyway settles the doubtful cases, before chance does
			caution = 0.5
		}
		exchanged := pl.levelWrites(caution)
		placed := pl.placeAll(bySize, pl.levelAgain)
		moved := exchanged || placed
		reordered := pl.levelBusyLeaders(moved || round == 0 && copies, caution)
		if !moved && !reordered {
			break
		}
	}
	if pl.goal == Even || copies {
		pl.spreadBesideTraffic()
	}
	plan := pl.result(bySize)
	pl.orderForRelief(plan.Moves, now.busiest())
	pl.describeTraffic(&plan)
	plan.Unsteady = !now.isEven(pl.tolerance) && noiseFactor*now.noise > now.busiest()/3
	return plan
}

// spreadBesideTraffic spreads each topic's leaders. From their new places the traffic can sometimes be evened out
// further, which a second plan would otherwise do.
func (pl *planner) spreadBesideTraffic() {
	for range maxRounds {
		if spread := pl.spreadTopicLeaders(); !spread {
			return
		}
		if reordered := pl.levelBusyLeaders(false, 0.5); !reordered {
			return
		}
	}
}

// levelAgain has no budget for an evacuation, which place has spent.
func (pl *planner) levelAgain(parts []*part) bool {
	if pl.goal == Evacuate {
		return pl.level(parts, 0)
	}
	return pl.level(parts, math.MaxInt64)
}

// limitLeaders makes the plan start, and stay, with no broker leading more than the given traffic.
func (pl *planner) limitLeaders(traffic int64) {
	pl.maxLed = traffic
	if pl.newProfile((*part).preferredLeader).busiest() <= float64(traffic) {
		return
	}
	for _, p := range pl.busy {
		if leader := p.currentLeader(); p.healthy && leader != nil {
			p.lead(leader[0])
		}
	}
}

// listBusy lists the partitions that are written to, unless the cluster is idle.
func (pl *planner) listBusy() {
	var total, throttle int64
	count := 0
	for _, p := range pl.parts {
		if p.Rate > 0 {
			total += p.Rate
			count++
		}
	}
	if len(pl.open) == 0 || total < idleRate*int64(len(pl.open)) {
		return
	}
	for _, n := range pl.open {
		throttle = max(throttle, n.Throttle)
	}
	type entry struct { // sorting these follows no pointers
		rate  int64
		index int
	}
	order := make([]entry, 0, count)
	for _, p := range pl.parts {
		if p.Rate > 0 {
			order = append(order, entry{p.Rate, p.index})
		}
		// The leader's throttle also counts what the followers in sync fetch.
		p.tooFast = throttle > 0 && p.Rate*int64(len(p.Replicas)) > throttle/10*9
	}
	slices.SortFunc(order, func(a, b entry) int { return cmp.Or(cmp.Compare(b.rate, a.rate), a.index-b.index) })
	pl.busy = make([]*part, count)
	for i, e := range order {
		pl.busy[i] = pl.parts[e.index]
	}
}

// evenShare returns the traffic of a broker in a perfect plan. A partition that exceeds it takes a broker for itself.
func (pl *planner) evenShare() float64 {
	var total float64
	for _, p := range pl.busy {
		total += float64(p.Rate)
	}
	for taken, p := range pl.busy {
		if share := total / float64(len(pl.open)-taken); float64(p.Rate) <= share {
			return share
		}
		total -= float64(p.Rate)
	}
	return 0
}

// describeTraffic names the partitions that limit the plan.
func (pl *planner) describeTraffic(plan *Plan) {
	var mean float64
	for _, p := range pl.busy {
		mean += float64(p.Rate) / float64(len(pl.open))
	}
	plan.WeighsTraffic = true
	for _, p := range pl.busy {
		if float64(p.Rate-noiseFactor*p.Noise) > mean*(1+pl.tolerance) {
			plan.Hot = append(plan.Hot, *p.Partition)
		}
		if p.tooFast {
			plan.TooFast = append(plan.TooFast, *p.Partition)
		}
	}
}

// profile is the traffic of the open brokers in one layout.
type profile struct {
	loads []float64 // highest first
	noise float64   // the largest standard error among them
}

// newProfile sums up the rates of the partitions on the brokers that carriers returns for each.
func (pl *planner) newProfile(carriers func(*part) []*node) (f profile) {
	loads, variances := make([]float64, len(pl.nodes)), make([]float64, len(pl.nodes))
	for _, p := range pl.parts {
		for _, n := range carriers(p) {
			loads[n.index] += float64(p.Rate)
			variances[n.index] += float64(p.Noise) * float64(p.Noise)
		}
	}
	for _, n := range pl.open {
		f.loads = append(f.loads, loads[n.index])
		f.noise = max(f.noise, math.Sqrt(variances[n.index]))
	}
	slices.Sort(f.loads)
	slices.Reverse(f.loads)
	return f
}

func (p *part) replicas() []*node { return p.on }

func (p *part) preferredLeader() []*node { return p.on[:min(len(p.on), 1)] }

// currentLeader is empty if the partition has none among its brokers.
func (p *part) currentLeader() []*node {
	for i, n := range p.on {
		if n.ID == p.Leader {
			return p.on[i : i+1]
		}
	}
	return nil
}

func (f profile) busiest() float64 { return f.loads[0] }

// isEven reports whether the brokers are too close together for any change to be worthwhile.
func (f profile) isEven(tolerance float64) bool {
	return f.busiest() <= f.loads[len(f.loads)-1]*(1+2*tolerance)
}

// isWorthwhile reports whether a change gains more than chance could explain, which keeps a second run from moving
// anything. It compares the busiest brokers, the second busiest and so on. The margin is multiplied by caution.
func (pl *planner) isWorthwhile(before, after profile, caution float64) bool {
	var mean float64
	for _, load := range after.loads {
		mean += load / float64(len(after.loads))
	}
	margin := func(rank int) float64 {
		return caution * (2*pl.tolerance*max(after.loads[rank], mean) + noiseFactor*max(before.noise, after.noise))
	}
	var relief float64 // of the brokers so far, so that a gain at the cost of a busier one does not count
	for rank := range after.loads {
		gain := before.loads[rank] - after.loads[rank]
		relief += gain
		if min(gain, relief) > margin(rank) {
			return true
		}
	}
	last := len(after.loads) - 1
	return after.loads[last]-before.loads[last] > 2*margin(last)
}

// layout is a state of a plan that it can return to.
type layout struct {
	on    []*node // of all partitions, one after another
	nodes []node
}

func (pl *planner) saveLayout() layout {
	count := 0
	for _, p := range pl.parts {
		count += len(p.on)
	}
	saved := layout{on: make([]*node, 0, count)}
	for _, p := range pl.parts {
		saved.on = append(saved.on, p.on...)
	}
	for _, n := range pl.nodes {
		saved.nodes = append(saved.nodes, *n)
	}
	return saved
}

func (pl *planner) restoreLayout(saved layout) {
	for _, p := range pl.parts {
		saved.on = saved.on[copy(p.on, saved.on):]
	}
	for _, n := range pl.nodes {
		*n = saved.nodes[n.index]
	}
}
