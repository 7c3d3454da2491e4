package controller

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/image"
)

const (
	maxProbePartitions = 2000
	firstProbeRetryMs  = 10
)

// Probe asks the driver to run a logend.Query against a broker and to pass the reports to Core.Probed, whatever the outcome.
type Probe struct {
	Broker     *image.Broker
	Partitions []logend.Partition
}

// prober paces the probes of one broker until it restarts. Only one is in flight, and the pause between them grows
// while they bring no report.
type prober struct {
	inFlight   bool
	nextMs     int64
	backoffMs  backoff.Delay[int64]
	nextWarnMs int64
	skip       int // where the next probe starts, so that partitions that keep failing do not starve the others
}

func (c *Core) planProbes(img *image.Image, wanted map[int32][]image.PartitionID, nowMs int64) []Probe {
	maps.DeleteFunc(c.soft.probers, func(ref BrokerRef, _ *prober) bool { return checkEpoch(img, ref.ID, ref.Epoch) != nil })
	var out []Probe
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		b, _ := img.Broker(id)
		pr := c.soft.probers[BrokerRef{id, b.Epoch}]
		if pr == nil {
			pr = &prober{}
			c.soft.probers[BrokerRef{id, b.Epoch}] = pr
		}
		if pr.inFlight {
			continue
		}
		if nowMs < pr.nextMs {
			c.soft.recheckMs[id] = pr.nextMs
			continue
		}
		if pr.skip >= len(wanted[id]) {
			pr.skip = 0
		}
		probe := Probe{Broker: b}
		for _, p := range wanted[id][pr.skip:min(len(wanted[id]), pr.skip+maxProbePartitions)] {
			t, _ := img.TopicByID(p.Topic)
			probe.Partitions = append(probe.Partitions, logend.Partition{
				Topic: t.Name, TopicID: t.ID, ID: p.Partition, LeaderEpoch: img.Partition(p).LeaderEpoch,
				Base: c.soft.recoveries[p].replicas[id].base,
			})
		}
		pr.inFlight, pr.skip = true, pr.skip+maxProbePartitions
		out = append(out, probe)
	}
	return out
}

// Probed takes one report for each partition of a probe. Those of an earlier broker epoch or leader epoch are ignored.
func (c *Core) Probed(s Step, probe Probe, reports []logend.Report) Result {
	b := probe.Broker
	pr := c.soft.probers[BrokerRef{b.ID, b.Epoch}]
	if pr == nil {
		return Result{}
	}
	var res Result
	pr.backoffMs.Next(firstProbeRetryMs, min(recoveryCheckMs, c.o.SessionTimeoutMs/4))
	for i, report := range reports {
		p := probe.Partitions[i]
		switch x := c.findCandidate(BrokerRef{b.ID, b.Epoch}, p); {
		case x == nil:
		case report.Err == nil:
			x.end, x.lacksPrefix = &report.End, report.LacksPrefix
			x.comparedWith, x.holdsBase = p.Base, report.HoldsBase
			pr.backoffMs.Reset()
		case report.Damaged:
			x.bound = &report.End
		case report.Loading():
			x.silentSinceMs = s.NowMs
		case s.NowMs-x.silentSinceMs >= c.o.SessionTimeoutMs/2 && due(&pr.nextWarnMs, recoveryWarnMs, s.NowMs):
			res.Warnings = append(res.Warnings,
				fmt.Sprintf("unclean recovery cannot get the log end of %s-%d from broker %d; retrying: %v", p.Topic, p.ID, b.ID, report.Err))
		}
	}
	pr.inFlight, pr.nextMs = false, s.NowMs+pr.backoffMs.Last()
	c.recheckSoon(b.ID)
	return res
}

// TakeLogEnds takes the reports that a broker sends without a probe, which serves where the controller cannot connect
// to it. A report that arrives before its recovery has begun is dropped, because the broker repeats it.
func (c *Core) TakeLogEnds(s Step, req *kmsg.FetchRequest) Result {
	a := logend.ReadAnnouncement(req)
	for i, report := range a.Reports {
		switch x := c.findCandidate(BrokerRef{a.Broker, a.BrokerEpoch}, a.Partitions[i]); {
		case x == nil || x.end != nil:
		case report.Loading():
			x.silentSinceMs = s.NowMs
		default:
			x.end, x.lacksPrefix = &report.End, report.LacksPrefix
			c.recheckSoon(a.Broker)
		}
	}
	return Result{Response: req.ResponseKind()}
}

// findCandidate returns nil unless a recovery knows the replica in this broker epoch and leader epoch.
func (c *Core) findCandidate(b BrokerRef, p logend.Partition) *candidate {
	r := c.soft.recoveries[image.PartitionID{Topic: p.TopicID, Partition: p.ID}]
	if r == nil || r.leaderEpoch != p.LeaderEpoch {
		return nil
	}
	if x := r.replicas[b.ID]; x != nil && x.brokerEpoch == b.Epoch {
		return x
	}
	return nil
}
