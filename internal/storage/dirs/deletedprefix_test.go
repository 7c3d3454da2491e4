package dirs

import (
	"testing"

	"weir/internal/storage"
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
