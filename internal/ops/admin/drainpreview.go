package admin

import (
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/cli"
)

// fewestCopies is the size below which a drain takes no ISR.
const fewestCopies = 2

// SetDrains marks the drained brokers.
func (c *Cluster) SetDrains(drained map[int32]drain.Origin) {
	for i, b := range c.Brokers {
		c.Brokers[i].Drain = drained[b.ID]
	}
}

// IsDrained reports whether a broker is drained.
func (c *Cluster) IsDrained(broker int32) bool {
	return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == broker && b.Drain != "" })
}

// CanSpare reports whether a replica is out of sync only because its broker is drained, and the ISR can spare it.
func (c *Cluster) CanSpare(t Topic, p Partition, broker int32) bool {
	if slices.Contains(p.InSync, broker) || len(p.InSync) < max(c.Need(t, p), fewestCopies) || !c.IsDrained(broker) {
		return false
	}
	role := c.Role(p, broker)
	return (role == Lagging || role == Unresponsive) && !slices.Contains(p.Damaged, broker) && !c.awaits(p, broker)
}

// FindRack returns "" for a broker that has no rack or is unknown.
func (c *Cluster) FindRack(broker int32) string {
	if i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == broker }); i >= 0 {
		return c.Brokers[i].Rack
	}
	return ""
}

// OneRackCost says what it means that all in-sync replicas of partitions are in one rack.
const OneRackCost = "the loss of that rack would take them offline, and can lose acknowledged records"

// StopAdvice applies once a broker is drained. Clients go on finding it in their metadata while it runs.
const StopAdvice = "If clients cannot reach it, stop it too once weir safe-to-stop agrees, " +
	"because they keep trying it for as long as it runs."

// awaits reports whether a reassignment cannot finish unless a replica is in sync, as drain.ListIn decides.
func (c *Cluster) awaits(p Partition, broker int32) bool {
	m, _ := c.Reassignment(p)
	shrinks := len(m.Removing) > len(m.Adding)
	return !slices.Contains(m.Removing, broker) && (shrinks || slices.Contains(m.Adding, broker))
}

// KeepReason says why a drained broker goes on serving a partition. It completes "because".
type KeepReason string

// The reasons, the first two for leading.
const (
	OnlyReplica      KeepReason = "there is no other replica"
	NoSuccessor      KeepReason = "the other replicas are out of sync or drained"
	NeededForMinISR  KeepReason = "min.insync.replicas requires it"
	NeededAsSecond   KeepReason = "new records would otherwise have a single copy"
	NeededForRacks   KeepReason = config.KeyMinRacks + " requires its rack"
	NeededForMoveEnd KeepReason = "a reassignment waits for it"
)

// Kept is the partitions that a drained broker goes on serving for one reason.
type Kept struct {
	Reason     KeepReason
	Partitions []Partition
}

// Leads reports whether the broker leads these partitions, and is not merely in sync.
func (k Kept) Leads() bool { return k.Reason == OnlyReplica || k.Reason == NoSuccessor }

// Describe returns a sentence without its subject and full stop.
func (k Kept) Describe() string {
	verb := "stays in sync for"
	if k.Leads() {
		verb = "keeps leading"
	}
	return fmt.Sprintf("%s %s, because %s: %s",
		verb, cli.Count(len(k.Partitions), "partition"), k.Reason, cli.Some(k.Partitions))
}

// DrainPreview is what a drain changes, or has yet to change.
type DrainPreview struct {
	Broker    int32
	Leads     int         // partitions, now
	HandsOver []Partition // those of them that get another leader
	LeavesISR int         // partitions whose new records then have one copy fewer
	StaysOut  int         // partitions whose ISRs lack it already, and do not take it back
	InOneRack []Partition // those of both kinds whose other in-sync replicas all share a rack that it is not in
	Kept      []Kept

	LeadsQuorum        bool
	HasQuorumSuccessor bool     // a voter that is not drained
	MayMissTopics      bool     // this client may not see them all
	Unread             []string // what the preview lacks, and why
}

