package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

const linkName = "link"

// operator links two clusters, ends the mirror and reverses it, with the code of the command.
type operator struct {
	source, target *side // they swap with a reversal
	doing          string
	last           cutover.Report
	done           bool
}

func (o *operator) checkFinished() error {
	if o.done {
		return nil
	}
	return fmt.Errorf("the operator is still %s: %v\n  %s", o.doing, o.last.Waits, o.source.other.w.illness())
}

func (o *operator) run() {
	w, set := o.source.w, o.source.w.set.Mirror
	o.target.reserveIDs()
	o.source.startPublishers()
	o.wait(set.LinkAfter)
	o.createLink()
	for range set.Rehearsals {
		o.rehearse()
	}
	if set.Cutover != "" {
		o.awaitMoment()
		o.end(set.Cutover)
		o.wait(w.between(100, 500))
		o.target.severed = false
	}
	if set.Reverse {
		o.reverse()
		o.wait(w.between(100, 500))
	}
	if set.Return {
		o.end(mirror.Promote)
		o.wait(w.between(200, 400))
		o.repeatReversal()
	}
	o.done = true
}

// repeatReversal requires that the old command does not drop what was written since the return. A plan from an outdated view
// has an outdated counter.
func (o *operator) repeatReversal() {
	local, remote := o.target.view(), o.source.view()
	if local == nil || remote == nil {
		return
	}
	for _, r := range cutover.PlanReverse(local, remote, linkName, nil) {
		if r.Refusal == "" && r.Next.Counter > o.target.mirrors().Topic(r.Next.ID).Counter {
			o.target.w.fail("%s would be reversed again, although this cluster took it over last: %+v", r.Topic, r.Next)
		}
	}
}

func (o *operator) wait(d time.Duration) {
	ms := int(d.Milliseconds())
	o.source.w.pause(ms, ms)
}

func (o *operator) until(what string, ready func() bool) {
	o.doing = "waiting for " + what
	o.source.w.clients.Until(ready)
}

func (o *operator) createLink() {
	s := o.target
	o.doing = "creating the link"
	address := func(id int) string { return fmt.Sprintf("%s:%d", o.source.w.host(int32(id)), brokerPort) }
	source, err := mirror.NewSource([]string{address(1), address(2), address(3)}, nil)
	s.w.must(err)
	link := mirror.Link{Name: linkName, Counter: 1, Topics: ".*", ExcludeTopics: bulkPrefix + ".*", Groups: ".*", Source: source}
	for s.mirrors().Link(linkName) == nil {
		s.change(func(*survey.View) []mirror.Edit { return link.Edits() })
	}
	s.w.clients.Go(s.manageMirrors)
}

func (s *side) mirrors() mirror.Set { return s.w.check.meta.image.Mirrors() }

func (s *side) hasMirror(is func(*mirrored) bool) bool {
	return slices.ContainsFunc(s.w.ledgers, func(l *ledger) bool { return l.mirror != nil && is(l.mirror) })
}

// awaitMoment waits until there is something to end, and then for a while.
func (o *operator) awaitMoment() {
	w, set := o.source.w, o.source.w.set
	o.until("the mirrors", func() bool {
		return o.target.mirrors().NumActive() == slices.IndexFunc(set.Logs.Topics, topicKind.internal) || o.target.mirrors().NumActive() > 0 && set.Mirror.Cutover == mirror.Failover
	})
	if set.Mirror.Calm {
		o.until("the end of the faults", func() bool { return w.healed })
	}
	o.wait(w.between(0, int(set.Length.Milliseconds())/2))
}

// end promotes the mirrors or fails over, and moves the clients.
func (o *operator) end(how mirror.Ending) {
	w, set := o.source.w, o.source.w.set
	o.until("the clients of the mirror", func() bool { return o.target.busy == 0 })
	o.target.startPublishers() // they wait for partitions that they can write to
	if how == mirror.Promote && set.Mirror.Staged {
		o.promoteFirstTopic()
	}
	switch {
	case how == mirror.Failover:
		o.target.severed = !w.oneIn(3)
		o.wait(w.between(0, 200))
	case set.Mirror.Careless:
		source := o.source
		w.after(w.between(100, 600), func() { source.writing = false })
	default:
		o.source.writing = false
		o.until("the clients of the source", func() bool { return o.source.busy == 0 })
	}
	if how == mirror.Promote && o.promote(nil) {
		return
	}
	if err := o.command(cutover.Options{Goal: cutover.Failover}); err != nil {
		w.fail("a failover gives up: %v: %v", err, o.last.Waits)
	}
}

