package controller

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/backoff"
	"weir/internal/base/meaning"
	"weir/internal/base/sorted"
	"weir/internal/config"
	"weir/internal/metadata/drain"
	"weir/internal/metadata/image"
	"weir/internal/replication/slowness"
)

// These are multiples of Options.RecoveredAfterMs.
const (
	longestReturnWait = 128
	relapseWithin     = 128 // of the broker's last trouble
)

// verdictIntervalMs limits the work of a controller with many brokers. Heartbeats drive the check, and no timer,
// because only they bring news.
const verdictIntervalMs = 100

// sickness is what the controller remembers of a broker that has been slow or automatically drained.
type sickness struct {
	troubledMs int64 // when it was last slow, or down while drained
	isReported bool
	returnWait backoff.Delay[int64]
}

// readTestimony returns what a heartbeat says about other brokers. One that cannot be read accuses nobody.
func readTestimony(req *kmsg.BrokerHeartbeatRequest) (slowness.Testimony, error) {
	var t slowness.Testimony
	value, found := findTag(req, meaning.TestimonyTag)
	if !found {
		return t, nil
	}
	if err := json.Unmarshal(value, &t); err != nil {
		return slowness.Testimony{}, fmt.Errorf("ignoring broker %d's report on slow brokers: %w", req.BrokerID, err)
	}
	return t, nil
}

// noteTestimony warns once of a series of testimonies that cannot be read.
func noteTestimony(ses *session, req *kmsg.BrokerHeartbeatRequest, res *Result) {
	t, err := readTestimony(req)
	if err != nil && !ses.hasBadTestimony {
		res.Warnings = append(res.Warnings, err.Error())
	}
	ses.testimony, ses.hasBadTestimony = t, err != nil
}

// watchSlowBrokers reports slow brokers, drains one if that is allowed, and returns it when it has recovered.
func (c *Core) watchSlowBrokers(s Step, res *Result) {
	if c.o.RecoveredAfterMs <= 0 || s.NowMs < c.soft.nextVerdictMs {
		return
	}
	c.soft.nextVerdictMs = s.NowMs + verdictIntervalMs
	testimonies := map[int32]slowness.Testimony{}
	for id, ses := range c.soft.brokers {
		if !ses.fenced {
			testimonies[id] = ses.testimony
		}
	}
	mayDrain := s.Image.Drains().Len() == 0 && c.drainsAutomatically(s.Image)
	for _, v := range slowness.Judge(testimonies) {
		if !active(s.Image, v.Broker) {
			continue
		}
		c.noteSlow(s, v, res)
		if mayDrain && len(drain.ListUnable(s.Image, s.Quorum.Voters)) == 0 {
			c.drainSlow(v.Broker, res)
			mayDrain = false
		}
	}
	c.returnRecovered(s, slowness.FindSuspects(testimonies), res)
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

// findSickness begins the record of a broker if there is none.
func (c *Core) findSickness(broker int32, nowMs int64) *sickness {
	if c.soft.sicknesses[broker] == nil {
		c.soft.sicknesses[broker] = &sickness{troubledMs: nowMs}
	}
	return c.soft.sicknesses[broker]
}

func (c *Core) noteSlow(s Step, v slowness.Verdict, res *Result) {
	sick := c.findSickness(v.Broker, s.NowMs)
	sick.troubledMs = s.NowMs
	if !sick.isReported && !s.Image.IsDrained(v.Broker) {
		res.Warnings = append(res.Warnings, fmt.Sprintf(
			"broker %d is slow: brokers %v wait far longer for it than for their other followers; run weir doctor",
			v.Broker, v.Accusers))
	}
	sick.isReported = true
}

func (c *Core) drainSlow(broker int32, res *Result) {
	waitMs := c.extendReturnWait(c.soft.sicknesses[broker])
	res.Records = append(res.Records, drainRecord(broker, new(string(drain.Automatic))))
	res.Notes = append(res.Notes, fmt.Sprintf(
		"draining broker %d automatically, until it has not been slow for %d s", broker, waitMs/1000))
}

func (c *Core) extendReturnWait(sick *sickness) int64 {
	return sick.returnWait.Next(c.o.RecoveredAfterMs, longestReturnWait*c.o.RecoveredAfterMs)
}

// returnRecovered also runs while automatic draining is off, so that turning it off leaves no drain behind.
func (c *Core) returnRecovered(s Step, suspects []slowness.Verdict, res *Result) {
	for id, origin := range sorted.All(s.Image.Drains()) {
		if drain.Origin(origin) != drain.Automatic {
			continue
		}
		sick := c.findSickness(id, s.NowMs)
		if sick.returnWait.Last() == 0 { // an earlier controller has drained it
			c.extendReturnWait(sick)
		}
		isSuspect := slices.ContainsFunc(suspects, func(v slowness.Verdict) bool { return v.Broker == id })
		if isSuspect || !active(s.Image, id) {
			sick.troubledMs = s.NowMs
		}
		if s.NowMs-sick.troubledMs >= sick.returnWait.Last() {
			res.Records = append(res.Records, endDrain(s.Image, id)...)
			res.Notes = append(res.Notes, fmt.Sprintf("ending the automatic drain of broker %d", id))
		}
	}
}

func (c *Core) forgetRecovered(s Step, res *Result) {
	for _, id := range slices.Sorted(maps.Keys(c.soft.sicknesses)) {
		sick := c.soft.sicknesses[id]
		quietMs := s.NowMs - sick.troubledMs
		if sick.isReported && quietMs >= c.o.RecoveredAfterMs {
			sick.isReported = false
			res.Notes = append(res.Notes, fmt.Sprintf("broker %d is no longer reported as slow", id))
		}
		if quietMs > sick.returnWait.Last()+relapseWithin*c.o.RecoveredAfterMs {
			delete(c.soft.sicknesses, id)
		}
	}
}
