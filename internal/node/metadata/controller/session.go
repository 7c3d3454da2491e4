package controller

import (
	"math"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/slowness"
	"weir/internal/node/metadata/standing"
)

// session is what the active controller knows of a broker beyond its registration.
type session struct {
	epoch          int64
	contactMs      int64 // last heartbeat in this epoch; noContact: none, the session is not valid
	reportedOffset int64 // highest metadata offset that the broker says it has applied; -1 unknown
	shutdownMark   int64 // offset of the records that moved its leaders away; noMark: it is not stopping
	fenced         bool
	barred         bool // alive, but its heartbeats cannot unfence it
	stance         standing.Stance
	presence       presence
	unfencedMs     int64 // when it was last unfenced by this controller
	absentDueMs    int64 // when its ISRs stop waiting for brokers that have not started; 0: done
	reachableMs    int64 // when clients can know its address; 0: they do
	returnDueMs    int64 // when it gets its preferred leaderships back; 0: not waiting
	returnWaitMs   int64 // the wait, doubled while the broker keeps dying
	diedMs         int64 // when its session last ended without its consent, in this epoch or an earlier one; 0: never

	declines map[image.PartitionID]decline

	slowness       slowness.Summary // of its last heartbeat
	hasBadSlowness bool
}

const (
	noContact = math.MinInt64
	noMark    = -1
)

func (c *Core) register(id int32, epoch int64, fenced bool, nowMs int64) {
	old := c.soft.brokers[id]
	if old != nil && old.epoch == epoch {
		old.fenced = fenced
		return
	}
	n := &session{epoch: epoch, contactMs: noContact, reportedOffset: -1, shutdownMark: noMark, fenced: fenced}
	if !fenced {
		n.contactMs = nowMs
		n.absentDueMs = nowMs + c.o.SessionTimeoutMs
	}
	c.soft.brokers[id] = n
}

// renew begins the session of a new incarnation. How often the earlier ones died is remembered.
func (c *Core) renew(id int32, epoch, nowMs int64, newHost bool) {
	old := c.soft.brokers[id]
	delete(c.soft.brokers, id)
	c.register(id, epoch, true, nowMs)
	c.soft.brokers[id].reachableMs = nowMs + c.o.AddressWaitMs
	if newHost { // the setting was chosen for the old names
		c.soft.brokers[id].reachableMs = nowMs + max(c.o.AddressWaitMs, c.o.NewHostWaitMs)
	}
	if old != nil {
		c.soft.brokers[id].diedMs, c.soft.brokers[id].returnWaitMs = old.diedMs, old.returnWaitMs
	}
}

func (c *Core) validSession(id int32, epoch, nowMs int64) bool {
	b := c.soft.brokers[id]
	return b != nil && b.epoch == epoch && b.contactMs != noContact && nowMs-b.contactMs < c.o.SessionTimeoutMs
}

// BrokerRef names one registration of a broker.
type BrokerRef struct {
	ID    int32
	Epoch int64
}

// died notes that a session has ended.
func (c *Core) died(ses *session, nowMs int64) {
	ses.contactMs, ses.fenced, ses.shutdownMark, ses.returnDueMs = noContact, true, noMark, 0
	const soon = 10 * 60 * 1000
	if ses.diedMs != 0 && nowMs-ses.diedMs < soon {
		ses.returnWaitMs *= 2
	} else {
		ses.returnWaitMs = 0
	}
	ses.diedMs = nowMs
}
