package dirs

import (
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// WriteCommitMarks stores the marks of all logs in one write, if they have changed.
func (d *Dir) WriteCommitMarks() error {
	if d.set.closed.Load() {
		return storage.ErrClosed
	}
	if !d.Online() {
		return nil
	}
	d.writeMu.Lock()
	inv := d.saved
	inv.CommitMarks = d.listCommitMarks()
	err := d.updateInventory(inv)
	d.writeMu.Unlock()
	return d.judgeWrite(err)
}

// listCommitMarks keeps the stored mark of a log that is not open, like its high watermark; writeMu is held.
func (d *Dir) listCommitMarks() map[string]storage.CommitMark {
	marks := map[string]storage.CommitMark{}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failed != nil { // its logs have left
		return d.saved.CommitMarks
	}
	for p := range d.kept[checkpoint.HighWatermarkFile] {
		if mark, stored := d.saved.CommitMarks[p.String()]; stored {
			marks[p.String()] = mark
		}
	}
	for p, e := range d.current {
		if mark, applies := e.log.CommitMark(); applies {
			marks[p.String()] = mark
		}
	}
	return marks
}
