package dirs

import (
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// fresh is a log that a power cut may take.
type fresh struct {
	p checkpoint.TopicPartition
	e *entry
}

func (d *Dir) noteCreated(log fresh) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fresh = append(d.fresh, log)
}

// SyncNames makes what Create and Delete have done since the last call survive a power cut, many logs at once.
// It waits for the disk, which those usually do not. What a full disk did not allow is left to the next call.
func (d *Dir) SyncNames() {
	created, changed := d.takeUnsynced()
	if !changed {
		return
	}
	err := d.syncCreated(created)
	full := storage.Transient(err)

	d.mu.Lock()
	if full {
		d.fresh = append(d.fresh, created...)
		d.renamed = true
	}
	warned := d.unsynced
	d.unsynced = full
	d.mu.Unlock()

	if full && !warned {
		d.log.Warn("new logs are not yet durable; retrying", "dir", d.Path, "err", err)
	}
}

// takeUnsynced returns the new logs that are still here, and whether any name has changed.
func (d *Dir) takeUnsynced() (created []fresh, changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.fresh {
		if d.current[f.p] == f.e || d.future[f.p] == f.e {
			created = append(created, f)
		}
	}
	changed = d.renamed || len(created) > 0
	d.fresh = nil
	d.renamed = false
	return created, changed
}

func (d *Dir) syncCreated(created []fresh) error {
	if err := d.awaitRetired(); err != nil {
		d.failUnlessStopped(err)
		return err
	}
	var logs []*storage.Log
	for _, f := range created {
		if f.e.log.IsNew() {
			logs = append(logs, f.e.log)
		}
	}
	err := storage.SyncNewLogs(d.o.FS, d.Path, logs)
	if err != nil {
		return d.judge(err)
	}
	err = d.listNew(created)
	if err != nil && !storage.Transient(err) {
		d.set.Fail(d, err)
	}
	return err
}
