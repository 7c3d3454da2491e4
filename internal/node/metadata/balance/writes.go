package balance

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
)

// exchanger evens out the writes to the brokers' replicas, by exchanging busy replicas for quiet ones or for none.
// Bytes stay within the tolerance, so a plan without a sample has no reason to copy them back.
type exchanger struct {
	*planner
	held      [][]*part // by broker: the replicas that may move, busiest first
	writes    []int64   // by broker
	mean      float64   // of writes
	meanBytes float64
	rackBytes map[int]float64 // the mean bytes in each rack that keeps its brokers far from meanBytes
	typical   float64         // bytes of a replica
	mayAdd    bool            // an exchange may add copies to the plan, and not only replace them
	copying   []bool          // by broker: it had new replicas at the start
	maxChecks int
}

const (
	// exchangeSample bounds the replicas of one broker that are tried for an exchange.
	exchangeSample = 32
	// These bound the search, which finds the large gains first.
	checksPerPartition = 2
	minChecks          = 200_000
	maxScanned         = 512 // replicas of one broker, for one exchange
)

// levelWrites first changes which replicas the plan copies, and then copies more if that is worthwhile.
// It reports whether it has changed anything.
func (pl *planner) levelWrites(caution float64) (changed bool) {
	if pl.newProfile((*part).replicas).isEven(pl.tolerance) {
		return false
	}
	x := newExchanger(pl)
	changed = x.run()
	before := pl.newProfile((*part).replicas)
	if pl.goal != Even || before.isEven(pl.tolerance) {
		return changed
	}
	saved := pl.saveLayout()
	x.mayAdd = true
	x.run()
	if pl.isWorthwhile(before, pl.newProfile((*part).replicas), caution) {
		return true
	}
	pl.restoreLayout(saved)
	return changed
}

func newExchanger(pl *planner) *exchanger {
	x := &exchanger{planner: pl, held: make([][]*part, len(pl.nodes)), writes: make([]int64, len(pl.nodes))}
	pl.weigh((*part).largeBytes)
	x.copying = make([]bool, len(pl.nodes))
	counts := make([]int, len(pl.nodes))
	for _, p := range pl.parts {
		x.typical += float64(p.Bytes+1) / float64(len(pl.parts))
		for _, n := range p.on {
			x.writes[n.index] += p.Rate
			counts[n.index]++
			x.copying[n.index] = x.copying[n.index] || p.isNew(n)
		}
	}
	for _, n := range pl.open {
		x.mean += float64(x.writes[n.index]) / float64(len(pl.open))
		x.meanBytes += float64(n.load) / float64(len(pl.open))
		x.held[n.index] = make([]*part, 0, counts[n.index])
	}
	x.findUnequalRacks()
	for _, p := range pl.busy {
		x.hold(p)
	}
	for _, p := range pl.parts {
		if p.Rate == 0 {
			x.hold(p)
		}
	}
	return x
}

// findUnequalRacks sets rackBytes. Bytes have been evened out as far as the racks allow, so what a rack holds now is
// its share.
func (x *exchanger) findUnequalRacks() {
	x.rackBytes = map[int]float64{}
	for _, rack := range x.listRacks() {
		var mean float64
		for _, n := range rack {
			mean += float64(n.load) / float64(len(rack))
		}
		if math.Abs(mean-x.meanBytes) > x.bytesSlack() {
			x.rackBytes[rack[0].rack] = mean
		}
	}
}

// listRacks returns the open brokers of each rack.
func (x *exchanger) listRacks() [][]*node {
	racks := make([][]*node, len(x.nodes)+1)
	for _, n := range x.open {
		racks[n.rack] = append(racks[n.rack], n)
	}
	return slices.DeleteFunc(racks, func(rack []*node) bool { return rack == nil })
}

func (x *exchanger) hold(p *part) {
	for _, n := range p.on {
		if p.isNew(n) || p.mayCopy() {
			x.held[n.index] = append(x.held[n.index], p)
		}
	}
}

// run reports whether it made any exchange. Unequal racks are first evened out each by itself, because the search
// would spend all its checks on the gaps between them, which it can rarely close.
func (x *exchanger) run() (changed bool) {
	budget := max(minChecks, checksPerPartition*len(x.parts))
	end := x.checks + budget
	if len(x.rackBytes) > 0 {
		for _, rack := range x.listRacks() {
			exchanged := x.runAmong(rack, x.checks+budget*3/4/len(x.open)*len(rack))
			changed = changed || exchanged
		}
	}
	exchanged := x.runAmong(x.open, end)
	return changed || exchanged
}

// runAmong makes one exchange for each busy broker in turn, until there is none, and reports whether it made any.
func (x *exchanger) runAmong(brokers []*node, maxChecks int) (changed bool) {
	x.maxChecks = maxChecks
	order := slices.Clone(brokers)
	for progress := true; progress; {
		progress = false
		slices.SortStableFunc(order, func(a, b *node) int { return cmp.Compare(x.writes[a.index], x.writes[b.index]) })
		for _, from := range slices.Backward(order) {
			relieved := x.relieve(from, order)
			progress = progress || relieved
		}
		changed = changed || progress
	}
	return changed
}

