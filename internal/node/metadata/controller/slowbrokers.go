package controller

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
	"weir/internal/common/config"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/slowness"
)

// These are multiples of Options.RecoveredAfterMs.
const (
	longestReturnWait = 128
	relapseWithin     = 128 // of the broker's last trouble
)

// verdictIntervalMs limits the work of a controller with many brokers. Heartbeats drive the check, and no timer,
// because only they bring news.
const verdictIntervalMs = 100

const textSecondRack = "without it, all in-sync replicas of some partitions would be in one rack"

// slowState is what the controller remembers of a broker that has been slow or automatically drained.
type slowState struct {
	troubledMs int64 // when it was last slow, or down while drained
	isReported bool
	isExempt   bool // the log has said why it is not drained
	returnWait backoff.Delay[int64]
}

// readSlowness returns what a heartbeat says about other brokers. One that cannot be read names nobody.
func readSlowness(req *kmsg.BrokerHeartbeatRequest) (slowness.Summary, error) {
	var t slowness.Summary
	value, found := findTag(req, meaning.SlownessTag)
	if !found {
		return t, nil
	}
	if err := json.Unmarshal(value, &t); err != nil {
		return slowness.Summary{}, fmt.Errorf("ignoring broker %d's report on slow brokers: %w", req.BrokerID, err)
	}
	return t, nil
}

// noteSlowness warns once of a series of summaries that cannot be read.
func noteSlowness(ses *session, req *kmsg.BrokerHeartbeatRequest, res *Result) {
	t, err := readSlowness(req)
	if err != nil && !ses.hasBadSlowness {
		res.Warnings = append(res.Warnings, err.Error())
	}
	ses.slowness, ses.hasBadSlowness = t, err != nil
}

// watchSlowBrokers reports slow brokers, drains one if that is allowed, and returns it when it has recovered.
func (c *Core) watchSlowBrokers(s Step, res *Result) {
	if c.o.RecoveredAfterMs <= 0 || s.NowMs < c.soft.nextVerdictMs {
		return
	}
	c.soft.nextVerdictMs = s.NowMs + verdictIntervalMs
	summaries := map[int32]slowness.Summary{}
	for id, ses := range c.soft.brokers {
		if !ses.fenced {
			summaries[id] = ses.slowness
		}
	}
	mayDrain := s.Image.Drains().Len() == 0 && c.drainsAutomatically(s.Image)
	for _, v := range slowness.FindSlow(summaries) {
		if !active(s.Image, v.Broker) {
			continue
		}
		c.noteSlow(s, v, res)
		if mayDrain && len(drain.ListUnable(s.Image, s.Quorum.Voters)) == 0 {
			if holdsSecondRack(s.Image, v.Broker) {
				c.noteExempt(v.Broker, res)
				continue
			}
			c.drainSlow(v.Broker, res)
			mayDrain = false
		}
	}
	c.returnRecovered(s, slowness.FindSuspects(summaries), res)
	c.forgetRecovered(s, res)
}

func (c *Core) drainsAutomatically(img *image.Image) bool {
	for _, name := range []string{nodeName(c.o.NodeID), ""} {
		if value, isSet := img.Configs(image.ResourceBroker, name)[drain.AutomaticKey]; isSet {
			return config.IsTrue(value)
		}
	}
	return config.IsTrue(c.o.Config.Default(image.Resource{Type: image.ResourceBroker}, drain.AutomaticKey))
}

// ensureSlowState returns the state of a broker, which it creates if there is none.
func (c *Core) ensureSlowState(broker int32, nowMs int64) *slowState {
	if c.soft.slowStates[broker] == nil {
		c.soft.slowStates[broker] = &slowState{troubledMs: nowMs}
	}
	return c.soft.slowStates[broker]
}

