package sim

import (
	"slices"
	"time"

	"weir/internal/node/metadata/image"
)

// loseSite takes a recovered cluster under load through the loss of a site, which may come on top of an earlier fault.
// The checks of every step see to it that no committed record is lost.
func (w *World) loseSite() {
	if w.set.Sites == "" || w.err != nil {
		return
	}
	w.pass(3 * requestMs * time.Millisecond) // for a late request of the operator
	w.awaitFullISRs()
	if w.set.Sites == twoAndAHalf && !w.strict() && !w.set.Detection.scripted() {
		w.outlastCut()
	}
	lost, other := w.anyNode().site(), byte('a')
	if lost == 'a' {
		other = 'b'
	}
	unclean := w.countUncleanOfSafeTopics()
	mustElect, mayHandOver := true, false
	switch story := w.random().IntN(3); {
	case story == 0 || w.set.Sites == threeSites && story == 1 || lost == noRack:
	case story == 1:
		mustElect, mayHandOver = w.cutFirst(lost, other), !w.strict()
	default:
		mustElect = w.returnBehind(other)
	}
	w.cutOff(w.routes(lost, 0))
	w.count.SiteLosses++
	if mustElect && mayHandOver {
		mustElect = !w.handsOverBeforeFencing(other)
	}
	if mustElect {
		w.requireTakeover(lost)
	} else {
		w.pass(3 * sessionMs * time.Millisecond)
	}
	if w.countUncleanOfSafeTopics() > unclean {
		w.fail("the loss of site %c has caused an unclean election", lost)
	}
	w.heal()
	w.awaitFullISRs()
}

// outlastCut requires that writes resume during a cut between the data sites, also without early detection. With a restart, the
// brokers have never heard from each other.
func (w *World) outlastCut() {
	w.cutOff(w.routes('a', 'b', copyKind, keepaliveKind))
	if w.random().IntN(2) == 0 {
		for _, n := range w.nodesIn(oneOf[byte](w.random(), 'a', 'b')) {
			w.crash(n, false)
		}
	}
	w.pass(requestMs * time.Millisecond)
	w.awaitCommits(recoveryTimeout, "a lasting cut between the data sites")
	w.heal()
	w.awaitFullISRs()
}

// safeParts returns the partitions that allow no unclean election.
func (w *World) safeParts() []*truth {
	return slices.DeleteFunc(slices.Clone(w.check.parts), func(t *truth) bool { return t.wild })
}

func (w *World) countUncleanOfSafeTopics() (n int) {
	for _, t := range w.safeParts() {
		n += t.uncleanRun
	}
	return n
}

// cutFirst cuts two sites from each other for longer than any timeout. It reports whether the other site must be able to lead:
// always under the strict rule, and by default unless the controller has removed it.
func (w *World) cutFirst(lost, other byte) bool {
	w.cutOff(w.routes(lost, other, oneOf(w.random(), nil, []string{copyKind, keepaliveKind})...))
	w.pass(4 * lagMs * time.Millisecond)
	if w.set.Detection == "" && !w.strict() && !w.severed[w.routes(lost, other)[0]] {
		for _, t := range w.check.parts { // all brokers reach the controller, and none hands over
			if w.spans(t.newest.ISR) < 2 {
				w.fail("%s: a cut has left the ISR %v", t.name, t.newest.ISR)
			}
		}
		return true
	}
	return w.strict()
}

// handsOverBeforeFencing reports whether a site yields to the other one because of their cut, before the controller has
// noticed that the other one is lost.
func (w *World) handsOverBeforeFencing(site byte) bool {
	hasHandedOver := func() bool {
		return slices.ContainsFunc(w.nodesIn(site), func(n *node) bool {
			return n.up && n.watchdog.State().HandedOver()
		})
	}
	w.run(w.clock.Now().Add(sessionMs*time.Millisecond), hasHandedOver)
	return hasHandedOver()
}

// returnBehind lets a site be away and return, but keeps it from copying. It reports whether a leader must be found without
// another site: a third one is in sync, or the strict rule has committed nothing meanwhile.
func (w *World) returnBehind(site byte) bool {
	away := w.routes(site, 0)
	w.cutOff(away)
	w.pass(3 * sessionMs * time.Millisecond)
	for _, r := range away {
		delete(w.severed, r)
	}
	w.cutOff(w.routes(site, 0, copyKind))
	w.pass(sessionMs * time.Millisecond)
	if w.set.Sites == threeSites { // the site must catch up before writes resume
		w.after(sessionMs*time.Millisecond, func() {
			for _, r := range w.routes(site, 0, copyKind) {
				delete(w.severed, r)
			}
		})
	}
	return w.strict() || w.set.Sites == threeSites
}

// requireTakeover requires that the other sites lead every partition, and take writes unless the strict rule forbids it.
func (w *World) requireTakeover(lost byte) {
	led := func() bool {
		return !slices.ContainsFunc(w.safeParts(), func(t *truth) bool {
			return t.newest.Leader == image.NoLeader || w.node(t.newest.Leader).site() == lost
		})
	}
	if !w.await(led, "the other sites do not lead after the loss of site "+string(lost)) {
		return
	}
	if w.strict() && w.set.Sites == twoAndAHalf && lost != noRack {
		if w.set.Strict == alwaysStrict {
			return
		}
		for i := 0; i < 100 && w.strict() && w.err == nil; i++ {
			w.setStrict(false)
			w.pass(requestMs * time.Millisecond)
		}
	}
	w.awaitCommits(recoveryTimeout, "the loss of site "+string(lost))
}

// awaitCommits requires a new record, appended after this call, to be committed in the partitions that producers write to.
func (w *World) awaitCommits(limit time.Duration, after string) {
	deadline := w.clock.Now().Add(limit)
	ends := map[*truth]int64{}
	for _, t := range w.check.parts[:2] {
		ends[t] = t.end()
	}
	for _, t := range w.check.parts[:2] {
		resumed := func() bool { return t.end() > ends[t] }
		if w.run(deadline, resumed); !resumed() {
			w.fail("%s commits nothing for %v after %s: %s", t.name, limit, after, w.illness())
		}
	}
}

// injectSiteFault runs with the product's timeouts over long links. Writes must resume in time after the loss of a site, and
// after a cut between two. One of those then hands over, and stays away.
func (w *World) injectSiteFault() {
	const inFlight = 300 * time.Millisecond // what is committed so soon was sent before the fault
	w.slowSites()
	w.awaitCalm()
	w.pass(2 * time.Second) // for the first keepalives
	w.requireNoVerdict("a start over long links")
	limit, fault := 3*time.Second, "the loss of a site"
	if w.random().IntN(2) == 0 {
		w.cutOff(w.routes(w.anyNode().site(), 0))
	} else {
		limit, fault = 4*time.Second, "a cut between two sites"
		w.cutOff(w.routes('a', 'b', oneOf(w.random(), nil, []string{copyKind, keepaliveKind})...))
	}
	w.count.SiteLosses++
	w.pass(inFlight)
	w.awaitCommits(limit-inFlight, fault)
	w.pass(time.Second)
	for _, t := range w.check.parts {
		t.isrChanges = 0
	}
	w.requireCommits(3 * time.Second)
	for _, t := range w.check.parts {
		if t.isrChanges > 2 {
			w.fail("%s: %d more ISR changes after %s", t.name, t.isrChanges, fault)
		}
	}
}
