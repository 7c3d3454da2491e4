package adopt

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// orderEpochs repairs the log of a topic that was created again over its records, where the leader epochs start anew. Reads and
// replication need epochs that never fall, so each batch gets the lowest epoch of itself and all later ones. That result is the
// same on replicas that start at different offsets, and after an interrupted run. No CRC covers the field.
func orderEpochs(fsys vfs.FS, log string) error {
	var runs []epoch.Entry
	err := updateEpochs(fsys, log, func(b batch.Batch) int32 {
		if len(runs) == 0 || runs[len(runs)-1].Epoch != b.LeaderEpoch() {
			runs = append(runs, epoch.Entry{Epoch: b.LeaderEpoch(), StartOffset: b.BaseOffset()})
		}
		return b.LeaderEpoch()
	})
	lowest, falls := int32(math.MaxInt32), false
	for i, run := range slices.Backward(runs) {
		falls, lowest = falls || run.Epoch > lowest, min(lowest, run.Epoch)
		runs[i].Epoch = lowest
	}
	if err != nil || !falls {
		return err
	}
	history := epoch.Build(runs)
	// The file goes first, because only the batches show a repeated run that work remains.
	if err := checkpoint.WriteEpochs(fsys, filepath.Join(log, checkpoint.LeaderEpochFile), history); err != nil {
		return err
	}
	return updateEpochs(fsys, log, func(b batch.Batch) int32 {
		if e, known := history.At(b.BaseOffset()); known {
			return e
		}
		return b.LeaderEpoch()
	})
}

// updateEpochs durably gives each batch that has a leader epoch the one that choose returns.
func updateEpochs(fsys vfs.FS, log string, choose func(batch.Batch) int32) error {
	entries, err := fsys.ReadDir(log)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if _, ok := segment.ParseLogName(e.Name()); !ok {
			continue
		}
		f, err := fsys.Open(filepath.Join(log, e.Name()), os.O_RDWR, 0)
		if err != nil {
			return err
		}
		if err := errors.Join(updateSegment(f, choose), f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// updateSegment changes only intact batches. It leaves torn and damaged ones to the node, which recovers or reports them.
func updateSegment(f vfs.File, choose func(batch.Batch) int32) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	entry := make(batch.Entry, entryPrefix)
	for pos := int64(0); pos+entryPrefix <= info.Size(); pos += int64(len(entry)) {
		if _, err := f.ReadAt(entry[:entryPrefix], pos); err != nil {
			return err
		}
		size, _, damage := batch.EntryLen(entry)
		if damage != nil || pos+int64(size) > info.Size() {
			break
		}
		entry = slices.Grow(entry[:0], size)[:size]
		if _, err := f.ReadAt(entry, pos); err != nil {
			return err
		}
		if entry.LeaderEpoch() < 0 || !entry.CheckCRC() {
			continue
		}
		b := batch.Batch(entry)
		if e := choose(b); e != b.LeaderEpoch() {
			b.SetLeaderEpoch(e)
			if _, err := f.WriteAt(b[:entryPrefix], pos); err != nil {
				return err
			}
		}
	}
	return nil
}
