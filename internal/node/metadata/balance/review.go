package balance

import (
	"cmp"
	"maps"
	"slices"
)

// Intent is what someone is about to start.
type Intent struct {
	Moves          []Move             // only their ID and To are read
	Dirs           map[Replica]string // the log directories that are asked for
	Rate, DiskRate int64              // bytes per second between brokers, and between disks; 0: no throttle
}

// Flaw is something in a move that its operator may not want.
type Flaw string

// The flaws.
const (
	NoSource      Flaw = "there is no leader to copy from, so the move waits until an old replica leads again"
	ClosedTarget  Flaw = "a new replica is on a broker that is cordoned or has no working disk"
	DrainedTarget Flaw = "a new replica is on a broker that is drained, so it will neither lead nor stay in sync"
	FewerReplicas Flaw = "the replication factor falls, so replicas will be deleted, " +
		"and the topic will survive fewer failures"
	FewerRacks Flaw = "the replicas will be in fewer racks than they could be"
	LostRack   Flaw = "the replicas will be in fewer racks than now, because one rack has no broker left for them"
)

// Review is what moves will do to the cluster, together with those that are running.
type Review struct {
	Dirs      map[Replica]string // the disks to request for new replicas, because their brokers' own choice may not fit
	Shortages []Shortage
	Flaws     map[Flaw][]ID

	Slowest, Fastest int64   // the rates that apply to the copies; 0 if none is throttled
	Overrides        []Rate  // these apply instead of the intended rate
	Replaced         []Rate  // of brokers' files; the intended rate replaces these
	Seconds          float64 // that the busiest throttle needs, if nothing more is written
}

// Review judges moves, whoever has planned them. Time is about linear in the cluster's replicas.
func (c *Cluster) Review(in Intent) Review {
	r := Review{Dirs: map[Replica]string{}, Flaws: c.findFlaws(in.Moves)}
	transfers := c.listTransfers(in)
	for _, b := range c.Brokers {
		for id, dir := range chooseDisks(c.Disks[b.ID], transfers[b.ID]) {
			r.Dirs[Replica{id, b.ID}] = dir
		}
		for _, d := range c.Disks[b.ID] {
			if s, isShort := findShortage(b.ID, d, transfers[b.ID]); isShort {
				r.Shortages = append(r.Shortages, s)
			}
		}
	}
	r.addRates(c.Throttles, in, transfers)
	return r
}

// FindUnfit returns the partitions whose moves have to be left out so that no disk fills.
func (r Review) FindUnfit() map[ID]bool {
	unfit := map[ID]bool{}
	for _, s := range r.Shortages {
		for _, id := range s.Excess {
			unfit[id] = true
		}
	}
	return unfit
}

func (c *Cluster) findFlaws(moves []Move) map[Flaw][]ID {
	targets, flaws, isCrowded := targetsOf(moves), map[Flaw][]ID{}, c.CrowdedTest()
	isClosed, rackOf := map[int32]bool{}, map[int32]string{}
	for _, b := range c.Brokers {
		isClosed[b.ID], rackOf[b.ID] = b.Role != Open, b.Rack
	}
	for _, p := range c.Partitions {
		to, isPlanned := targets[p.ID]
		if !isPlanned {
			continue
		}
		addIf := func(isFound bool, flaw Flaw) {
			if isFound {
				flaws[flaw] = append(flaws[flaw], p.ID)
			}
		}
		from, adding := p.Target(), Without(to, p.Replicas...)
		if len(to) == len(from) && len(Without(to, from...)) == 0 { // only the order changes
			continue
		}
		addIf(p.Leader < 0 && len(adding) > 0, NoSource)
		addIf(slices.ContainsFunc(adding, func(id int32) bool { return isClosed[id] }), ClosedTarget)
		addIf(len(Without(adding, c.Drained...)) < len(adding), DrainedTarget)
		addIf(len(to) < len(from), FewerReplicas)
		if isCrowded(to) {
			addIf(true, FewerRacks)
		} else {
			addIf(len(to) >= len(from) && losesRack(from, to, rackOf), LostRack)
		}
	}
	return flaws
}

// losesRack is false if one of the brokers has no rack, because that one may stand anywhere.
func losesRack(from, to []int32, rackOf map[int32]string) bool {
	collect := func(ids []int32) (racks []string) {
		for _, id := range ids {
			if !slices.Contains(racks, rackOf[id]) {
				racks = append(racks, rackOf[id])
			}
		}
		return racks
	}
	before, after := collect(from), collect(to)
	return len(after) < len(before) && !slices.Contains(before, "") && !slices.Contains(after, "")
}

