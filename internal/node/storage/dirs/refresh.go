package dirs

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// The periodic checkpoints of high watermarks and recovery points read only the logs that have changed. The file is replaced
// even if none has: that write reveals a failed disk under idle logs, and repairs a damaged file.

// table is what a periodic checkpoint keeps between two writes. It is guarded by Dir.writeMu.
type table struct {
	changes *storage.Changes
	// valid means that Dir.onDisk is right for every log that is not in changes, unless Dir.layout has moved past layout.
	valid  bool
	layout uint64
	order  []checkpoint.TopicPartition // the sorted keys of Dir.onDisk; nil until needed
	text   []byte                      // the file's content
}

func newTables() map[string]*table {
	return map[string]*table{
		checkpoint.HighWatermarkFile: {changes: storage.NewChanges(storage.HighWatermarks)},
		checkpoint.RecoveryPointFile: {changes: storage.NewChanges(storage.RecoveryPoints)},
	}
}

// refresh is the periodic write of one checkpoint file.
func (d *Dir) refresh(name string) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.checkpointing.Step()
	defer d.checkpointing.End()
	defer d.progressed.Store(true)
	return d.refreshHeld(name)
}

// refreshHeld is refresh by the holder of writeMu.
func (d *Dir) refreshHeld(name string) error {
	t := d.tables[name]
	if t == nil {
		return d.writeHeld(name, func(checkpoint.Offsets) {})
	}
	changed := t.changes.Take()
	d.mu.Lock()
	layout := d.layout
	moved, patchable := d.compareLocked(name, changed)
	d.mu.Unlock()
	if patchable {
		return d.patch(name, moved)
	}
	if err := d.writeHeld(name, func(checkpoint.Offsets) {}); err != nil {
		return err
	}
	t.valid, t.layout = name != checkpoint.RecoveryPointFile || !d.pointsLost, layout
	return nil
}

// compareLocked returns the offsets of these logs that differ from the file or are missing in it. It returns false if the
// table is not valid, or if the layout or the committed epochs have changed. writeMu is held too.
func (d *Dir) compareLocked(name string, logs []*storage.Log) (moved checkpoint.Offsets, ok bool) {
	if t := d.tables[name]; !t.valid || t.layout != d.layout {
		return nil, false
	}
	moved = checkpoint.Offsets{}
	for _, l := range logs {
		p := checkpoint.TopicPartition{Topic: l.Topic(), Partition: l.Partition()}
		current, future := d.current[p], d.future[p]
		if (current == nil || current.log != l) && (future == nil || future.log != l) {
			continue // it is being deleted
		}
		if future != nil {
			l = future.log // if both logs are here, the entry is the copy's
		}
		offset, _ := offsetFor(name, l)
		if name == checkpoint.HighWatermarkFile && current != nil &&
			!slices.Equal(epochsBelow(current.log, offset), d.saved.Committed[p.String()]) {
			return nil, false
		}
		if was, listed := d.onDisk[name][p]; !listed || offset != was {
			moved[p] = offset
		}
	}
	return moved, true
}

// patch replaces the file with one in which only these offsets differ; writeMu is held.
func (d *Dir) patch(name string, moved checkpoint.Offsets) error {
	t, offsets := d.tables[name], d.onDisk[name]
	if len(moved) > 0 {
		if t.order == nil {
			t.order = slices.SortedFunc(maps.Keys(offsets), checkpoint.TopicPartition.Compare)
		}
		var added []checkpoint.TopicPartition
		for p := range moved {
			if _, listed := offsets[p]; !listed {
				added = append(added, p)
			}
		}
		t.order = insertSorted(t.order, added)
		t.text = checkpoint.EncodeOrdered(t.order, func(p checkpoint.TopicPartition) int64 {
			if offset, ok := moved[p]; ok {
				return offset
			}
			return offsets[p]
		})
	}
	if err := d.replaceFile(name, t.text); err != nil {
		t.valid = false
		return err
	}
	maps.Copy(offsets, moved)
	return nil
}

// insertSorted adds partitions to a sorted list, and moves each of its elements at most once.
func insertSorted(list, added []checkpoint.TopicPartition) []checkpoint.TopicPartition {
	slices.SortFunc(added, checkpoint.TopicPartition.Compare)
	end := len(list)
	list = append(list, added...)
	for i, p := range slices.Backward(added) {
		at, _ := slices.BinarySearchFunc(list[:end], p, checkpoint.TopicPartition.Compare)
		copy(list[at+i+1:], list[at:end])
		list[at+i], end = p, at
	}
	return list
}

func (d *Dir) replaceFile(name string, text []byte) error {
	if err := vfs.WriteFileAtomic(d.o.FS, filepath.Join(d.Path, name), text); err != nil {
		return fmt.Errorf("writing %s of %s: %w", name, d.Path, err)
	}
	return nil
}

// CheckIdle returns an error if the next periodic checkpoint would miss a change. It visits every log, and is for tests and
// simulations, in which nothing else runs meanwhile.
func (s *Set) CheckIdle() error {
	for _, d := range s.Dirs() {
		for _, name := range checkpointFiles() {
			if d.tables[name] != nil && !d.isCurrent(name) {
				return fmt.Errorf("%s of %s is out of date for a log that is not queued", name, d.Path)
			}
		}
	}
	return nil
}

func (d *Dir) isCurrent(name string) bool {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[name]
	if !t.valid || t.layout != d.layout {
		return true
	}
	var idle []*storage.Log
	for _, m := range []map[checkpoint.TopicPartition]*entry{d.current, d.future} {
		for _, e := range m {
			if !t.changes.Has(e.log) {
				idle = append(idle, e.log)
			}
		}
	}
	moved, ok := d.compareLocked(name, idle)
	wanted := d.collectLocked(name)
	for p := range d.onDisk[name] {
		_, stays := wanted[p]
		ok = ok && stays
	}
	for p := range d.kept[name] {
		_, listed := d.onDisk[name][p]
		ok = ok && listed
	}
	return ok && len(moved) == 0
}
