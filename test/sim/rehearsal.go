package sim

import (
	"fmt"
	"slices"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
)

// rehearse fails over while the source's clients go on, lets other clients use the destination, and rejoins the source.
func (o *operator) rehearse() {
	s, w := o.target, o.target.w
	o.until("a mirror", func() bool { return s.mirrors().NumActive() > 0 })
	o.wait(w.between(0, 300))
	o.end(mirror.Failover)
	o.wait(w.between(0, 300))
	s.severed, s.writing = false, false
	o.until("the clients of the rehearsal", func() bool { return s.busy == 0 })
	o.doing = "opening the link"
	for s.mirrors().Link(linkName).Closed {
		next := s.mirrors().Link(linkName).Next()
		next.Closed, next.Source = false, mirror.Source{}
		s.change(func(*survey.View) []mirror.Edit { return next.Edits() })
	}
	o.truncate(o.planRejoin)
}

// planRejoin waits for a plan that has every topic, from a broker that has seen the failover.
func (o *operator) planRejoin() []cutover.Reversal {
	for s := o.target; ; s.w.pause(20, 60) {
		local, source := s.view(), o.source.view()
		if local == nil || source == nil {
			continue
		}
		plan := cutover.PlanRejoin(local.Mirrors(linkName), source)
		o.doing = fmt.Sprintf("planning the rejoin %+v", plan)
		outdated := func(r cutover.Reversal) bool {
			return r.Refusal != "" || local.State.Topic(r.Next.ID).Counter != s.mirrors().Topic(r.Next.ID).Counter
		}
		if len(plan) == len(slices.Collect(s.mirrors().Topics())) && !slices.ContainsFunc(plan, outdated) {
			return plan
		}
	}
}

// promoteFirstTopic moves one topic while the source's clients go on with the other.
func (o *operator) promoteFirstTopic() {
	w := o.source.w
	l := o.source.ledger(string(w.set.Logs.Topics[0]) + "-0")
	l.closed = true
	if o.promote(func(topic string) bool { return topic == l.t.topic }) {
		w.count.Stages++
	}
	o.wait(w.between(100, 400))
}
