package sim

import (
	"errors"
	"io/fs"
	"os"
	"path"
)

// planBlackout begins a blackout, or leaves the moment to the next worker that ends a transaction.
func (w *World) planBlackout() {
	if w.set.Workers && w.random().IntN(2) == 0 {
		w.blackoutDue = true
		return
	}
	w.beginBlackout(150)
}

// beginBlackout cuts the power within so many milliseconds. A partition is written back now, at the cut, or not at all, so
// any log can end up ahead of any other.
func (w *World) beginBlackout(withinMs int) {
	w.blackoutDue = false
	var complete []*truth
	for _, t := range w.check.parts {
		switch w.random().IntN(5) {
		case 0, 1:
			w.writeBack(t)
		case 2, 3:
			complete = append(complete, t)
		}
	}
	if w.set.Workers && w.random().IntN(4) == 0 { // no record is lost, but no node can tell
		complete = w.check.parts
	}
	w.after(w.between(0, withinMs), func() {
		if !w.healed {
			for _, t := range complete {
				w.writeBack(t)
			}
			w.blackout()
		}
	})
}

// writeBack makes the files of a partition durable on all nodes, as the kernel may at any time.
func (w *World) writeBack(t *truth) {
	for _, n := range w.nodes {
		w.must(n.syncFolder(path.Join(logDir, t.name)))
	}
}

func (n *node) syncFolder(dir string) error {
	entries, err := n.disk.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) { // the node has no replica
		return nil
	}
	for _, e := range entries {
		f, openErr := n.disk.Open(path.Join(dir, e.Name()), os.O_WRONLY, 0)
		if openErr != nil {
			return openErr
		}
		err = errors.Join(err, f.Sync(), f.Close())
	}
	return errors.Join(err, n.disk.SyncDir(dir), n.disk.SyncDir(logDir))
}

// blackout cuts the power of all nodes and of some workers. The disks keep nothing that is not durable, or each a random part.
func (w *World) blackout() {
	w.count.Blackouts++
	durableOnly := w.random().IntN(2) == 0
	var late *node // it stays down long enough for the others to recover without it
	if w.set.flushes(safeTopic) {
		late = w.anyNode()
	}
	for _, n := range w.nodes {
		durable := n.disk.Crash(nil)
		if w.random().IntN(3) == 0 {
			w.must(n.disk.SyncVolume(logDir))
		}
		if n.up {
			n.kill(true)
			downtime := n.downtime()
			if n == late {
				downtime += w.between(0, 6*sessionMs)
			}
			n.restartIn(downtime)
		} else {
			w.check.notePowerCut(n)
			n.mount(n.disk.Crash(w.random()))
		}
		if durableOnly {
			n.mount(durable)
		}
	}
	for i, s := range w.slots {
		if i != sinkSlot && w.random().IntN(3) == 0 { // a restarted sink resumes with its identity
			s.worker.killed = true
			w.hire(i)
		}
	}
}