// promote reports whether a promotion has succeeded. selects is nil for all topics.
func (o *operator) promote(selects func(topic string) bool) bool {
	w := o.source.w
	err := o.command(cutover.Options{Goal: cutover.Promote, Selects: selects, Quiet: oneOf(w.random(), 0, 100*time.Millisecond)})
	if err != nil && !o.target.hasMirror(func(m *mirrored) bool { return len(m.stops) > 0 || m.sourceGone() }) {
		w.fail("a promotion gives up although no partition has stopped: %v: %v", err, o.last.Waits)
	}
	return err == nil
}

var droppedWithoutCopy = allowance{name: "reversed without a copy", perMirrorSeed: 0.02}

// reverse makes the old source a mirror of the other cluster.
func (o *operator) reverse() {
	old, w := o.source, o.source.w
	if !w.set.Mirror.Careless {
		old.writing = false
	}
	o.source, o.target = o.target, old
	o.createLink()
	o.truncate(o.planReversal)
	old.writing = false
}

// truncate carries out plans until the target's topics are mirrors.
func (o *operator) truncate(makePlan func() []cutover.Reversal) {
	old, w := o.target, o.target.w
	for attempt := 0; ; attempt++ {
		// Damaged records cannot be kept aside, so the operator accepts their loss in the end.
		damaged := old.hasMirror(func(m *mirrored) bool { return m.l.isDamaged() })
		plan := makePlan()
		withoutCopy := damaged && attempt > 1 && old.w.healed
		if withoutCopy {
			w.countAct(droppedWithoutCopy, old.name)
		}
		err := o.command(cutover.Options{Goal: cutover.Reverse, Plan: plan, DropWithoutCopy: withoutCopy})
		if err == nil {
			break
		}
		grown := slices.ContainsFunc(plan, func(r cutover.Reversal) bool { return len(r.Next.Starts) == 1 && old.ledger(r.Topic+"-1") != nil })
		if !grown && !old.w.hadDiskFaults() {
			w.fail("a reversal gives up although no topic has grown and no disk has failed: %v: %v", err, o.last.Waits)
		}
		w.pause(100, 300)
	}
}

// planReversal waits for a plan that has every topic. It adds the partitions that the new source lacks, as the refusal advises.
func (o *operator) planReversal() []cutover.Reversal {
	for w := o.source.w; ; w.pause(20, 60) {
		local, remote := o.target.view(), o.source.view()
		if local == nil || remote == nil {
			continue
		}
		plan := cutover.PlanReverse(local, remote, linkName, nil)
		o.doing = fmt.Sprintf("planning the reversal %+v", plan)
		refused := len(plan) < len(slices.Collect(o.source.mirrors().Topics()))
		for _, r := range plan {
			if refused = refused || r.Refusal != ""; len(local.Topic(r.Topic).Partitions) > len(remote.Topic(r.Topic).Partitions) {
				o.source.grow(r.Topic)
			}
		}
		if !refused {
			return plan
		}
	}
}

