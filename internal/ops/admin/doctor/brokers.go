package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// deadBrokers has one finding for each broker that does not serve this client. It calls a broker down only if nothing shows that
// it runs, because the fixes for a dead broker can lose records.
func deadBrokers(c *Cluster) (out []Finding) {
	for _, b := range c.Brokers {
		if b.Alive() || c.sharesAddress(b) {
			continue
		}
		f, explained := c.addressFault(b)
		switch {
		case explained:
		case c.isUnlisted(b.ID):
			f = c.missingListener(b)
		case b.State == admin.Silent:
			f = unansweringBroker(b)
		default:
			f = c.fencedBroker(b)
		}
		if b.State == admin.Silent && b.Drain != "" && !c.leadsAny(b.ID) { // clients may try it, but do not need it
			f.Severity = Risk
		}
		f.Nodes = []int32{b.ID}
		out = append(out, f)
	}
	slices.SortStableFunc(out, worstFirst)
	return out
}

func unansweringBroker(b Broker) Finding {
	if b.Rejection != "" {
		return Finding{
			Severity: Broken, Title: fmt.Sprintf("the TLS handshake or login with broker %d fails", b.ID), Why: fmt.Sprintf("at %q: %s", b.Address, b.Rejection),
			Cures: []Cure{{What: "compare its certificate and its ssl.* and sasl.* settings with those of the other brokers"}},
		}
	}
	return Finding{
		Severity: Broken, Title: fmt.Sprintf("broker %d does not answer", b.ID),
		Why: fmt.Sprintf("it has just died, has no room for more connections, or cannot be reached at %q from here (%s); "+
			"the controller still counts on it", b.Address, b.ProbeError),
		Cures: []Cure{{What: fmt.Sprintf("start broker %d; if it runs, check its log for limits, its advertised.listeners and the network", b.ID)}},
	}
}

// outage sorts the partitions of a fenced broker by how they suffer.
type outage struct{ offline, readOnly, short, moves []Partition }

func (c *Cluster) outageOf(id int32) outage {
	o := outage{moves: c.awaited(id)}
	c.EachPartition(func(t Topic, p Partition) {
		switch {
		case !slices.Contains(p.Replicas, id):
		case c.Health(t, p) == admin.BelowMinISR:
			o.readOnly = append(o.readOnly, p)
		case c.comes(p, id):
		case p.Leader < 0 && !c.hidesLeader(p):
			o.offline = append(o.offline, p)
		default:
			o.short = append(o.short, p)
		}
	})
	return o
}

func (c *Cluster) describeOutage(id int32, o outage) (why []string) {
	if n := len(o.offline); n > 0 {
		why = append(why, fmt.Sprintf("%s cannot be read or written, since no replica that may lead is alive: %s",
			cli.Count(n, "partition"), some(o.offline)))
	}
	if n := len(o.readOnly); n > 0 {
		why = append(why, fmt.Sprintf("%s %s writes, since fewer than min.insync.replicas are in sync: %s",
			cli.Count(n, "partition"), verbFor(n, "refuses", "refuse"), some(o.readOnly)), stalledWatermark)
	}
	if n := len(o.short); n > 0 {
		why = append(why, fmt.Sprintf("%s %s missing a replica: %s",
			cli.Count(n, "partition"), verbFor(n, "is", "are"), some(o.short))+c.atMinInSync(id))
	}
	if n := len(o.moves); n > 0 {
		why = append(why,
			fmt.Sprintf("the reassignment of %s waits for it: %s", cli.Count(n, "partition"), some(o.moves)))
	}
	return why
}

func (c *Cluster) fencedBroker(b Broker) Finding {
	o := c.outageOf(b.ID)
	f := Finding{
		Severity: Risk, Title: fmt.Sprintf("broker %d is down", b.ID), Why: strings.Join(c.describeOutage(b.ID, o), "; "),
		Cures: slices.Concat([]Cure{{What: fmt.Sprintf("start broker %d: what its disk holds comes back by itself", b.ID)}},
			c.cancel(o.moves), c.electUnclean(o.offline), c.acceptFewer(o.readOnly), c.replace(b.ID, slices.Concat(o.readOnly, o.short))),
	}
	if len(o.offline)+len(o.readOnly) > 0 {
		f.Severity = Broken
	}
	unused := f.Why == ""
	if unused {
		f.Why = "it is still registered, so no feature can be upgraded beyond what it supports"
	}
	switch {
	case b.Responds:
		f.Title, f.Cures[0] = fmt.Sprintf("broker %d is running but fenced", b.ID), handoverFix(b.ID)
	case !unused:
		f.Cures = append(f.Cures, c.abandonDisk(b.ID, o.offline)...)
	case !c.Unauthorized: // otherwise it may hold topics that this client cannot see
		f.Title = fmt.Sprintf("broker %d has no replicas and is down", b.ID)
		f.Cures = []Cure{{What: fmt.Sprintf("start broker %d", b.ID)}, {
			What: "or, if it is retired, remove its registration", Command: fmt.Sprintf("weir cluster unregister %s --id %d", c.ConnectFlags, b.ID),
		}}
	}
	if b.Unreachable {
		f.Cures[0] = silenceFix(b.ID)
	}
	if c.runsOnlyAsController(b.ID) {
		f.Why += fmt.Sprintf("; node %d runs, but its process.roles lacks broker", b.ID)
		f.Cures[0] = Cure{What: fmt.Sprintf("restart node %d with process.roles=broker,controller", b.ID)}
	}
	if !b.Seen.IsZero() {
		f.Why += "; it was last seen at " + b.Seen.Format(time.DateTime)
	}
	return f
}

func (c *Cluster) runsOnlyAsController(id int32) bool {
	return slices.ContainsFunc(c.NodeSettings, func(n inforce.Node) bool { return n.ID == id && !n.Broker })
}

// abandonDisk lists the ways to go on when a broker's disk will never return.
func (c *Cluster) abandonDisk(id int32, offline []Partition) []Cure {
	fixes := []Cure{{What: fmt.Sprintf(`or, if its disk is lost, start a broker with node.id=%d (broker.id in a ZooKeeper-era file) on an empty one: `+
		`docs/operate/routine.md, "Replace a disk"`, id)}}
	if len(offline) > 0 {
		fixes[0].LosesData, fixes[0].Cost = true, "the records of "+some(offline)+" that no other broker has"
	}
	runs := func(id int32) bool { return c.State(id) != admin.Down || c.responds(id) || c.isUnlisted(id) }
	for _, t := range c.Topics {
		if !config.IsStateTopic(t.Name) || !c.AllPartitions {
			continue
		}
		here := slices.ContainsFunc(offline, func(p Partition) bool { return p.Topic == t.Name })
		elsewhere := slices.ContainsFunc(t.Partitions, func(p Partition) bool { return slices.ContainsFunc(p.Replicas, runs) })
		if here && !elsewhere {
			fixes = append(fixes, Cure{
				What: fmt.Sprintf("or, if every disk with %s is lost (broker %s), delete that topic: it is created again on the live brokers",
					t.Name, some(c.missingReplicas(t.Partitions))),
				LosesData: true, Cost: "even if a disk returns, " + admin.InternalContent(t.Name),
				Command: chain([]string{
					fmt.Sprintf("weir topic unprotect %s --yes %s", t.Name, c.ConnectFlags),
					fmt.Sprintf("weir topics %s --delete --topic %s", c.ConnectFlags, t.Name),
				}),
			})
		}
	}
	return fixes
}
