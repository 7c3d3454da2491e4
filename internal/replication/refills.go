package replication

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"weir/internal/base/vfs"
	"weir/internal/metadata/image"
	"weir/internal/replication/handover"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/dirs"
)

// refills keeps repairs from filling a disk. A log that is set aside stays on it, so its successor needs space of its
// own, beside the logs that are being fetched already.
type refills struct {
	m *Manager

	mu      sync.Mutex // never held during a file operation
	pending map[image.PartitionID]refill
}

type refill struct {
	name checkpoint.TopicPartition
	size uint64 // that the new log is expected to reach
}

// reserve chooses the directory for the successor of the log in path, which is empty if only a move's copy is left.
func (f *refills) reserve(k image.PartitionID, name checkpoint.TopicPartition, path string) error {
	if future, _ := f.m.o.Dirs.FutureLog(name); path == "" && future != nil {
		path = future.Dir()
	}
	if path == "" {
		return nil
	}
	dir, size, err := f.findRoom(k, name, path)
	if err != nil {
		return err
	}
	f.mu.Lock()
	if f.pending == nil {
		f.pending = map[image.PartitionID]refill{}
	}
	f.pending[k] = refill{name, size}
	f.mu.Unlock()
	return f.m.moves.prefer(name, dir.ID)
}

// findRoom returns the expected size of the successor of the log in path, and a directory that can hold it and a tenth
// more. It prefers the log's own.
func (f *refills) findRoom(
	k image.PartitionID, name checkpoint.TopicPartition, path string,
) (*dirs.Dir, uint64, error) {
	o := &f.m.o
	missing := 0
	if log, _ := o.Dirs.Log(name); log != nil {
		missing = log.CountMissingSegments()
	}
	size, err := estimateIntactSize(o.FS, path, missing)
	if err != nil {
		return nil, 0, err
	}
	need := size + size/10 + f.sumOutstanding(k)
	for _, d := range f.listCandidates(o.Dirs.ByPath(filepath.Dir(path))) {
		free, total, err := o.FS.Free(d.Path)
		if err != nil {
			return nil, 0, err
		}
		if unknown := total == 0; unknown || free >= need && handover.HasRoom(free-need, total) {
			return d, size, nil
		}
	}
	return nil, 0, fmt.Errorf("keeping the damaged log beside a new one takes about %d bytes, and fewer are free", need)
}

func (f *refills) listCandidates(own *dirs.Dir) []*dirs.Dir {
	var list []*dirs.Dir
	cordoned := f.m.o.Dirs.Cordoned()
	for _, d := range f.m.disks.online() {
		switch {
		case d.dir == own:
			list = slices.Insert(list, 0, own)
		case !d.dir.Stalled() && !slices.Contains(cordoned, d.dir.ID):
			list = append(list, d.dir)
		}
	}
	return list
}

// sumOutstanding returns what the other repairs have yet to fetch. Those of all directories count, because directories
// may share a volume.
func (f *refills) sumOutstanding(except image.PartitionID) (sum uint64) {
	img, self := f.m.image.Load(), f.m.o.NodeID
	f.mu.Lock()
	maps.DeleteFunc(f.pending, func(k image.PartitionID, _ refill) bool {
		p := img.Partition(k)
		return k == except || p == nil || !slices.Contains(p.Replicas, self) || slices.Contains(p.ISR, self)
	})
	others := slices.Collect(maps.Values(f.pending))
	f.mu.Unlock()
	for _, r := range others {
		sum += r.size
		if log, _ := f.m.o.Dirs.Log(r.name); log != nil {
			sum -= min(uint64(log.Size()), r.size)
		}
	}
	return sum
}

// estimateIntactSize returns the size of a log's files, with each missing or emptied segment as large as the largest.
func estimateIntactSize(fsys vfs.FS, path string, missing int) (uint64, error) {
	files, err := fsys.ReadDir(path)
	if err != nil {
		return 0, err
	}
	var size, largest int64
	previousIsEmpty := false
	for _, f := range files { // in the order of offsets
		info, err := f.Info()
		if err != nil { // it was deleted meanwhile
			continue
		}
		size += info.Size()
		if filepath.Ext(f.Name()) == ".log" {
			if previousIsEmpty {
				missing++
			}
			largest, previousIsEmpty = max(largest, info.Size()), info.Size() == 0
		}
	}
	return uint64(size + int64(missing)*largest), nil
}
