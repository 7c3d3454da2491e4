package balance

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// Goal says which replicas a plan may copy.
type Goal int8

// The goals.
const (
	Even     Goal = iota // any replica, to empty leaving brokers and even out the others
	Evacuate             // those of leaving brokers, and up to evacuateExtra more
)

// evacuateExtra is what Evacuate may copy on top, as a fraction of what it must. A broker that shares most
// partitions with the leaving ones can take few of their replicas, and would stay light otherwise.
const evacuateExtra = 0.15

// DefaultTolerance is how far from the mean a broker may be, as a fraction of it.
const DefaultTolerance = 0.05

// Move gives a partition new replicas and makes the first one its leader.
type Move struct {
	ID
	From  []int32
	To    []int32
	Bytes int64 // of one replica
	Rate  int64 // bytes written per second; 0 unless the plan weighs traffic

	leader int32 // when the plan was made; set with Rate
	wave   wave
}

// Adding returns the brokers that have to copy the partition.
func (m Move) Adding() []int32 { return Without(m.To, m.From...) }

// Copied returns the bytes that the move copies.
func (m Move) Copied() int64 { return m.Bytes * int64(len(m.Adding())) }

// CanStart reports whether the partition is still as it was when the move was planned.
func (m Move) CanStart(p Partition) bool {
	return p.Leader >= 0 && !p.Reassigning() && slices.Equal(p.Replicas, m.From)
}

// Running reports whether the partition's reassignment is this move.
func (m Move) Running(p Partition) bool { return p.Reassigning() && slices.Equal(p.Target(), m.To) }

// Done reports whether the partition has arrived.
func (m Move) Done(p Partition) bool { return !p.Reassigning() && slices.Equal(p.Replicas, m.To) }

// Extended reports whether the partition has arrived, and has or is getting further replicas. The controller adds
// those to internal topics when a broker joins, which is also when operators rebalance.
func (m Move) Extended(p Partition) bool {
	target := p.Target()
	return len(target) > len(m.To) && len(Without(m.To, target...)) == 0 && len(Without(m.To, p.ISR...)) == 0
}

// Obstacle is the reason why a partition cannot move.
type Obstacle string

// The obstacles.
const (
	NoLeader      Obstacle = "no leader to copy from"
	Reassigning   Obstacle = "a reassignment is in progress"
	Unregistered  Obstacle = "another replica is on an unregistered broker"
	TooFewBrokers Obstacle = "too few live, uncordoned brokers remain for the replication factor"
	Stalled       Obstacle = "its last move copied nothing"
	NoSpace       Obstacle = "the remaining brokers lack disk space"
	SiteNeeded    Obstacle = "weir.min.insync.racks needs the replica's rack, and no broker there can take it"
)

// Stuck is a partition that keeps a replica on a leaving broker.
type Stuck struct {
	ID
	Obstacle Obstacle
}

// Load is what one broker carries.
type Load struct {
	Bytes    int64
	Replicas int
	Leaders  int
	Traffic  int64 // bytes per second written to the partitions that it leads
	Writes   int64 // bytes per second written to all its replicas
}

// Plan has at most one move for each partition.
type Plan struct {
	Moves []Move // in the order in which they should run: for early relief, or without traffic largest first
	Stuck []Stuck
	Full  []int32 // brokers that might get more replicas if they had the space

	WeighsTraffic bool        // false for an idle cluster, and without a sample
	Unsteady      bool        // the rates are too uncertain to show all but large differences
	Hot           []Partition // each has more than a broker's share of the traffic; the busiest first
	TooFast       []Partition // a copy would not catch up at the throttle, so none is made for the sake of balance
}

// Copied returns the bytes that the plan copies.
func (p Plan) Copied() (bytes int64) {
	for _, m := range p.Moves {
		bytes += m.Copied()
	}
	return bytes
}

