package replication

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// maxSpareBytes limits the tenth of a disk that a log which is larger than expected must leave free.
const maxSpareBytes = 4 << 30

var errSizeUnknown = errors.New("the leader has not reported the size of its log yet")

// refills keeps repairs from filling a disk. A log that is set aside stays on it, so its successor needs space of its
// own, beside the logs that are being fetched already.
type refills struct {
	m *Manager

	mu      sync.Mutex // never held during a file operation
	pending map[image.PartitionID]refill
	waiting map[string]map[int32]bool // for space, by topic and partition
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
	size, err := f.estimateSize(k, name, path)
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

// estimateSize returns the size of the leader's log. What is left of a log without its oldest segments says little
// about that, so the leader is asked. Other repairs do not wait for a response, because their replicas are out of use.
func (f *refills) estimateSize(k image.PartitionID, name checkpoint.TopicPartition, path string) (uint64, error) {
	img := f.m.image.Load()
	// Without directories in the metadata, a log can be set aside only before its first fetch.
	mayWait := img.Features().Directories() && f.m.ledger.get(k).reasons.Has(fitness.LacksPrefix)
	if p := img.Partition(k); p != nil && mayWait {
		if p.Leader == image.NoLeader || p.Leader == f.m.o.NodeID {
			return 0, errSizeUnknown
		}
		size, responded := f.m.leaderSizes.find(p.Leader, name)
		if !responded {
			return 0, errSizeUnknown
		}
		if size > 0 {
			return size, nil
		}
	}
	missing := 0
	if log, _ := f.m.o.Dirs.Log(name); log != nil {
		missing = log.CountMissingSegments()
	}
	return estimateIntactSize(f.m.o.FS, path, missing)
}

// appendIfRoom is AppendAsFollower, but keeps a repair with a wrong estimate from filling the disk.
func (f *refills) appendIfRoom(r *partition.Replica, q partition.FollowerAppend) (partition.Place, error) {
	planned, found := f.findPending(replicaKey(r))
	if !found || len(q.Records) == 0 {
		return r.AppendAsFollower(q)
	}
	roomErr := f.checkGrowth(r.Log(), planned.size, uint64(len(q.Records)))
	if roomErr == nil {
		f.endWait(planned.name)
		return r.AppendAsFollower(q)
	}
	f.reportWait(planned.name, roomErr)
	q.Records = nil // the leader's log start may still free space
	at, err := r.AppendAsFollower(q)
	return at, cmp.Or(err, roomErr)
}

// checkGrowth returns an error if more bytes take a log beyond its estimate, and leave too little for the other logs.
func (f *refills) checkGrowth(log *storage.Log, estimate, more uint64) error {
	if uint64(log.Size())+more <= estimate+estimate/10 {
		return nil
	}
	free, total, err := f.m.o.FS.Free(filepath.Dir(log.Dir()))
	if err != nil {
		return err
	}
	if unknown := total == 0; unknown || free >= more+min(total/10, maxSpareBytes) {
		return nil
	}
	return fmt.Errorf("%w: the new log has outgrown the expected %d bytes, and only %d are free",
		storage.ErrNoSpace, estimate, free)
}

func (f *refills) findPending(k image.PartitionID) (refill, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, found := f.pending[k]
	if found && f.hasEnded(k) {
		delete(f.pending, k)
		return refill{}, false
	}
	return r, found
}

func (f *refills) hasEnded(k image.PartitionID) bool {
	p, self := f.m.image.Load().Partition(k), f.m.o.NodeID
	return p == nil || !slices.Contains(p.Replicas, self) || slices.Contains(p.ISR, self)
}

// reportWait tells the doctor why a repair waits. The notice of a topic ends when none of its repairs does.
func (f *refills) reportWait(name checkpoint.TopicPartition, cause error) {
	f.mu.Lock()
	if f.waiting == nil {
		f.waiting = map[string]map[int32]bool{}
	}
	if f.waiting[name.Topic] == nil {
		f.waiting[name.Topic] = map[int32]bool{}
	}
	f.waiting[name.Topic][name.Partition] = true
	f.mu.Unlock()
	notice.Report(f.m.o.Logger, notice.RepairLacksSpace, name.Topic, "partition", name.String(), "err", cause)
}

func (f *refills) endWait(name checkpoint.TopicPartition) {
	f.mu.Lock()
	partitions := f.waiting[name.Topic]
	delete(partitions, name.Partition)
	wasLast := partitions != nil && len(partitions) == 0
	if wasLast {
		delete(f.waiting, name.Topic)
	}
	f.mu.Unlock()
	if wasLast {
		notice.Forget(f.m.o.Logger, notice.RepairLacksSpace, name.Topic)
	}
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
	f.mu.Lock()
	maps.DeleteFunc(f.pending, func(k image.PartitionID, _ refill) bool { return k == except || f.hasEnded(k) })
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
