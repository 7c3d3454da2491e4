package dirs

import (
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

func (n *node) retainLastSegment(l *storage.Log) {
	n.t.Helper()
	cfg := *l.Config()
	cfg.CleanupDelete = true
	cfg.RetentionBytes = 1
	l.SetConfig(&cfg)
	_, err := l.Retain(n.clock.Now())
	noError(n.t, err)
}

// In each case the leader epoch file still begins at offset 0.
func TestKillAfterADeletionIsNoLoss(t *testing.T) {
	for name, deletePrefix := range map[string]func(*node, *storage.Log){
		"retention": (*node).retainLastSegment,
		"retention on a full disk": func(n *node, l *storage.Log) {
			const capacity = 1 << 40
			n.disk.SetCapacity(capacity)
			noError(n.t, n.set.ByPath("/a").removeInventory()) // or its space would do for the checkpoint
			free, _, err := n.disk.Free("/a")
			noError(n.t, err)
			n.disk.SetCapacity(capacity - free)
			n.retainLastSegment(l)
			n.disk.SetCapacity(capacity)
		},
		"DeleteRecords": func(n *node, l *storage.Log) {
			n.setLogStart(l, 4)
			noError(n.t, l.Reclaim())
		},
		"a restart at a higher offset": func(n *node, l *storage.Log) {
			noError(n.t, l.RestartAt(4))
			n.append(l, "x", "y")
		},
		"a restart at a higher offset on a full disk": func(n *node, l *storage.Log) {
			n.fs.Set(errfs.Rule{Op: errfs.Write, Path: "leader-epoch-checkpoint*", Err: syscall.ENOSPC})
			noError(n.t, l.RestartAt(4))
			n.fs.Set()
			n.append(l, "x", "y")
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, l := committedLog(t)
			deletePrefix(n, l)
			n.restartsWith(4, 6)
			if found := n.mustLog().Audit(100).Findings; len(found) > 0 {
				t.Errorf("the audit reports %s", found)
			}
		})
	}
}

// That checkpoint lists every log, so a broker that returns after a long absence would take quadratic time.
func TestRestartAtAHigherOffsetLeavesTheStartCheckpoint(t *testing.T) {
	n, l := committedLog(t)
	n.setLogStart(l, 1)
	const path = "/a/" + checkpoint.LogStartFile
	before := n.read(path)
	noError(t, l.RestartAt(40))
	if after := n.read(path); after != before {
		t.Errorf("the checkpoint has changed from %q to %q", before, after)
	}
	n.append(l, "x")
	noError(t, l.Flush(-1))
	n.losePower(1)
	n.start()
	n.mustLog().Start(n.mustLog().Config(), nil)
	if start := n.mustLog().LogStart(); start != 40 {
		t.Errorf("the log starts at %d, want 40", start)
	}
	if found := n.mustLog().Audit(100).Findings; len(found) > 0 {
		t.Errorf("the audit reports %s", found)
	}
}
