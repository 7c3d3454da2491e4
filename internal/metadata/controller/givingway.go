package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// A broker gives way if it is drained, or lacks the keys that clients with tokens need. It then leads nothing that
// another broker can lead. It is not fenced, because it has to serve where no other replica is left.

// stance is what a broker's last heartbeat said about leading.
type stance uint8

const (
	unheard stance = iota // this controller has had no heartbeat yet
	willing
	unwilling
)

func readStance(req *kmsg.BrokerHeartbeatRequest) stance {
	_, avoidsLeading := findTag(req, meaning.AvoidLeadingTag)
	if avoidsLeading {
		return unwilling
	}
	return willing
}

func findTag(req *kmsg.BrokerHeartbeatRequest, wanted uint32) (value []byte, found bool) {
	req.UnknownTags.Each(func(tag uint32, content []byte) {
		if tag == wanted {
			value, found = content, true
		}
	})
	return value, found
}

func (c *Core) getStance(broker int32) stance {
	if ses := c.soft.brokers[broker]; ses != nil {
		return ses.stance
	}
	return unheard
}

func (c *Core) avoidsLeading(img *image.Image, broker int32) bool {
	return c.getStance(broker) == unwilling || img.IsDrained(broker)
}

// givesWay reports whether a broker avoids leading while one of the candidates does not. One that is yet unheard
// may lack keys too, so it is better only than a drained broker.
func (c *Core) givesWay(img *image.Image, broker int32, candidates []int32) bool {
	isBetter := func(id int32) bool {
		return !c.avoidsLeading(img, id) && (c.getStance(id) == willing || img.IsDrained(broker))
	}
	return c.avoidsLeading(img, broker) && slices.ContainsFunc(candidates, isBetter)
}

// findLeader returns the first of the brokers that does not give way to another. They must not be empty.
func (c *Core) findLeader(img *image.Image, brokers []int32) int32 {
	return brokers[slices.IndexFunc(brokers, func(id int32) bool { return !c.givesWay(img, id, brokers) })]
}

// keepsLeader reports whether finishing a reassignment now leaves a leader with keys, if there is one in the ISR.
// A drain holds up no reassignment, because it may last for ever.
func (c *Core) keepsLeader(img *image.Image, p *image.Partition) bool {
	mayLead := func(id int32) bool { return img.IsDrained(id) || !c.givesWay(img, id, p.ISR) }
	return slices.ContainsFunc(without(p.ISR, p.Removing...), mayLead)
}

// reviewLeaders runs at a heartbeat of an unfenced broker, which had the given stance before it. If it is unwilling,
// a successor may have joined one of its ISRs. If it has become willing, a reassignment may have waited.
func (c *Core) reviewLeaders(img *image.Image, broker int32, before stance) []records.Versioned {
	if before == willing && c.getStance(broker) == willing {
		return nil
	}
	affected := matching(img.PartitionsOn(broker), func(p *image.Partition) bool {
		return p.Leader != image.NoLeader && (p.IsReassigning() || c.givesWay(img, p.Leader, p.ISR))
	})
	if len(affected) == 0 {
		return nil
	}
	return c.changeAll(img, stanceReported{broker}, affected)
}