// Loads returns each broker's load once running reassignments and the given moves have finished.
func (c *Cluster) Loads(moves []Move) map[int32]Load {
	targets := targetsOf(moves)
	loads := map[int32]Load{}
	for _, p := range c.Partitions {
		replicas, leader := p.Target(), p.Leader
		if to, ok := targets[p.ID]; ok {
			replicas, leader = to, to[0]
		}
		for _, id := range replicas {
			l := loads[id]
			l.Bytes += p.Bytes
			l.Replicas++
			l.Writes += p.Rate
			if id == leader {
				l.Traffic += p.Rate
				l.Leaders++
			}
			loads[id] = l
		}
	}
	return loads
}

// node is a broker while a plan is made.
type node struct {
	Broker
	index  int
	rack   int
	diskOf map[*part]int // where in diskSpace its new replicas are counted
	load   int64         // in the unit of the current phase
	led    int64         // the traffic of the partitions whose first replica it has
	isFull bool          // it has lacked the space for a replica
}

// part is a partition while a plan is made.
type part struct {
	*Partition
	index    int
	on       []*node
	weight   int64 // of one replica, in the unit of the current phase
	small    bool  // too small to matter for bytes
	healthy  bool  // it may move for the sake of balance alone
	tooFast  bool  // for the throttle
	obstacle Obstacle

	needsSite bool // it keeps a leaving broker for the sake of that one's rack
}

type planner struct {
	goal      Goal
	tolerance float64
	minRacks  int
	nodes     []*node
	open      []*node
	parts     []*part
	busy      []*part // those that are written to, the busiest first; nil if traffic plays no part
	checks    int     // placements considered, which bound the search for exchanges, and by which tests measure cost
	maxLed    int64   // no broker may end up leading more traffic
}

// NewPlan empties leaving brokers, spreads partitions over racks, and evens out bytes, replica counts, traffic and
// leaders, in that order of priority. Time is about linear in replicas times brokers.
func NewPlan(c *Cluster, goal Goal, tolerance float64) Plan {
	return newPlanner(c, goal, tolerance).plan()
}

func newPlanner(c *Cluster, goal Goal, tolerance float64) *planner {
	pl := &planner{goal: goal, tolerance: tolerance, minRacks: c.MinRacks, maxLed: unlimited}
	byID, racks := map[int32]*node{}, map[string]int{}
	for i, b := range c.Brokers {
		racks[b.Rack] = cmp.Or(racks[b.Rack], i+1)
		n := &node{Broker: b, index: i, rack: racks[b.Rack], diskOf: map[*part]int{}}
		n.diskSpace = slices.Clone(b.diskSpace)
		byID[b.ID], pl.nodes = n, append(pl.nodes, n)
		if b.Role == Open {
			pl.open = append(pl.open, n)
		}
	}
	var total int64
	for _, p := range c.Partitions {
		total += p.Bytes
	}
	smallBytes := max(total/int64(max(len(c.Partitions), 1))/100, 1024)
	stalled := make(map[Stall]bool, len(c.Stalls))
	for _, s := range c.Stalls {
		stalled[s] = true
	}
	for i := range c.Partitions {
		p := &part{Partition: &c.Partitions[i], index: i, healthy: !stalled[Stall{c.Partitions[i].ID, EveningOut}]}
		for _, id := range p.Target() {
			if n := byID[id]; n == nil {
				p.obstacle = Unregistered
			} else {
				p.on = append(p.on, n)
				p.healthy = p.healthy && (n.Role == Leaving || slices.Contains(p.ISR, id))
			}
		}
		if p.Leader < 0 || len(p.Replicas) == 0 {
			p.obstacle = NoLeader
		} else if p.Reassigning() {
			p.obstacle = Reassigning
		} else if stalled[Stall{p.ID, Replacement}] {
			p.obstacle = Stalled
		}
		p.small, p.healthy = p.Bytes < smallBytes, p.healthy && p.obstacle == ""
		pl.parts = append(pl.parts, p)
	}
	return pl
}

func (pl *planner) plan() Plan {
	bySize := slices.Clone(pl.parts)
	slices.SortFunc(bySize, func(a, b *part) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), a.index-b.index) })
	pl.listBusy()
	if pl.busy != nil {
		return pl.planWithTraffic(bySize)
	}
	pl.placeAll(bySize, pl.place)
	if pl.goal == Even || pl.copiesAny() {
		pl.levelLeaders(func(*part) bool { return true })
		pl.spreadTopicLeaders()
	}
	return pl.result(bySize)
}