// CrowdedTest returns a function that reports whether replicas share a rack although an open broker's rack has none
// of them. As in a plan, racks count only if every open broker has one.
func (c *Cluster) CrowdedTest() func(replicas []int32) bool {
	rackOf, open := map[int32]string{}, map[string]bool{}
	for _, b := range c.Brokers {
		if rackOf[b.ID] = b.Rack; b.Role == Open {
			open[b.Rack] = true
		}
	}
	return func(replicas []int32) bool {
		used, unused := map[string]bool{}, len(open)
		for _, id := range replicas {
			if open[rackOf[id]] && !used[rackOf[id]] {
				unused--
			}
			used[rackOf[id]] = true
		}
		return !open[""] && !used[""] && len(used) < len(replicas) && unused > 0
	}
}

func (r *Review) addRates(t Throttles, in Intent, transfers map[int32][]transfer) {
	seconds, overrides, replaced := map[Flow]float64{}, map[Rate]bool{}, map[Rate]bool{}
	for broker, list := range transfers {
		for _, x := range list {
			asked := in.Rate
			if x.local {
				asked = in.DiskRate
			}
			flows := x.listFlows(broker)
			applies := t.FindSlowest(x.ID, flows, asked)
			for _, f := range flows {
				rate := t.find(x.ID, f, asked)
				if rate.Bytes == 0 {
					continue
				}
				seconds[f] += float64(x.bytes) / float64(rate.Bytes)
				r.Seconds = max(r.Seconds, seconds[f])
				if !x.isIntended {
					continue
				}
				if applies > asked || rate.Bytes < asked {
					overrides[rate] = true
				}
				if inFile := t.findInFile(f); rate.Source == Asked && inFile.Bytes > 0 && inFile.Bytes != asked {
					replaced[inFile] = true
				}
			}
			if x.isIntended && applies > 0 {
				r.Slowest = min(cmp.Or(r.Slowest, applies), applies)
				r.Fastest = max(r.Fastest, applies)
			}
		}
	}
	r.Overrides = slices.SortedFunc(maps.Keys(overrides), Rate.compare)
	r.Replaced = slices.SortedFunc(maps.Keys(replaced), Rate.compare)
}

// Backlog is what remains to be copied in a flow.
type Backlog struct {
	Bytes      int64
	Partitions []ID // once for each new replica
}

// Backlogs returns what the running moves and the given ones have yet to copy.
func (c *Cluster) Backlogs(moves []Move) map[Flow]Backlog {
	backlogs, pending := map[Flow]Backlog{}, c.listTransfers(Intent{Moves: moves})
	for _, to := range c.Brokers {
		for _, t := range pending[to.ID] {
			for _, f := range t.listFlows(to.ID) {
				backlogs[f] = Backlog{backlogs[f].Bytes + t.bytes, append(backlogs[f].Partitions, t.ID)}
			}
		}
	}
	return backlogs
}

// Favours reports whether a move gives one of the brokers a replica or a preferred leadership.
func (m Move) Favours(brokers ...int32) bool {
	return slices.ContainsFunc(brokers, func(id int32) bool {
		return slices.Contains(m.Adding(), id) || m.To[0] == id && m.From[0] != id
	})
}

// DropHarmful returns a plan without the moves that would fill a disk, and the disks to request.
func (c *Cluster) DropHarmful(plan Plan) (Plan, map[Replica]string) {
	review := c.Review(Intent{Moves: plan.Moves})
	harmful := review.FindUnfit()
	plan.Drop(c, harmful)
	maps.DeleteFunc(review.Dirs, func(r Replica, _ string) bool { return harmful[r.ID] })
	return plan, review.Dirs
}

// Drop takes moves out of a plan. Those that were to empty a broker are then stuck for lack of space.
func (p *Plan) Drop(c *Cluster, dropped map[ID]bool) {
	isLeaving := func(id int32) bool { return c.Broker(id) != nil && c.Broker(id).Role == Leaving }
	var kept []Move
	for _, m := range p.Moves {
		if !dropped[m.ID] {
			kept = append(kept, m)
		} else if slices.ContainsFunc(m.From, isLeaving) {
			p.Stuck = append(p.Stuck, Stuck{m.ID, NoSpace})
		} else {
			p.Full = append(p.Full, Without(m.Adding(), p.Full...)...)
		}
	}
	p.Moves = kept
}
