package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/slowness"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// readSlowBrokers ignores a refusal, because the brokers' settings are then refused too, which is reported.
func (r *reader) readSlowBrokers(ctx context.Context) (err error) {
	r.Slow, err = admin.ReadSlowBrokers(ctx, r.Client, r.Brokers)
	return ignoreRefusal(err)
}

// readDrains ignores a refusal likewise.
func (r *reader) readDrains(ctx context.Context) (err error) {
	r.Drains, err = admin.ReadDrains(ctx, r.Client, r.listFittestFirst())
	r.SetDrains(r.Drains.Drained)
	return ignoreRefusal(err)
}

// measureDrainLags cannot fail, because each lag says what is unknown of it.
func (r *reader) measureDrainLags(quick bool) func(context.Context) error {
	limit := admin.LongLagWatch
	if quick {
		limit = admin.ShortLagWatch
	}
	return func(ctx context.Context) error {
		r.DrainLags = r.MeasureDrainLags(ctx, r.Client, limit)
		return nil
	}
}

func ignoreRefusal(err error) error {
	if client.IsUnauthorized(err) {
		return nil
	}
	return err
}

// listFittestFirst returns the live brokers, with the slow and the drained ones last.
func (c *Cluster) listFittestFirst() []int32 {
	var fit, sick []int32
	for _, id := range c.Living() {
		if _, isSlow := c.findSlow(id); isSlow || c.IsDrained(id) {
			sick = append(sick, id)
		} else {
			fit = append(fit, id)
		}
	}
	return append(fit, sick...)
}

func (c *Cluster) findSlow(id int32) (admin.SlowBroker, bool) {
	if i := slices.IndexFunc(c.Slow, func(s admin.SlowBroker) bool { return s.ID == id }); i >= 0 {
		return c.Slow[i], true
	}
	return admin.SlowBroker{}, false
}