func (pl *planner) copiesAny() bool {
	return slices.ContainsFunc(pl.parts, func(p *part) bool { return slices.ContainsFunc(p.on, p.isNew) })
}

// mayCopy reports whether the partition may be copied for the sake of balance alone.
func (p *part) mayCopy() bool { return p.healthy && !p.tooFast }

// ledBy returns the traffic that a replica takes with it, which is none unless it is the first.
func (p *part) ledBy(n *node) int64 {
	if p.on[0] != n {
		return 0
	}
	return p.Rate
}

// overloads reports whether a shift of traffic would take a broker beyond the limit. A negative one goes the other way.
func (pl *planner) overloads(shift int64, from, to *node) bool {
	return shift > 0 && to.led+shift > pl.maxLed || shift < 0 && from.led-shift > pl.maxLed
}

// placeAll applies a step to the large partitions, which come first, and then to the small ones. It reports whether
// the step changed anything.
func (pl *planner) placeAll(bySize []*part, step func([]*part) bool) bool {
	large := sort.Search(len(bySize), func(i int) bool { return bySize[i].small })
	pl.weigh((*part).largeBytes)
	changedLarge := step(bySize[:large])
	// Small partitions cost next to nothing to move, so they even out the replica counts.
	pl.weigh(func(*part) int64 { return 1 })
	changedSmall := step(bySize[large:])
	return changedLarge || changedSmall
}

func (p *part) largeBytes() int64 {
	if p.small {
		return 0
	}
	return p.Bytes
}

// weigh begins a phase, by setting the weights and the loads.
func (pl *planner) weigh(weight func(*part) int64) {
	for _, n := range pl.nodes {
		n.load = 0
	}
	for _, p := range pl.parts {
		p.weight = weight(p)
		for _, n := range p.on {
			n.load += p.weight
		}
	}
}

// place finds brokers for the given partitions, by the current weights, and reports whether it had to even them out.
func (pl *planner) place(parts []*part) bool {
	// One broker that lacks broker.rack must not attract a replica of every partition.
	racked := !slices.ContainsFunc(pl.open, func(n *node) bool { return n.Rack == "" })
	var evacuated int64
	for _, p := range parts {
		if p.obstacle == "" {
			evacuated += pl.evacuate(p)
		}
		if p.healthy && racked && pl.goal == Even {
			pl.spreadOverRacks(p)
		}
	}
	budget := int64(math.MaxInt64)
	if pl.goal == Evacuate {
		budget = int64(float64(evacuated) * evacuateExtra)
	}
	return pl.level(parts, budget)
}

// evacuate takes the partition off leaving brokers and returns the weight moved.
func (pl *planner) evacuate(p *part) (weight int64) {
	for _, from := range p.on {
		if from.Role != Leaving {
			continue
		}
		switch to := pl.destination(p, from); {
		case to == nil:
			p.healthy = false
		case !pl.keepsSites(p, from, to):
			p.healthy, p.needsSite = false, true
		default:
			p.move(from, to)
			weight += p.weight
		}
	}
	return weight
}

// keepsSites reports whether a partition spans enough racks after a replica has moved, or as many as it can. Otherwise a long
// outage of a site would move all its replicas to another one.
func (pl *planner) keepsSites(p *part, from, to *node) bool {
	if pl.minRacks == 0 || from.Rack == "" {
		return true
	}
	sites := map[string]bool{to.Rack: true}
	for _, n := range p.on {
		if n.Role != Leaving {
			sites[n.Rack] = true
		}
	}
	delete(sites, "")
	return sites[from.Rack] || len(sites) >= pl.minRacks
}

// spreadOverRacks moves replicas to racks that have none. Between sites it also evens them out, since any one may be lost.
func (pl *planner) spreadOverRacks(p *part) {
	for {
		var from *node
		for _, n := range p.on {
			if n.Role == Open && p.inRack(n.rack, n) > 0 && (from == nil || pl.leavesFirst(p, n, from)) {
				from = n
			}
		}
		if from == nil {
			return
		}
		to := pl.destination(p, from)
		if to == nil {
			return
		}
		if there := p.inRack(to.rack, from); there > 0 && (pl.minRacks == 0 || there >= p.inRack(from.rack, from)) {
			return
		}
		if pl.overloads(p.ledBy(from), from, to) { // a follower in the same rack goes instead
			from = p.on[1+slices.IndexFunc(p.on[1:], func(n *node) bool { return n.rack == from.rack })]
			if from.Role != Open {
				return
			}
		}
		p.move(from, to)
	}
}

