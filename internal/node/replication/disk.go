package replication

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/repair"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
	"weir/internal/node/storage/salvage"
)

// disk owns the replicas of one log directory. Everything that may wait for that directory, or for a lock of one of
// its replicas, runs in the disk's own goroutines. So a slow or hung disk delays only its own replicas.
type disk struct {
	m   *Manager
	o   *Options
	dir *dirs.Dir

	queue     workQueue        // guarded by dispatcher.mu
	changed   *storage.Changes // the logs that the next flush visits
	behind    *storage.WriteBehind
	proposals proposals
	repairer  *repair.Repairer
	salvage   *salvage.Store // the copies of truncated records
	flushMark flushMark
	sizes     sizeHistory
	early     earlyRetention
	runaways  runaways
	moveBegun chan struct{}
	// pausedMoves has the last logged error of each move that waits. Only runMoves uses it.
	pausedMoves map[checkpoint.TopicPartition]string
}

func newDisk(m *Manager, dir *dirs.Dir) *disk {
	d := &disk{
		m:           m,
		o:           &m.o,
		dir:         dir,
		changed:     storage.NewChanges(storage.Upkeep),
		proposals:   proposals{m: m, o: &m.o, waiting: dueSet{wake: make(chan struct{}, 1)}},
		moveBegun:   make(chan struct{}, 1),
		pausedMoves: map[checkpoint.TopicPartition]string{},
		salvage: &salvage.Store{
			FS:     m.o.FS,
			Now:    m.o.StampTime,
			Logger: m.o.Logger,
			Limit:  m.o.Static.Long("weir.truncated.retention.bytes"),
		},
	}
	d.repairer = d.newRepairer()
	d.behind = d.newWriteBehind()
	return d
}

// listTasks returns what the disk's goroutines run.
func (d *disk) listTasks() []func(context.Context) {
	tasks := []func(context.Context){d.proposals.run, d.runMoves, d.repairer.Run, d.repairer.RunScrub}
	tasks = append(tasks, d.behind.RunWrites, d.behind.RunSyncs, d.runCheckpoints)
	for _, duties := range d.duties(d.o.Clock.Now()) {
		tasks = append(tasks, func(ctx context.Context) { d.runDuties(ctx, duties) })
	}
	return tasks
}

// listReplicas returns the disk's open replicas in the order of their names.
func (d *disk) listReplicas() []*partition.Replica {
	return slices.Clone(d.m.snapshot().byDisk[d])
}

// disks has an element for each of log.dirs, including those that have failed. It never changes.
type disks []*disk

func (all disks) find(matches func(*dirs.Dir) bool) *disk {
	for _, d := range all {
		if matches(d.dir) {
			return d
		}
	}
	return nil
}

func (all disks) byDir(dir *dirs.Dir) *disk {
	return all.find(func(other *dirs.Dir) bool { return other == dir })
}

func (all disks) byID(id uuid.UUID) *disk {
	if id == uuid.Zero { // the id of every directory that was offline from the start
		return nil
	}
	return all.find(func(dir *dirs.Dir) bool { return dir.ID == id })
}

// byLog also works for a closed log, but waits while the log is being renamed.
func (all disks) byLog(log *storage.Log) *disk {
	path := filepath.Dir(log.Dir())
	return all.find(func(dir *dirs.Dir) bool { return dir.Path == path })
}

func (all disks) online() disks {
	return slices.DeleteFunc(slices.Clone(all), func(d *disk) bool { return !d.dir.Online() })
}

// responsive returns the disks that a request can read without much risk of blocking.
func (all disks) responsive() disks {
	return slices.DeleteFunc(all.online(), func(d *disk) bool { return d.dir.Stalled() })
}

func (all disks) pickResponsive() *disk {
	return cmp.Or(all.find(func(dir *dirs.Dir) bool { return !dir.Stalled() }), all[0])
}

// watch queues the log of an open replica for maintenance, now and after each change.
func (all disks) watch(log *storage.Log) {
	d := all.byLog(log)
	d.changed.Add(log)
	d.behind.Watch(log)
	d.m.stalls.queue.Add(log)
}

func (all disks) wakeMovers() {
	for _, d := range all {
		wake.Signal(d.moveBegun)
	}
}