// ListDrained returns the ids of the drained brokers.
func (c *Cluster) ListDrained() (ids []int32) {
	for _, b := range c.Brokers {
		if b.Drain != "" {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (c *Cluster) canSpare(p Partition, id int32) bool {
	t := c.Topic(p.Topic)
	return t != nil && c.CanSpare(*t, p, id)
}

func (c *Cluster) leadsAny(id int32) (found bool) {
	c.EachPartition(func(_ Topic, p Partition) { found = found || p.Leader == id })
	return found
}

func describeSlowness(s admin.SlowBroker) string { return some(s.Waits) + "; " + s.DescribeCause() }

// offerDrain returns no fix where weir drain would refuse, or would have no effect.
func (c *Cluster) offerDrain(id int32) []Cure {
	hasOther := slices.ContainsFunc(c.Living(), func(other int32) bool { return other != id })
	if !c.Drains.Supported || len(c.Drains.Unable) > 0 || c.IsDrained(id) || !hasOther || c.Quorum.Lost {
		return nil
	}
	cost := "new records have one copy fewer until it returns"
	if n := c.countLeftInOneRack(id); n > 0 {
		cost = fmt.Sprintf("all in-sync replicas of %s are then in one rack, so %s",
			cli.Count(n, "partition"), admin.OneRackCost)
	}
	return []Cure{{
		What:    "or take it out of service, so that clients no longer wait for it",
		Cost:    cost,
		Command: fmt.Sprintf("weir drain %d %s", id, c.ConnectFlags),
	}}
}

// offerStop is for a broker that clients cannot reach.
func (c *Cluster) offerStop(id int32) []Cure {
	if !c.IsDrained(id) && c.offerDrain(id) == nil {
		return nil
	}
	return []Cure{{
		What: "once it is drained, stop it if weir safe-to-stop agrees, because clients keep trying it while it runs",
	}}
}

func (c *Cluster) countLeftInOneRack(id int32) int {
	return len(c.PreviewDrain(id, c.rackRule()).InOneRack)
}

// adviseRepair does not blame the machine where only the link to its site may be slow.
func (c *Cluster) adviseRepair(s admin.SlowBroker) Cure {
	rack := c.FindRack(s.ID)
	hasNeighbour := slices.ContainsFunc(c.Living(), func(id int32) bool { return id != s.ID && c.FindRack(id) == rack })
	if rack == "" || hasNeighbour || s.Cause == slowness.Disk || s.Cause == slowness.Processor {
		return Cure{What: "check its machine, and repair or replace it"}
	}
	return Cure{What: fmt.Sprintf("check the link to rack %q first, and widen it if it is too narrow: "+
		"this is the only broker that runs there, so its machine may be healthy", rack)}
}

// slowBrokers leaves out the drained ones, whose reminder says whether they are slow.
func slowBrokers(c *Cluster) (out []Finding) {
	for _, s := range c.Slow {
		if c.IsDrained(s.ID) {
			continue
		}
		f := Finding{
			Severity: Broken, Title: fmt.Sprintf("broker %d is slow", s.ID), Nodes: []int32{s.ID},
			Why: "writes wait for it to confirm their records: " + describeSlowness(s),
		}
		f.Cures = append(c.offerDrain(s.ID), c.adviseRepair(s))
		switch inOneRack := c.countLeftInOneRack(s.ID); {
		case inOneRack > 0:
			f.Why += fmt.Sprintf("; without it, all in-sync replicas of %s would be in one rack",
				cli.Count(inOneRack, "partition"))
			if c.Drains.Automatic {
				f.Why += ", so the controller does not drain it"
			}
			f.Cures = append([]Cure{c.adviseRepair(s)}, c.offerDrain(s.ID)...)
		case len(c.Drains.Unable) > 0:
			f.Why += fmt.Sprintf("; it cannot be drained, because nodes %v would ignore that", c.Drains.Unable)
			f.Cures = append(f.Cures, Cure{What: "until then, stop it if weir safe-to-stop agrees"})
		case c.Drains.Automatic:
			f.Why += "; " + drain.AutomaticKey + " is on, but acts only while no other broker is drained, " +
				"and spares the last in-sync broker of a second rack"
		default:
			f.Cures = append(f.Cures, Cure{
				What: "to let the controller drain slow brokers by itself, set " + drain.AutomaticKey + "=true",
			})
		}
		out = append(out, f)
	}
	return out
}

// drainedBrokers names their nodes, so that a script that waits for health does not go on to stop another broker.
func drainedBrokers(c *Cluster) (out []Finding) {
	for _, b := range c.Brokers {
		if b.Drain == "" {
			continue
		}
		f := Finding{
			Severity: Risk, Title: fmt.Sprintf("broker %d is drained", b.ID), Nodes: []int32{b.ID},
			Why: "an operator has drained it, and it stays out of service until it is returned",
		}
		if b.Drain == drain.Automatic {
			f.Why = "the controller has drained it because it was slow, and returns it when it has recovered"
		}
		spared := c.describeSpared(b.ID)
		f.Why += spared
		lag, isMeasured := c.DrainLags[b.ID]
		if isMeasured && (spared != "" || lag.Trend() != admin.KeepsUp) { // no visible partition is no evidence
			f.Why += "; " + strings.Join(c.DescribeLag(lag, c.rackRule()), "; ")
		}
		if len(lag.Behind) > 0 {
			f.Title += " and behind its leaders"
		}
		if s, isSlow := c.findSlow(b.ID); isSlow {
			f.Why += "; it is still slow: " + describeSlowness(s)
			f.Cures = []Cure{c.adviseRepair(s)}
		} else if b.Alive() {
			f.Why += "; the other brokers do not find it slow now"
		}
		if len(lag.Behind) > 0 {
			f.Cures = append(f.Cures, Cure{What: "until it has caught up, " + admin.LagAdvice})
		}
		f.Cures = append(f.Cures, Cure{
			What:    "when it is fit, return it to service",
			Command: fmt.Sprintf("weir drain %d --undo %s", b.ID, c.ConnectFlags),
		})
		out = append(out, f)
	}
	return out
}

// describeSpared has clauses about the partitions that do without a drained broker; "" without any.
func (c *Cluster) describeSpared(id int32) (text string) {
	var spared int
	var inOneRack []Partition
	c.EachPartition(func(t Topic, p Partition) {
		if !c.CanSpare(t, p, id) {
			return
		}
		spared++
		if racks.HoldsSecondRack(c.FindRack, id, p.InSync) {
			inOneRack = append(inOneRack, p)
		}
	})
	if spared > 0 {
		text = fmt.Sprintf("; new records of %s have one copy fewer", cli.Count(spared, "partition"))
	}
	if len(inOneRack) > 0 {
		text += fmt.Sprintf("; all in-sync replicas of %s are in one rack (%s), so %s",
			cli.Count(len(inOneRack), "partition"), some(inOneRack), admin.OneRackCost)
	}
	return text
}

func ignoredDrains(c *Cluster) []Finding {
	drained, unable := c.ListDrained(), c.Drains.Unable
	if len(drained) == 0 || len(unable) == 0 {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: cli.Count(len(unable), "node") + " cannot obey a drain",
		Why: fmt.Sprintf("Apache Kafka runs on nodes %v. Such a leader waits for the drained "+
			"brokers %v again, and such a controller elects them", unable, drained),
		Cures: []Cure{{What: "upgrade these nodes, or unregister those that are gone"}},
	}}
}

// risksOfDrains names the drained brokers that partitions would need if another broker stopped. They would rejoin by
// themselves, but writes would wait for that.
func (c *Cluster) risksOfDrains(id int32) (risks []string) {
	rule := c.rackRule()
	for _, drained := range c.ListDrained() {
		var needy []Partition
		c.EachPartition(func(t Topic, p Partition) {
			if !slices.Contains(p.InSync, id) || !c.CanSpare(t, p, drained) {
				return
			}
			others := c.listInSyncWithout(p, id)
			if len(others) < c.Need(t, p) || !rule.Keeps(p.InSync, others) && rule.Adds(drained, others) {
				needy = append(needy, p)
			}
		})
		if len(needy) > 0 {
			const risk = "%s would need broker %d, which is drained; return it first with weir drain %[2]d --undo, " +
				"and wait until it is in sync"
			risks = append(risks, fmt.Sprintf(risk, cli.Count(len(needy), "partition"), drained))
		}
	}
	return risks
}
