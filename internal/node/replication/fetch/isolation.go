package fetch

import (
	"maps"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// Healthy directories share their fetchers, so that connections and fetch sessions do not multiply with the disks.
// A directory that stalls is isolated: it gets fetchers of its own. The shared ones may be stuck on it by then, and
// unable to give up their partitions. So they are retired, and new ones continue from the ends of the logs.

// Isolate sets the directories whose replicas share no fetcher with others. It never waits for a disk.
func (f *Fetchers) Isolate(dirs []uuid.UUID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || slices.Equal(dirs, f.isolated) {
		return
	}
	f.isolated = dirs
	writing := map[*fetcher][]*partition.Replica{}
	for _, x := range f.listLocked() {
		if !slices.Contains(dirs, x.key.dir) {
			writing[x] = f.retireLocked(x)
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(f.following), image.PartitionID.Compare) {
		x := f.following[k]
		busy, retired := writing[x.fetcher]
		if slices.Contains(busy, x.replica) {
			x.setTargetLocked(nil) // its old fetcher hands it on when that write ends
		} else if retired {
			f.reassignLocked(k, x)
		}
	}
	for _, x := range f.listLocked() {
		x.apply()
	}
}

// isolatedDirLocked returns the directory of a replica if that is isolated, and otherwise zero.
func (f *Fetchers) isolatedDirLocked(k image.PartitionID) uuid.UUID {
	if len(f.isolated) == 0 {
		return uuid.Zero
	}
	if dir := f.host.FindDir(k); slices.Contains(f.isolated, dir) {
		return dir
	}
	return uuid.Zero
}

// retireLocked ends a fetcher without waiting for it. It returns the replicas that it is still writing to.
func (f *Fetchers) retireLocked(x *fetcher) []*partition.Replica {
	delete(f.set, x.key)
	f.doubts.unwatch(x.key.leader, x.peer)
	f.doubts.letExpire(x.key.leader)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.retired.Store(true)
	if x.abandon != nil {
		x.abandon(nil)
	}
	return slices.Clone(x.writing)
}

// write runs a step that may change a replica's log, unless the fetcher is retired. Every such step goes through here,
// because two fetchers must never write to one log in the same leader epoch.
func (f *fetcher) write(r *partition.Replica, step func()) {
	f.mu.Lock()
	if f.retired.Load() {
		f.mu.Unlock()
		return
	}
	f.writing = append(f.writing, r)
	f.mu.Unlock()

	if delay := f.o.Delay; delay != nil {
		delay(r)
	}
	step()

	f.mu.Lock()
	f.writing = slices.DeleteFunc(f.writing, func(other *partition.Replica) bool { return other == r })
	f.mu.Unlock()
	if f.retired.Load() {
		f.all.moved(f, replicaKey(r))
	}
}