// command runs until one run of it finishes. Some runs are killed, and some have a second beside them.
func (o *operator) command(options cutover.Options) error {
	s, w := o.target, o.target.w
	options.Link, options.Clock, options.Interval = linkName, clientClock{&w.clients, w}, 25*time.Millisecond
	o.doing = "running " + string(options.Goal)
	w.logger.Info("- operator", "runs", options.Goal)
	options.Progress = func(r cutover.Report) { o.last = r }
	for ; w.oneIn(3); w.pause(0, 150) {
		ctx, kill := clock.WithTimeout(context.Background(), options.Clock, w.between(5, 300))
		_, err := s.runCommand(ctx, options)
		if kill(); err == nil {
			return nil
		}
		w.count.ToolCrashes++
		if options.Goal == cutover.Promote && w.oneIn(4) {
			cancel := options
			cancel.Goal = cutover.Cancel
			_, err := s.runCommand(context.Background(), cancel)
			w.logger.Info("- operator", "cancelled", err)
		}
	}
	running := w.oneIn(4)
	if running {
		w.count.ToolsTwice++
		w.clients.Go(func() {
			w.pause(0, 60)
			_, err := s.runCommand(context.Background(), options)
			w.logger.Info("- operator", "second", err)
			running = false
		})
	}
	report, err := s.runCommand(context.Background(), options)
	o.last = report
	o.until("the second command", func() bool { return !running })
	return err
}

// runCommand is one process of the command. If it reports success, that must be true.
func (s *side) runCommand(ctx context.Context, options cutover.Options) (cutover.Report, error) {
	s.commands++
	s.running++
	defer func() { s.running-- }()
	number, alone := s.commands, s.running == 1
	var unfinished []*ledger
	for _, l := range s.w.ledgers {
		if l.isMirror() && !l.mirror.state.State.HasCuts() {
			unfinished = append(unfinished, l)
		}
	}
	if options.Goal == cutover.Promote && s.w.set.Mirror.Recreate { // it would wait for the deleted topic
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		s.w.clients.Go(func() {
			s.w.clients.Until(func() bool {
				return ctx.Err() != nil || s.hasMirror((*mirrored).sourceGone)
			})
			clock.Sleep(ctx, options.Clock, 2*graceMs*time.Millisecond)
			cancel()
		})
	}
	report, err := cutover.Run(ctx, s.newReader(options.Goal), options)
	if err != nil || options.Goal == cutover.Cancel {
		return report, err
	}
	for _, l := range s.w.ledgers {
		if l.mirror == nil || options.Selects != nil && !options.Selects(l.t.topic) {
			continue
		}
		if state := l.mirror.state.State; state == mirror.Truncating || options.Goal != cutover.Reverse && state != mirror.Ended {
			s.w.fail("%s reports success, but %s is %s: %+v", options.Goal, l.t.name, state, report)
		} else if options.Goal == cutover.Failover {
			if err := l.mirror.checkReport(report, alone && number == s.commands && slices.Contains(unfinished, l)); err != nil {
				s.w.fail("%s: the report of the failover %v: %+v", l.t.name, err, report.Topics)
			}
		}
	}
	return report, nil
}

// checkReport requires the report of a failover to have the cut, and to claim no more of the source than it had. A run that
// is alone from before the cut must know the aborted transactions; another may say that it does not.
func (m *mirrored) checkReport(report cutover.Report, sawCut bool) error {
	id := m.l.t.id
	i := slices.IndexFunc(report.Topics, func(t cutover.TopicReport) bool { return t.ID == id.Topic })
	if i < 0 || int(id.Partition) >= len(report.Topics[i].Partitions) {
		return errors.New("leaves it out")
	}
	p := report.Topics[i].Partitions[id.Partition]
	if cut := m.state.Cuts[id.Partition].Offset; p.Cut != cut {
		return fmt.Errorf("does not have the cut %d", cut)
	}
	if end := m.source.highestEnd(); p.SourceEnd > end && !m.source.retired {
		return fmt.Errorf("has the source beyond its end %d", end)
	}
	if sawCut && !p.OpenKnown {
		return errors.New("does not know which transactions were open")
	}
	for _, pid := range m.mustReport() {
		if p.OpenKnown && !slices.ContainsFunc(p.Open, func(t mirror.Transaction) bool { return t.ProducerID == pid }) {
			return fmt.Errorf("lacks the aborted transaction of producer %d", pid)
		}
	}
	return nil
}

