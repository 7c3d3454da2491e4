package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

// phase is where a broker is in the life cycle of KIP-631.
type phase uint8

const (
	fenced phase = iota
	unfenced
	stopping // its leaderships have moved, and it waits for the other brokers to learn that
	stopped  // only a result: the next heartbeat finds the broker fenced
)

// facts is a set of things that are true of a heartbeat and its sender.
type facts uint8

const (
	wantsFence facts = 1 << iota
	wantsShutdown
	behind    // it has not applied its own registration yet
	leading   // it leads a partition
	unnoticed // a serving broker has not applied the shutdown mark yet
	diskless  // all its directories have failed, which no record can say
	retired   // its registration is in controlled shutdown, which no record can undo

	otherwise facts = 0
	exited          = wantsFence | wantsShutdown // how a new process reports the end of its predecessor
)

// heartbeatRule applies to a broker in one phase if all of its facts hold.
type heartbeatRule struct {
	from   phase
	when   facts
	to     phase
	change statusChange
}

// heartbeatRules are the transitions of KIP-631. The first match applies, and each phase has a default.
var heartbeatRules = []heartbeatRule{
	{fenced, wantsShutdown, stopped, fencing},
	{fenced, wantsFence, fenced, noChange},
	{fenced, behind, fenced, noChange},
	{fenced, diskless, fenced, noChange},
	{fenced, retired, fenced, noChange},
	{fenced, otherwise, unfenced, unfencing},

	{unfenced, exited, stopped, fencing},
	{unfenced, wantsFence, fenced, fencing},
	{unfenced, wantsShutdown | leading, stopping, shuttingDown},
	{unfenced, wantsShutdown, stopped, fencing},
	{unfenced, diskless, fenced, fencing},
	{unfenced, otherwise, unfenced, noChange},

	{stopping, exited, stopped, fencing},
	{stopping, leading, stopping, noChange},
	{stopping, unnoticed, stopping, noChange},
	{stopping, otherwise, stopped, fencing},
}

// Heartbeat handles BrokerHeartbeat: it extends the session, moves the broker to its next phase and records its directories.
func (c *Core) Heartbeat(s Step, req *kmsg.BrokerHeartbeatRequest) Result {
	resp := kmsg.NewPtrBrokerHeartbeatResponse()
	resp.Version = req.Version
	img := s.Image
	if err := checkEpoch(img, req.BrokerID, req.BrokerEpoch); err != nil {
		resp.ErrorCode = err.Code
		return Result{Response: resp, Err: err}
	}
	b, _ := img.Broker(req.BrokerID)
	c.register(b.ID, b.Epoch, b.Fenced, s.NowMs)
	ses := c.soft.brokers[b.ID]
	c.noteHeartbeat(ses, s.NowMs)
	ses.reportedOffset = req.CurrentMetadataOffset
	stanceBefore := ses.stance
	ses.stance = readStance(req)

	from, known := c.assess(img, b, req)
	rule := heartbeatRules[slices.IndexFunc(heartbeatRules, func(r heartbeatRule) bool { return r.from == from && known.has(r.when) })]
	ses.barred = known.has(diskless) || known.has(retired)
	res := Result{Response: resp, Records: c.dropDirectories(img, b, directoryIDs(req.OfflineLogDirs))}
	if len(res.Records) > 0 && rule.change != noChange { // its elections must see the loss
		d := image.NewDelta(img)
		replay(d, nil, res.Records)
		img = d.Image()
	}
	res.Records = append(res.Records, c.changeStatus(img, b, rule.change)...)

	ses.fenced = rule.to == fenced || rule.to == stopped
	switch {
	case rule.when == exited:
		c.died(ses, s.NowMs)
		res.Notes = []string{fmt.Sprintf("broker %d fenced, epoch %d: restart reported by its new process", b.ID, b.Epoch)}
	case rule.to == stopped:
		ses.contactMs, ses.shutdownMark = noContact, noMark
	case rule.change == unfencing:
		c.returned(ses, s.NowMs)
		ses.absentDueMs = s.NowMs + c.o.SessionTimeoutMs
	case rule.to == unfenced && len(res.Records) == 0:
		res.Records = c.reviewLeaders(img, b.ID, stanceBefore)
		if len(res.Records) == 0 {
			res.Records = c.dropAbsent(img, b.ID, s.NowMs)
		}
	}

	if stanceBefore == standing.Unwilling && ses.stance == standing.Willing && !ses.fenced {
		c.scheduleReturn(ses, s.NowMs)
	}
	noteSlowness(ses, req, &res)
	if rule.change == noChange { // otherwise the image is out of date
		res.Records = append(res.Records, finishRejoining(img, b.ID)...)
		c.watchSlowBrokers(s, &res)
	}
	if req.Version >= 2 && img.Features().CordonedDirs() {
		res.Records = append(res.Records, updateCordons(b, req.CordonedLogDirs)...)
	}
	if rule.change == shuttingDown {
		ses.shutdownMark = s.NextOffset + int64(len(res.Records)) - 1
	}
	resp.IsCaughtUp, resp.IsFenced, resp.ShouldShutdown = !known.has(behind), ses.fenced, rule.to == stopped
	return res
}

// assess returns the sender's phase and the facts. Those that need a scan are established only during a shutdown.
func (c *Core) assess(img *image.Image, b *image.Broker, req *kmsg.BrokerHeartbeatRequest) (phase, facts) {
	ses := c.soft.brokers[b.ID]
	known := wantsFence.given(req.WantFence) | wantsShutdown.given(req.WantShutdown) |
		behind.given(req.CurrentMetadataOffset < b.Epoch) | retired.given(b.InControlledShutdown) |
		diskless.given(allFailed(b.Dirs, req.OfflineLogDirs))
	switch {
	case ses.shutdownMark != noMark:
		return stopping, known | leading.given(isLeader(img, b.ID)) | unnoticed.given(!c.appliedByAll(ses.shutdownMark))
	case ses.fenced:
		return fenced, known
	}
	return unfenced, known | leading.given(req.WantShutdown && isLeader(img, b.ID))
}

func (f facts) has(all facts) bool { return f&all == all }

// given returns f if the condition holds, and otherwise the empty set.
func (f facts) given(condition bool) facts {
	if condition {
		return f
	}
	return 0
}

func isLeader(img *image.Image, broker int32) bool {
	for _, p := range img.PartitionsOn(broker) {
		if p.Leader == broker {
			return true
		}
	}
	return false
}

// appliedByAll reports whether every broker that is neither fenced nor stopping has reported an offset.
func (c *Core) appliedByAll(offset int64) bool {
	for _, ses := range c.soft.brokers {
		if !ses.fenced && ses.shutdownMark == noMark && ses.reportedOffset < offset {
			return false
		}
	}
	return true
}
