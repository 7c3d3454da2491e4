package sim

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/node/storage/salvage"
)

// The operator of a storage run follows docs/operate/recovery.md, and acts on what weir doctor or a node's log shows. What only
// the simulation knows may keep the operator from acting, so that a fault without a cause fails the run.
var (
	removedLog       = allowance{name: "moved a damaged log away", perSeed: 0.001, perMirrorSeed: 0.01}
	hurriedRepair    = allowance{name: "restarted for a second refetch", perSeed: 0.004, perMirrorSeed: 0.01}
	revivedDirectory = allowance{name: "restarted for an offline directory", perSeed: 0.002, perMirrorSeed: 0.004}
)

const (
	operatorDelay = recoveryTimeout / 3 // how long the cluster is left to itself
	operatorPause = 2 * time.Second     // after each act
)

// applyRemedy makes at most one attempt to end a stall, and reports whether it did.
func (w *World) applyRemedy() bool {
	return slices.ContainsFunc(w.nodes, (*node).restartIfAdvised) || slices.ContainsFunc(w.ledgers, func(l *ledger) bool {
		return l.forceElection() || slices.ContainsFunc(w.nodes, l.removeDamagedLog)
	})
}

func (w *World) countAct(act allowance, where any) {
	w.logger.Info("- operator "+act.name, "where", where)
	w.count.Acts.add(act)
}

func (n *node) restartIfAdvised() bool {
	if !n.serving() || !n.needsRestart() {
		return false
	}
	act := revivedDirectory
	if n.waitsToReplace() {
		act = hurriedRepair
	}
	n.w.countAct(act, n.id)
	n.shutDown()
	return true
}

// removeDamagedLog moves away the log of a lone leader whose followers cannot get past its damage, or that of a follower whose
// damage keeps a reversal from making its copy.
func (l *ledger) removeDamagedLog(n *node) bool {
	w, p, log := l.w, l.t.newest, n.logOf(l.t)
	if log == nil || !l.notes(n).corrupt {
		return false
	}
	report, err := n.replicas.Damage()
	w.must(err)
	listed := slices.ContainsFunc(report.Segments, func(d salvage.DamagedSegment) bool { return fmt.Sprintf("%s-%d", d.Topic, d.Partition) == l.t.name })
	blocksFollowers := listed && n.id == p.Leader && len(p.ISR)+len(p.ELR) == 1 && len(p.Replicas) > 1
	blocksReversal := p.Leader >= 0 && n.id != p.Leader && l.mirror.mustDrop(log)
	if !blocksFollowers && !blocksReversal {
		return false
	}
	w.countAct(removedLog, log.Dir())
	n.halt(false, time.Millisecond)
	w.must(n.disk.RemoveAll(log.Dir()))
	return true
}

// needsRestart also covers a directory that stays offline, because its damaged identity could not be written on a full disk.
func (n *node) needsRestart() bool {
	return n.waitsToReplace() || n.up && n.identityFlipped && len(n.dirs.OfflineDirs()) > 0
}

// waitsToReplace reports whether the process has damage that it will repair by fetching the whole log, but not yet.
func (n *node) waitsToReplace() bool {
	if !n.up || n.replicas.RepairCounts().Repaired == 0 {
		return false
	}
	report, err := n.replicas.Damage()
	return err == nil && slices.ContainsFunc(report.Segments, func(d salvage.DamagedSegment) bool {
		return d.Postponed
	})
}