// relieve makes an exchange with the first broker for which there is one, and reports whether it did.
func (x *exchanger) relieve(from *node, others []*node) bool {
	slack := x.mean * x.tolerance / 2
	for _, to := range others {
		heavy, light := float64(x.writes[from.index]), float64(x.writes[to.index])
		if heavy-light <= 2*slack || heavy <= x.mean+slack && light >= x.mean-slack || x.checks > x.maxChecks {
			continue
		}
		if !x.mayAdd && !x.copying[from.index] && !x.copying[to.index] {
			continue
		}
		give, take := x.bestExchange(from, to)
		if give == nil {
			continue
		}
		x.transfer(give, from, to)
		if take != nil {
			x.transfer(take, to, from)
		}
		return true
	}
	return false
}

func (x *exchanger) transfer(p *part, from, to *node) {
	p.move(from, to)
	x.writes[from.index] -= p.Rate
	x.writes[to.index] += p.Rate
	i := slices.Index(x.held[from.index], p)
	x.held[from.index] = slices.Delete(x.held[from.index], i, i+1)
	x.held[to.index] = slices.Insert(x.held[to.index], firstBelow(x.held[to.index], p.Rate), p)
}

// firstBelow returns the index of the first partition with a lower rate, in a list that has the busiest first.
func firstBelow(parts []*part, rate int64) int {
	return sort.Search(len(parts), func(i int) bool { return parts[i].Rate < rate })
}

// offer is a replica that could go to the other broker.
type offer struct {
	part        *part // nil for none, which has zero values below
	rate, bytes int64
	weight, led int64
	copies      int64 // that this adds to the plan: -1, 0 or 1
}

// collectOffers takes the first replicas of a sequence that can move, and that add at most maxCopies to the plan.
func (x *exchanger) collectOffers(parts iter.Seq2[int, *part], from, to *node, maxCopies int64) []offer {
	offers := make([]offer, 0, exchangeSample+1)
	scanned := 0
	for _, p := range parts {
		o := offer{part: p, rate: p.Rate, bytes: p.Bytes, weight: p.weight, led: p.ledBy(from)}
		if p.isNew(to) {
			o.copies++
		}
		if p.isNew(from) {
			o.copies--
		}
		x.checks++
		scanned++
		switch {
		case o.copies > maxCopies, !x.allows(p, from, to):
		case !to.canHold(p):
			to.isFull = true
		default:
			offers = append(offers, o)
		}
		if len(offers) == exchangeSample || scanned == maxScanned {
			break
		}
	}
	return offers
}

// bestExchange returns the replicas that narrow the gap in writes most for what they copy. Both may be nil.
func (x *exchanger) bestExchange(from, to *node) (give, take *part) {
	gap := x.writes[from.index] - x.writes[to.index]
	busy := x.held[from.index]
	busy = busy[max(firstBelow(busy, gap)-exchangeSample/4, 0):] // the busier ones would mostly reverse the gap
	gives := x.collectOffers(slices.All(busy), from, to, 1)
	maxCopies := int64(1)
	if !x.mayAdd {
		maxCopies = -1
		for _, g := range gives {
			maxCopies = max(maxCopies, -g.copies)
		}
	}
	takes := x.collectOffers(slices.Backward(x.held[to.index]), to, from, maxCopies)
	takes = append(takes, offer{})
	best := 0.0
	for _, g := range gives {
		x.checks += len(takes) / 8 // these are far cheaper than a placement
		for _, t := range takes {
			shift, price := float64(g.rate-t.rate), float64(g.copies*g.bytes+t.copies*t.bytes)
			score := shift * (float64(gap) - shift) / (x.typical + max(price, 0))
			if score <= best || 4*shift > 3*float64(gap) || !x.isAffordable(shift, price, g.copies+t.copies) {
				continue
			}
			if x.keepsBalance(g, t, from, to) {
				give, take, best = g.part, t.part, score
			}
		}
	}
	return give, take
}

// isAffordable reports whether shifting a rate justifies the bytes and the copies that it adds to the plan.
func (x *exchanger) isAffordable(shift, bytes float64, copies int64) bool {
	if copies > 0 && !x.mayAdd || bytes > 0 && x.goal != Even {
		return false
	}
	return bytes*x.mean <= 2*shift*max(x.meanBytes, x.typical) // a tenth of the writes is worth a fifth of the bytes
}

// keepsBalance reports whether an exchange leaves intact what the plan has evened out before.
func (x *exchanger) keepsBalance(give, take offer, from, to *node) bool {
	// Small partitions even out the replica counts, so they are exchanged only for each other.
	if give.part.small != (take.part != nil && take.part.small) || x.overloads(give.led-take.led, from, to) {
		return false
	}
	return x.keepsBytes(from, take.weight-give.weight) && x.keepsBytes(to, give.weight-take.weight)
}

// keepsBytes reports whether a broker stays near the bytes that its rack allows after a change, or gets no further
// from them.
func (x *exchanger) keepsBytes(n *node, change int64) bool {
	share, slack := x.meanBytes, x.bytesSlack()
	if mean, ok := x.rackBytes[n.rack]; ok {
		// Away from the cluster's mean, the tolerance applies to the whole gap between two brokers.
		share, slack = mean, slack/2
	}
	distance := func(load int64) float64 { return math.Abs(float64(load) - share) }
	return distance(n.load+change) <= max(distance(n.load), slack)
}

// bytesSlack returns a distance from the mean that is well within the tolerance.
func (x *exchanger) bytesSlack() float64 { return x.meanBytes * x.tolerance * 3 / 4 }