// manageMirrors configures new mirrors, pauses and resumes the link, and accepts gaps.
func (s *side) manageMirrors() {
	w, set := s.w, s.w.set.Mirror
	for ; ; w.pause(60, 200) {
		link, hasGap := s.mirrors().Link(linkName), false
		for _, l := range w.ledgers {
			if l.mirror != nil {
				s.configureMirror(l)
				hasGap = hasGap || l.isMirror() && l.mirror.awaitsOperator
			}
		}
		switch {
		case link.Paused && (w.healed || w.oneIn(2)), set.Pauses && !link.Paused && !w.healed && w.oneIn(4):
			next := link.Next()
			if next.Paused, next.Source = !link.Paused, (mirror.Source{}); next.Paused {
				w.count.Pauses++
			}
			s.change(func(*survey.View) []mirror.Edit { return next.Edits() })
		case hasGap && set.SkipGaps:
			s.change(s.acceptGaps)
		}
	}
}

func (s *side) acceptGaps(v *survey.View) (edits []mirror.Edit) {
	for _, l := range s.w.ledgers {
		if l.mirror != nil {
			l.mirror.awaitsOperator = false
		}
	}
	for _, t := range v.Mirrors(linkName) {
		if slices.ContainsFunc(t.Partitions, cutover.HasGap) {
			if next := cutover.Resume(t, true); next != nil {
				edits = append(edits, next.Edits()...)
			}
		}
	}
	return edits
}

// configureMirror sets the keys that a link does not copy.
func (s *side) configureMirror(l *ledger) {
	const key = "internal.segment.bytes"
	if l.remote != nil && s.w.check.meta.image.Configs(image.ResourceTopic, l.t.topic)[config.TieredKey] == "" {
		l.switchTiering(tieringOn)
	}
	if w := s.w; w.check.meta.image.Configs(image.ResourceTopic, l.t.topic)[key] == "" {
		w.askController(&kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: l.t.topic,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: new(fmt.Sprint(w.set.SegmentBytes))}},
		}}})
	}
}

// change reads the cluster and tries once to write edits.
func (s *side) change(edit func(*survey.View) []mirror.Edit) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	r := s.newReader("")
	v, err := r.Read(ctx)
	if err == nil {
		if edits := edit(v); len(edits) > 0 {
			err = r.Write(ctx, edits)
		}
	}
	if err != nil {
		s.w.logger.Info("- operator cannot reach the cluster", "err", err)
		s.w.pause(10, 40)
	}
}

// view reads the cluster once. It returns nil if that fails.
func (s *side) view() (v *survey.View) {
	s.change(func(got *survey.View) []mirror.Edit {
		v = got
		return nil
	})
	return v
}

// newReader connects a command. The goal is empty unless it is a cutover.
func (s *side) newReader(goal cutover.Goal) *survey.Reader {
	w, lanes := s.w, s.newLanes()
	do := func(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if broker == survey.AnyBroker {
			broker = w.anyNode().id
		}
		req.SetVersion(req.MaxVersion())
		a, err := w.wait(ctx, &w.clients, laneKey{lanes, broker, "command"}, req)
		return a.res, err
	}
	return survey.NewReader(survey.Options{
		Do: do, Clock: clientClock{&w.clients, w}, Timeout: requestMs * time.Millisecond, Wait: 40 * time.Millisecond, FailedOver: goal == cutover.Failover,
	})
}

// clientClock is the clock of the product's code where it runs among the clients.
type clientClock struct {
	*tasks
	w *World
}

// Now implements clock.Clock.
func (c clientClock) Now() time.Time { return c.w.clock.Now() }

// AfterFunc implements clock.Clock.
func (c clientClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	t := &clientTimer{w: c.w, f: f}
	t.Reset(d)
	return t
}

type clientTimer struct {
	w       *World
	f       func()
	planned *bool // nil once it has run or was stopped
}

// Stop implements clock.Timer.
func (t *clientTimer) Stop() bool {
	was := t.planned != nil
	t.planned = nil
	return was
}

// Reset implements clock.Timer.
func (t *clientTimer) Reset(d time.Duration) bool {
	was, planned := t.Stop(), new(bool)
	t.planned = planned
	t.w.after(d, func() {
		if t.planned == planned {
			t.planned = nil
			t.f()
		}
	})
	return was
}
