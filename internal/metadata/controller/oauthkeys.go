package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// Clients with tokens cannot use a broker that lacks the identity provider's keys. Such a broker gives way: it leads
// nothing that a broker with keys can lead. It is not fenced, because its replicas still count toward the minimum ISR,
// and can serve the other clients when no broker with keys is left.

// keyState is what a broker's last heartbeat said about its keys.
type keyState uint8

const (
	keysUnknown keyState = iota // this controller has had no heartbeat yet
	keysPresent                 // or not needed
	keysMissing
)

func readKeyState(req *kmsg.BrokerHeartbeatRequest) keyState {
	state := keysPresent
	req.UnknownTags.Each(func(tag uint32, _ []byte) {
		if tag == meaning.AvoidLeadingTag {
			state = keysMissing
		}
	})
	return state
}

func (c *Core) getKeyState(broker int32) keyState {
	if ses := c.soft.brokers[broker]; ses != nil {
		return ses.keys
	}
	return keysUnknown
}

// givesWay reports whether a broker lacks keys while one of its rivals is known to have them.
func (c *Core) givesWay(broker int32, rivals []int32) bool {
	hasKeys := func(id int32) bool { return c.getKeyState(id) == keysPresent }
	return c.getKeyState(broker) == keysMissing && slices.ContainsFunc(rivals, hasKeys)
}

// findLeader returns the first of the brokers that does not give way to another. They must not be empty.
func (c *Core) findLeader(brokers []int32) int32 {
	return brokers[slices.IndexFunc(brokers, func(id int32) bool { return !c.givesWay(id, brokers) })]
}

// keepsKeys reports whether finishing a reassignment now leaves a leader with keys, if there is one in the ISR.
func (c *Core) keepsKeys(p *image.Partition) bool {
	return slices.ContainsFunc(without(p.ISR, p.Removing...), func(id int32) bool { return !c.givesWay(id, p.ISR) })
}

// reviewLeaders runs at a heartbeat of an unfenced broker, whose keys were in the given state before it. If it
// lacks them, a broker with keys may have joined one of its ISRs. If it has got them, a reassignment may have waited.
func (c *Core) reviewLeaders(img *image.Image, broker int32, before keyState) []records.Versioned {
	if before == keysPresent && c.getKeyState(broker) == keysPresent {
		return nil
	}
	affected := matching(img.PartitionsOn(broker), func(p *image.Partition) bool {
		return p.Leader != image.NoLeader && (p.IsReassigning() || c.givesWay(p.Leader, p.ISR))
	})
	if len(affected) == 0 {
		return nil
	}
	return c.changeAll(img, keysReported{broker}, affected)
}
