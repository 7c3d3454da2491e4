package sim

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
)

// hazard is a kind of fault, or of an operator's action, in a storage run.
type hazard string

const (
	killHazard     hazard = "kill"     // at once, or a clean shutdown
	tripHazard     hazard = "trip"     // a kill between two file operations, also of a start
	powerHazard    hazard = "power"    // kills may be power cuts, also of all nodes
	absenceHazard  hazard = "absence"  // for longer than delete.retention.ms
	networkHazard  hazard = "network"  // leaves records that are never committed
	flipHazard     hazard = "flip"     // of a bit
	lostDiskHazard hazard = "lostdisk" // while the node runs or is stopped
	restoreHazard  hazard = "restore"  // of a backup
	fullHazard     hazard = "full"     // disk
	clockHazard    hazard = "clock"    // a wall clock is wrong by hours or weeks
	moveHazard     hazard = "move"     // to another log directory
	deleteHazard   hazard = "delete"   // DeleteRecords
	prefixHazard   hazard = "prefix"   // the oldest segment files are removed by hand

	// Only in tiered runs.
	storeHazard    hazard = "store"
	settingsHazard hazard = "settings" // tiering is turned on, off or read-only
	topicHazard    hazard = "topic"    // the second one is deleted
)

// allHazards lists flips twice, because they have the most cases.
func allHazards() []hazard {
	return []hazard{
		killHazard, tripHazard, powerHazard, absenceHazard, networkHazard, flipHazard, flipHazard, lostDiskHazard, restoreHazard,
		fullHazard, clockHazard, moveHazard, deleteHazard,
	}
}

// random returns the run's random source.
func (w *World) random() *rng.Source { return w.dice }

func (w *World) oneIn(n int) bool { return w.random().IntN(n) == 0 }

func (w *World) around(d time.Duration) time.Duration {
	ms := int(d.Milliseconds())
	return w.between(ms/4, ms*7/4)
}

// injectHazard lets one hazard happen and plans the next. It often stays with its victim, so that faults overlap.
func (w *World) injectHazard() {
	if w.healed {
		return
	}
	w.after(w.gap(), w.injectHazard)
	if leader := w.anyLedger().t.newest.Leader; w.oneIn(3) && leader > 0 {
		w.victim = w.node(leader)
	} else if w.victim == nil || w.oneIn(2) {
		w.victim = w.anyNode()
	}
	w.hit(w.victim)
}

func (w *World) hit(n *node) {
	if w.healed {
		return
	}
	switch oneOf(w.random(), w.set.Logs.Hazards...) {
	case killHazard:
		w.stop(n)
	case tripHazard:
		n.armTripwire(func() { n.cutOff(w.losesPower()) })
	case powerHazard:
		w.cutPower(n)
	case absenceHazard:
		w.beginAbsence(n)
	case networkHazard:
		w.disturbNetwork(n)
	case flipHazard:
		w.nowOrBeforeStart(n, n.flipBits, n.flipBits)
	case lostDiskHazard:
		w.loseDisk(n)
	case restoreHazard:
		w.backUpOrRestore(n)
	case fullHazard:
		w.fillDisk(n)
	case clockHazard:
		w.skewClock(n)
	case moveHazard:
		w.move(n)
	case deleteHazard:
		w.anyLedger().deleteSome()
	case prefixHazard:
		w.anyLedger().removePrefix()
	case storeHazard:
		w.disturbStore(n)
	case settingsHazard:
		oneOf(w.random(), w.tieredLedgers()...).switchTiering(oneOf(w.random(), tieringOn, tieringOn, tieringReadOnly, tieringOff))
	case topicHazard:
		if l := w.ledgers[1]; l.kind != copiesTopic && w.oneIn(4) {
			l.retire()
		}
	}
}

func (w *World) losesPower() bool {
	return slices.Contains(w.set.Logs.Hazards, powerHazard) && w.oneIn(2)
}

