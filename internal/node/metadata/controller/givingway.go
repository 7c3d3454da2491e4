package controller

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

func readStance(req *kmsg.BrokerHeartbeatRequest) standing.Stance {
	_, avoidsLeading := findTag(req, meaning.AvoidLeadingTag)
	if avoidsLeading {
		return standing.Unwilling
	}
	return standing.Willing
}

func findTag(req *kmsg.BrokerHeartbeatRequest, wanted uint32) (value []byte, found bool) {
	req.UnknownTags.Each(func(tag uint32, content []byte) {
		if tag == wanted {
			value, found = content, true
		}
	})
	return value, found
}

func (c *Core) getStance(broker int32) standing.Stance {
	if ses := c.soft.brokers[broker]; ses != nil {
		return ses.stance
	}
	return standing.Unheard
}

func (c *Core) givesWay(img *image.Image, broker int32, candidates []int32) bool {
	return standing.GivesWay(img, c.getStance, broker, candidates)
}

// keepsLeader reports whether finishing a reassignment now leaves a leader with keys, if there is one in the ISR.
// A drain holds up no reassignment, because it may last for ever.
func (c *Core) keepsLeader(img *image.Image, p *image.Partition) bool {
	mayLead := func(id int32) bool { return img.IsDrained(id) || !c.givesWay(img, id, p.ISR) }
	return slices.ContainsFunc(without(p.ISR, p.Removing...), mayLead)
}

// reviewLeaders runs at a heartbeat of an unfenced broker, which had the given stance before it. If it is unwilling,
// a successor may have joined one of its ISRs. If it has become willing, a reassignment may have waited for it.
func (c *Core) reviewLeaders(img *image.Image, broker int32, before standing.Stance) []records.Versioned {
	if before == standing.Willing && c.getStance(broker) == standing.Willing {
		return nil
	}
	affected := matching(c.chooseReviewed(img, broker), func(p *image.Partition) bool {
		isLedReplica := p.Leader != image.NoLeader && slices.Contains(p.Replicas, broker)
		return isLedReplica && (p.IsReassigning() || c.givesWay(img, p.Leader, p.ISR))
	})
	if len(affected) == 0 {
		return nil
	}
	return c.changeAll(img, stanceReported{broker}, affected)
}

// chooseReviewed returns partitions that include all those which a broker's stance can change. A new controller hears
// every stance for the first time, and must not visit every replica of the cluster for that. An unwilling leader
// finds a new successor at its own next heartbeat.
func (c *Core) chooseReviewed(img *image.Image, broker int32) iter.Seq2[image.PartitionID, *image.Partition] {
	if c.getStance(broker) == standing.Unwilling || img.NumReplicasOn(broker) < img.NumReassigning() {
		return img.PartitionsOn(broker)
	}
	return img.Reassigning()
}