func (pl *planner) leavesFirst(p *part, a, b *node) bool {
	if more := p.inRack(a.rack, a) - p.inRack(b.rack, b); pl.minRacks > 0 && more != 0 {
		return more > 0
	}
	return a.load > b.load
}

// destination returns the lightest broker in the racks that the partition uses least, or nil.
func (pl *planner) destination(p *part, from *node) (best *node) {
	least := 0
	for _, n := range pl.open {
		if !pl.fits(p, n) {
			continue
		}
		shared := p.inRack(n.rack, from)
		if pl.minRacks > 0 && n.Rack == "" {
			shared += len(p.on)
		}
		if best == nil || shared < least || shared == least && n.load < best.load {
			best, least = n, shared
		}
	}
	return best
}

func (pl *planner) fits(p *part, to *node) bool {
	pl.checks++
	return !slices.Contains(p.on, to) && to.canHold(p)
}

// canHold reports whether the broker has the partition's data already, or the space for it.
func (n *node) canHold(p *part) bool { return n.hasSpace(p) || !p.isNew(n) }

// allows reports whether a replica can move without crowding a rack. The caller checks the space.
func (pl *planner) allows(p *part, from, to *node) bool {
	if pl.minRacks > 0 && to.Rack == "" && from.Rack != "" { // it would count for no site
		return false
	}
	pl.checks++
	if slices.Contains(p.on, to) {
		return false
	}
	return from.rack == to.rack || p.inRack(to.rack, from) <= p.inRack(from.rack, from)
}

// inRack counts the replicas that stay in a rack, apart from one.
func (p *part) inRack(rack int, except *node) (count int) {
	for _, n := range p.on {
		if n.rack == rack && n != except && n.Role != Leaving {
			count++
		}
	}
	return count
}

// isNew reports whether the broker would have to copy the partition.
func (p *part) isNew(n *node) bool { return !slices.Contains(p.Replicas, n.ID) }

func (p *part) move(from, to *node) {
	from.led -= p.ledBy(from)
	to.led += p.ledBy(from)
	p.on[slices.Index(p.on, from)] = to
	from.load -= p.weight
	to.load += p.weight
	// Space that a move frees is not counted on: the move may be the last to run.
	if p.isNew(from) {
		from.release(p)
	}
	if p.isNew(to) {
		to.reserve(p)
	}
}

func (pl *planner) result(parts []*part) (plan Plan) {
	leaving := map[int32]bool{}
	for _, n := range pl.nodes {
		leaving[n.ID] = n.Role == Leaving
		if n.isFull {
			plan.Full = append(plan.Full, n.ID)
		}
	}
	for _, p := range parts {
		to := p.Replicas
		if p.obstacle == "" {
			to = make([]int32, len(p.on))
			for i, n := range p.on {
				to[i] = n.ID
			}
		}
		if !slices.Equal(to, p.Replicas) || pl.goal == Even && p.healthy && p.Leader != to[0] {
			m := Move{ID: p.ID, From: p.Replicas, To: to, Bytes: p.Bytes}
			if pl.busy != nil {
				m.Rate, m.leader = p.Rate, p.Leader
			}
			plan.Moves = append(plan.Moves, m)
		}
		if slices.ContainsFunc(to, func(id int32) bool { return leaving[id] }) {
			obstacle := TooFewBrokers
			if slices.ContainsFunc(pl.open, func(n *node) bool { return !slices.Contains(p.on, n) }) {
				obstacle = NoSpace
			}
			if p.needsSite {
				obstacle = SiteNeeded
			}
			plan.Stuck = append(plan.Stuck, Stuck{p.ID, cmp.Or(p.obstacle, obstacle)})
		}
	}
	return plan
}