// mayDestroy is the fault budget: a node's data may be harmed only while another in-sync replica of each partition holds
// all that is committed, on a healthy disk. The topic with unclean elections has no such promise.
func (w *World) mayDestroy(n *node) bool {
	return !slices.ContainsFunc(w.ledgers, func(l *ledger) bool { return !l.canSpare(n) })
}

func (l *ledger) canSpare(n *node) bool {
	return l.t.wild || !slices.Contains(l.t.newest.Replicas, n.id) || slices.ContainsFunc(l.w.nodes, func(o *node) bool {
		if o == n || l.notes(o).flipped || o.hasDeadVolume() || l.lacksPrefix(o) {
			return false
		}
		r := l.inSync(o)
		return r != nil && r.Log().LogEnd() >= l.end()
	})
}

// stop ends a process in any way, mostly while the others run: a cluster that is always down meets few faults.
func (w *World) stop(n *node) {
	if !n.up || slices.ContainsFunc(w.nodes, func(o *node) bool { return !o.up }) && w.oneIn(2) {
		return
	}
	if w.oneIn(3) {
		n.shutDown()
		return
	}
	n.halt(w.losesPower(), n.downtime())
}

// halt kills the process, or cuts the power.
func (n *node) halt(power bool, downtime time.Duration) {
	if n.kill(power); power {
		for _, l := range n.w.ledgers {
			l.notePowerCut(n)
		}
	}
	n.restartIn(downtime)
}

func (w *World) cutPower(n *node) {
	if n.up && !w.oneIn(6) {
		n.halt(true, n.downtime())
		return
	}
	for i := range w.nodes {
		if o := w.nodes[(int(n.id)+i)%len(w.nodes)]; o.up {
			o.halt(true, o.downtime())
		}
	}
}

// armTripwire plans something for one of the next file operations of this process, or of the next start.
func (n *node) armTripwire(fire func()) {
	w := n.w
	t := &tripwire{op: oneOf(w.random(), errfs.Any, errfs.Any, errfs.Rename, errfs.Rename, errfs.Remove, errfs.Truncate, errfs.SyncDir), fire: fire}
	if t.left = w.random().IntN(8); t.op == errfs.Any {
		t.left = w.random().IntN(60)
	}
	arm := func() { n.tripwire = t }
	w.nowOrBeforeStart(n, arm, arm)
}

// nowOrBeforeStart does one thing to a running node, or another before its next start.
func (w *World) nowOrBeforeStart(n *node, running, stopped func()) {
	if n.up && !w.oneIn(3) {
		running()
		return
	}
	n.beforeStart = append(n.beforeStart, stopped)
	w.stop(n)
}

func (w *World) beginAbsence(n *node) {
	if !n.up || w.absentUntil.After(w.clock.Now()) {
		return
	}
	d := w.between(700, 2000)
	w.absentUntil = w.clock.Now().Add(d)
	w.count.Absences++
	switch w.random().IntN(3) {
	case 0:
		w.isolate(n, d)
	case 1: // it stays in the quorum, so the cluster survives another fault
		w.cutReplication(n, d)
	default:
		n.halt(w.losesPower(), d)
	}
}

func (w *World) cutReplication(n *node, d time.Duration) {
	for _, o := range w.nodes {
		if o != n {
			w.cutBrokers(o, n, d)
		}
	}
}

func (w *World) disturbNetwork(n *node) {
	switch d := w.between(50, 700); w.random().IntN(4) {
	case 0:
		w.part(n)
	case 1:
		w.isolate(n, d)
	case 2:
		w.freeze(n, d/2)
	default:
		w.cutReplication(n, d)
	}
}

// loseDisk lets one of a node's disks fail permanently. The operator restarts the node until it is replaced.
func (w *World) loseDisk(n *node) {
	fail := func() {
		if v := oneOf(w.random(), n.volumes...); !v.dead && n.spendDisk(v) {
			n.logger.Info("- disk lost", "dir", v.path)
			w.count.LostDisks++
			v.dead = true
			w.restartUntilReplaced(n, v)
		}
	}
	if w.oneIn(3) {
		n.armTripwire(fail)
		return
	}
	w.nowOrBeforeStart(n, fail, fail)
}