// PreviewDrain applies the rules of the controller and of package isr to a broker. It leaves the quorum out.
func (c *Cluster) PreviewDrain(broker int32, rule racks.Rule) DrainPreview {
	preview, kept := DrainPreview{Broker: broker}, map[KeepReason][]Partition{}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 || !slices.Contains(p.Replicas, broker) {
				continue
			}
			reason := c.findKeepReason(t, p, broker, rule)
			isInSync := slices.Contains(p.InSync, broker)
			switch {
			case reason == "" && isInSync:
				preview.LeavesISR++
			case reason == "":
				preview.StaysOut++
			case isInSync:
				kept[reason] = append(kept[reason], p)
			}
			if reason == "" && racks.HoldsSecondRack(c.FindRack, broker, p.InSync) {
				preview.InOneRack = append(preview.InOneRack, p)
			}
			if p.Leader != broker {
				continue
			}
			preview.Leads++
			if !(Kept{Reason: reason}).Leads() {
				preview.HandsOver = append(preview.HandsOver, p)
			}
		}
	}
	order := []KeepReason{OnlyReplica, NoSuccessor, NeededForMinISR, NeededAsSecond, NeededForRacks, NeededForMoveEnd}
	for _, reason := range order {
		if len(kept[reason]) > 0 {
			preview.Kept = append(preview.Kept, Kept{reason, kept[reason]})
		}
	}
	return preview
}

// findKeepReason returns "" if the ISR can do without the replica on the broker.
func (c *Cluster) findKeepReason(t Topic, p Partition, broker int32, rule racks.Rule) KeepReason {
	isDrained := func(id int32) bool { return id == broker || c.IsDrained(id) }
	staying := slices.DeleteFunc(slices.Clone(p.InSync), isDrained)
	switch {
	case len(p.Replicas) == 1:
		return OnlyReplica
	case len(staying) == 0 && p.Leader == broker:
		return NoSuccessor
	case len(staying) == 0:
		staying = append(staying, p.Leader)
	}
	findNeed := func(id int32) KeepReason {
		switch {
		case len(staying) < c.Need(t, p):
			return NeededForMinISR
		case len(staying) < fewestCopies:
			return NeededAsSecond
		case !rule.Met(staying) && rule.Adds(id, staying):
			return NeededForRacks
		case c.awaits(p, id):
			return NeededForMoveEnd
		}
		return ""
	}
	for _, id := range p.Replicas { // of several drained members, the first ones stay
		if id == broker {
			break
		}
		if slices.Contains(p.InSync, id) && !slices.Contains(staying, id) && findNeed(id) != "" {
			staying = append(staying, id)
		}
	}
	return findNeed(broker)
}

// Describe returns the preview in whole sentences.
func (p DrainPreview) Describe() []string {
	lines := []string{fmt.Sprintf("Broker %d leads no partition.", p.Broker)}
	if p.Leads > 0 {
		lines[0] = fmt.Sprintf("Broker %d leads %s, and hands over %d.",
			p.Broker, cli.Count(p.Leads, "partition"), len(p.HandsOver))
	}
	if p.LeadsQuorum && p.HasQuorumSuccessor {
		lines = append(lines, "It resigns as the leader of the controllers, if enough others are healthy.")
	} else if p.LeadsQuorum {
		lines = append(lines, "It keeps leading the controllers, because no other voter can take over.")
	}
	if p.LeavesISR > 0 {
		lines = append(lines, fmt.Sprintf("It leaves the in-sync replicas of %s. "+
			"New records are then acknowledged with one copy fewer.", cli.Count(p.LeavesISR, "partition")))
	}
	if p.StaysOut > 0 {
		lines = append(lines, fmt.Sprintf("It is outside the in-sync replicas of %s, and stays outside even if "+
			"it keeps up. New records there have one copy fewer.", cli.Count(p.StaysOut, "partition")))
	}
	if p.LeavesISR+p.StaysOut > 0 {
		lines = append(lines, "It copies while it runs, but can fall behind without limit. If another broker fails "+
			"then, writes can stop until it has caught up. weir drain and weir doctor show its lag.")
	}
	if len(p.InOneRack) > 0 {
		lines = append(lines, fmt.Sprintf("All in-sync replicas of %s will then be in one rack, so %s: %s.",
			cli.Count(len(p.InOneRack), "partition"), OneRackCost, cli.Some(p.InOneRack)))
	}
	for _, k := range p.Kept {
		lines = append(lines, "It "+k.Describe()+".")
	}
	for _, what := range p.Unread {
		lines = append(lines, "Not examined: "+what)
	}
	return lines
}

// ListWarnings returns those of a preview. A broker that someone has drained already needs no second consent.
func (d *Drainer) ListWarnings(p DrainPreview) []string {
	if !p.IsRisky() || d.Drained[p.Broker] == drain.Manual {
		return nil
	}
	return []string{fmt.Sprintf("while broker %d is drained, the cluster may withstand one failure fewer.", p.Broker)}
}

// IsRisky reports whether the drain leaves records with fewer copies, or may do so for all that could be read.
func (p DrainPreview) IsRisky() bool {
	return p.LeavesISR+p.StaysOut+len(p.InOneRack)+len(p.Unread) > 0
}
