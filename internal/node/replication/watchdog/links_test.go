package watchdog

import (
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/isr"
)

const ticksUntilSilent = 8

func (*cluster) TakeFetched() map[int32]bool { return nil }

func (c *cluster) tickLinks(count int) {
	for range count {
		h := &Health{Silent: c.actor.checkLinks(c.t.Context(), c.img, false)}
		h.registration, _ = c.img.Broker(1)
		c.actor.health.Store(h)
	}
}

func (c *cluster) expectSilent(when string, want bool) {
	c.t.Helper()
	forISR := c.actor.Contact(2) == isr.Silent
	forHandover := c.actor.assess(c.actor.Health(), c.img).Silent[2]
	if forISR != want || forHandover != want {
		c.t.Errorf("%s: silent for the ISR %t and for a handover %t, want %t", when, forISR, forHandover, want)
	}
}

func TestOnlyAReturnStartsTheSilenceAgain(t *testing.T) {
	fence, unfence := &records.FenceBrokerRecord{ID: 1}, &records.UnfenceBrokerRecord{ID: 1}
	for name, test := range map[string]struct {
		changes             []records.Metadata
		handedOver, forgets bool
	}{
		"a return":          {changes: []records.Metadata{fence, unfence}, forgets: true},
		"during a handover": {changes: []records.Metadata{fence, unfence}, handedOver: true},
		"still fenced":      {changes: []records.Metadata{fence}},
		"another broker": {changes: []records.Metadata{
			&records.FenceBrokerRecord{ID: 2}, &records.UnfenceBrokerRecord{ID: 2},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			l := &link{id: 2, due: make(chan struct{}, 1)}
			l.keepaliveReceived.Store(true)
			c.actor.links.Store(&links{2: l})
			c.tickLinks(1 + ticksUntilSilent)
			c.expectSilent("at first", true)

			c.actor.state.Store(&State{Fenced: test.handedOver})
			c.replay(test.changes...)
			c.expectSilent("before the next tick", !test.forgets)
			c.tickLinks(ticksUntilSilent - 1)
			c.expectSilent("soon after", !test.forgets)
			c.tickLinks(1)
			c.expectSilent("if it lasts", true)
		})
	}
}