func (w *World) restartUntilReplaced(n *node, v *volume) {
	w.after(w.between(20, 400), func() {
		if v.dead {
			w.stop(n)
			w.restartUntilReplaced(n, v)
		}
	})
}

var replacedDisk = allowance{name: "replaced a failed disk", perSeed: 0.7, perMirrorSeed: 1.3}

// replaceDisks takes each dead disk of a stopped node out of log.dirs, or puts an empty one in its place.
func (n *node) replaceDisks() {
	w := n.w
	for _, v := range slices.Clone(n.volumes) {
		others := slices.ContainsFunc(n.volumes, func(o *volume) bool { return !o.dead })
		if !v.dead || others && !w.healed && w.oneIn(4) {
			continue
		}
		v.dead = false
		w.countAct(replacedDisk, v.path)
		if others && w.oneIn(3) {
			n.logger.Info("- disk removed", "dir", v.path)
			n.volumes = slices.DeleteFunc(n.volumes, func(o *volume) bool { return o == v })
			continue
		}
		if !w.oneIn(3) { // a provisioning script keeps the id
			v.id = uuid.Random(w.random())
		}
		n.logger.Info("- disk replaced", "dir", v.path, "id", v.id)
		w.must(n.formatDir(v.path, v.id))
	}
}

// skewClock makes a wall clock wrong for a while. It is the same node's each time: two wrong clocks may confirm each other.
func (w *World) skewClock(n *node) {
	if w.clockError != 0 {
		return
	}
	w.badClock = cmp.Or(w.badClock, n)
	w.clockError = time.Duration(oneOf(w.random(), 1, 1, -1)*(2+w.random().IntN(1000))) * time.Hour
	w.count.WrongClocks++
	w.badClock.logger.Info("- wall clock stepped", "by", w.clockError)
	w.badClock.wall.StepWall(w.clockError)
	w.after(w.between(100, 1200), w.correctClock)
}

func (w *World) correctClock() {
	if w.clockError != 0 {
		w.badClock.logger.Info("- wall clock corrected")
		w.badClock.wall.StepWall(-w.clockError)
		w.clockError = 0
	}
}

func (w *World) move(n *node) {
	l, to := w.anyLedger(), oneOf(w.random(), n.volumes...)
	if !n.serving() || n.pausedUntil.After(w.clock.Now()) || l.replicaOn(n) == nil {
		return
	}
	if _, at := n.dirs.Log(l.t.key()); at != nil && at.Path == to.path && !w.oneIn(4) {
		to = n.volumes[(slices.Index(n.volumes, to)+1)%len(n.volumes)] // naming the present directory cancels a move
	}
	w.count.Moves++
	n.logger.Info("- move requested", "partition", l.t.name, "to", to.path, "err", n.replicas.Move(l.t.topic, l.t.id.Partition, to.path))
	w.touch(n)
}

// endHazards cancels what has not happened yet. Wrong clocks and absences end by their own timers.
func (w *World) endHazards() {
	for _, n := range w.nodes {
		n.tripwire, n.beforeStart = nil, nil
	}
}

// prepareStart does what was planned for a stopped node.
func (n *node) prepareStart() {
	planned := n.beforeStart
	n.beforeStart = nil
	for _, f := range planned {
		f()
	}
	n.replaceDisks()
	if n.w.isSingle() { // it has no other clock to compare with, so it can only notice a step
		n.w.correctClock()
	}
}

// failStart handles a start that was killed or refused.
func (n *node) failStart(err error) {
	w := n.w
	n.logger.Info("- does not start", "err", err)
	if !n.cut && !n.hasDeadVolume() && !n.fixRefusedStart(err) {
		w.fail("node %d does not start: %v", n.id, err)
	}
	n.halt(n.cut && n.dark, w.between(20, 100))
}