func (c *Core) noteSlow(s Step, v slowness.Verdict, res *Result) {
	state := c.ensureSlowState(v.Broker, s.NowMs)
	state.troubledMs = s.NowMs
	if !state.isReported && !s.Image.IsDrained(v.Broker) {
		res.Warnings = append(res.Warnings, fmt.Sprintf(
			"broker %d is slow: brokers %v wait far longer for it than for their other followers; run weir doctor",
			v.Broker, v.Reporters))
	}
	state.isReported = true
}

// holdsSecondRack reports whether some partition has in-sync copies in two racks only with this broker, and a drain
// would keep it out of that ISR. A remote site can seem slow merely because its link is narrow.
func holdsSecondRack(img *image.Image, broker int32) bool {
	if racks.Of(img).On() { // leaders then keep the broker where its rack is needed
		return false
	}
	byBroker := racks.ByBroker(img)
	rackOf := func(id int32) string { return byBroker[id] }
	for _, p := range img.PartitionsOn(broker) {
		others := len(p.ISR)
		if slices.Contains(p.ISR, broker) {
			others--
		}
		isSpare := others > 1 // no drain leaves a leader alone
		if isSpare && racks.HoldsSecondRack(rackOf, broker, p.ISR) {
			return true
		}
	}
	return false
}

func (c *Core) noteExempt(broker int32, res *Result) {
	state := c.soft.slowStates[broker]
	if !state.isExempt {
		res.Notes = append(res.Notes, fmt.Sprintf("not draining broker %d automatically: %s", broker, textSecondRack))
	}
	state.isExempt = true
}

func (c *Core) drainSlow(broker int32, res *Result) {
	waitMs := c.extendReturnWait(c.soft.slowStates[broker])
	res.Records = append(res.Records, drainRecord(broker, new(string(drain.Automatic))))
	res.Notes = append(res.Notes, fmt.Sprintf(
		"draining broker %d automatically, until it has not been slow for %d s", broker, waitMs/1000))
}

func (c *Core) extendReturnWait(state *slowState) int64 {
	return state.returnWait.Next(c.o.RecoveredAfterMs, longestReturnWait*c.o.RecoveredAfterMs)
}

// returnRecovered ends the automatic drains of brokers that have recovered, or are needed for their racks. It also runs
// while automatic draining is off, so that turning it off leaves no drain behind.
func (c *Core) returnRecovered(s Step, suspects []slowness.Verdict, res *Result) {
	for id, origin := range sorted.All(s.Image.Drains()) {
		if drain.Origin(origin) != drain.Automatic {
			continue
		}
		state := c.ensureSlowState(id, s.NowMs)
		if state.returnWait.Last() == 0 { // an earlier controller has drained it
			c.extendReturnWait(state)
		}
		isSuspect := slices.ContainsFunc(suspects, func(v slowness.Verdict) bool { return v.Broker == id })
		if isSuspect || !active(s.Image, id) {
			state.troubledMs = s.NowMs
		}
		hasRecovered := s.NowMs-state.troubledMs >= state.returnWait.Last()
		if !hasRecovered && !holdsSecondRack(s.Image, id) {
			continue
		}
		note := fmt.Sprintf("ending the automatic drain of broker %d", id)
		if !hasRecovered {
			note += ": " + textSecondRack
		}
		res.Records = append(res.Records, endDrain(s.Image, id)...)
		res.Notes = append(res.Notes, note)
	}
}

func (c *Core) forgetRecovered(s Step, res *Result) {
	for _, id := range slices.Sorted(maps.Keys(c.soft.slowStates)) {
		state := c.soft.slowStates[id]
		quietMs := s.NowMs - state.troubledMs
		if state.isReported && quietMs >= c.o.RecoveredAfterMs {
			state.isReported, state.isExempt = false, false
			res.Notes = append(res.Notes, fmt.Sprintf("broker %d is no longer reported as slow", id))
		}
		if quietMs > state.returnWait.Last()+relapseWithin*c.o.RecoveredAfterMs {
			delete(c.soft.slowStates, id)
		}
	}
}
