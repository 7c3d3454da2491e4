package vfs_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/vfs"
)

// stallingDisk blocks every operation on a name that contains "slow", until resume is closed.
type stallingDisk struct {
	vfs.FS
	stalls  atomic.Bool
	blocked atomic.Int32
	resume  chan struct{}
}

func (d *stallingDisk) operate(name string) error {
	if d.stalls.Load() && strings.Contains(name, "slow") {
		d.blocked.Add(1)
		<-d.resume
	}
	return nil
}

func (d *stallingDisk) Open(name string, _ int, _ os.FileMode) (vfs.File, error) {
	return stallingFile{disk: d, name: name}, d.operate(name)
}

func (d *stallingDisk) Stat(name string) (fs.FileInfo, error)      { return nil, d.operate(name) }
func (d *stallingDisk) ReadDir(name string) ([]fs.DirEntry, error) { return nil, d.operate(name) }
func (d *stallingDisk) Free(name string) (_, _ uint64, _ error)    { return 0, 0, d.operate(name) }
func (d *stallingDisk) Remove(name string) error                   { return d.operate(name) }
func (d *stallingDisk) Rename(_, name string) error                { return d.operate(name) }
func (d *stallingDisk) SetModTime(name string, _ time.Time) error  { return d.operate(name) }
func (d *stallingDisk) SyncDir(name string) error                  { return d.operate(name) }

type stallingFile struct {
	vfs.File
	disk *stallingDisk
	name string
}

func (f stallingFile) ReadAt(p []byte, _ int64) (int, error)  { return len(p), f.disk.operate(f.name) }
func (f stallingFile) WriteAt(p []byte, _ int64) (int, error) { return len(p), f.disk.operate(f.name) }
func (f stallingFile) Truncate(int64) error                   { return f.disk.operate(f.name) }
func (f stallingFile) Sync() error                            { return f.disk.operate(f.name) }
func (f stallingFile) Close() error                           { return f.disk.operate(f.name) }
func (f stallingFile) Stat() (fs.FileInfo, error)             { return nil, f.disk.operate(f.name) }
func (f stallingFile) Stamp() (vfs.Stamp, bool)               { return vfs.Stamp{}, f.disk.operate(f.name) == nil }
func (f stallingFile) Cached(_, _ int64) bool                 { return strings.Contains(f.name, "cached") }
func (stallingFile) Fd() uintptr                              { return ^uintptr(0) }

// target is a file, both by name and open.
type target struct {
	fsys vfs.FS
	name string
	file vfs.File
}

func openTarget(t *testing.T, fsys vfs.FS, name string) target {
	t.Helper()
	f, err := fsys.Open(name, os.O_RDWR, 0)
	must(t, err)
	return target{fsys, name, f}
}

func errorOf[T any](_ T, err error) error { return err }

func read(x target) error { return errorOf(x.file.ReadAt(make([]byte, 1), 0)) }

type queuedOperation struct {
	name, queue string
	run         func(target) error
}

func listQueuedOperations() []queuedOperation {
	return []queuedOperation{
		{"read", "reads", read},
		{"write", "writes", func(x target) error { return errorOf(x.file.WriteAt([]byte{1}, 0)) }},
		{"truncate", "writes", func(x target) error { return x.file.Truncate(0) }},
		{"create", "writes", func(x target) error { return errorOf(x.fsys.Open(x.name, os.O_CREATE, 0)) }},
		{"remove", "writes", func(x target) error { return x.fsys.Remove(x.name) }},
		{"rename", "writes", func(x target) error { return x.fsys.Rename(x.name, x.name) }},
		{"touch", "writes", func(x target) error { return x.fsys.SetModTime(x.name, time.Time{}) }},
		{"sync", "syncs", func(x target) error { return x.file.Sync() }},
		{"syncdir", "syncs", func(x target) error { return x.fsys.SyncDir(x.name) }},
		{"open", "lookups", func(x target) error { return errorOf(x.fsys.Open(x.name, os.O_RDWR, 0)) }},
		{"close", "closes", func(x target) error { return x.file.Close() }},
		{"stat", "lookups", func(x target) error { return errorOf(x.fsys.Stat(x.name)) }},
		{"list", "lookups", func(x target) error { return errorOf(x.fsys.ReadDir(x.name)) }},
		{"free", "cached", func(x target) error {
			_, _, err := x.fsys.Free(x.name)
			return err
		}},
		{"fstat", "cached", func(x target) error { return errorOf(x.file.Stat()) }},
		{"stamp", "cached", func(x target) error {
			if _, ok := x.file.Stamp(); !ok {
				return errors.New("no stamp")
			}
			return nil
		}},
	}
}

func countSlots(queue string) int {
	if queue == "syncs" {
		return 128
	}
	return max(32, runtime.GOMAXPROCS(0))
}

// stallCrowd blocks twice as many calls as the queue has slots. The returned function lets them finish.
func stallCrowd(t *testing.T, disk *stallingDisk, op queuedOperation, x target) (finish func()) {
	t.Helper()
	disk.stalls.Store(true)
	var crowd sync.WaitGroup
	for range 2 * countSlots(op.queue) {
		crowd.Go(func() {
			if err := op.run(x); err != nil {
				t.Error(err)
			}
		})
	}
	synctest.Wait()
	return func() {
		close(disk.resume)
		crowd.Wait()
	}
}

// An operation that waits behind the crowd ends the test with a deadlock.
func TestCrowdTakesFewThreadsAndDelaysOnlyItsOwnQueue(t *testing.T) {
	for _, op := range listQueuedOperations() {
		t.Run(op.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := &stallingDisk{resume: make(chan struct{})}
				fsys := vfs.Queued(disk, "/a/", "/a/nested", "/ab")
				same := openTarget(t, fsys, "/a/log")
				var others []target
				for _, dir := range []string{"/a/nested", "/ab", "/elsewhere"} {
					others = append(others, openTarget(t, fsys, dir+"/log"))
				}
				defer stallCrowd(t, disk, op, openTarget(t, fsys, "/a/slow"))()
				if got, want := int(disk.blocked.Load()), countSlots(op.queue); got != want {
					t.Errorf("%d operations are blocked, want %d", got, want)
				}
				for _, other := range listQueuedOperations() {
					for _, x := range others {
						must(t, other.run(x))
					}
					if other.queue != op.queue {
						must(t, other.run(same))
					}
				}
			})
		})
	}
}

func TestReadsThroughDescriptorShareTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &stallingDisk{resume: make(chan struct{})}
		x := openTarget(t, vfs.Queued(disk, "/a"), "/a/slow")
		send := queuedOperation{queue: "reads", run: func(x target) error {
			defer vfs.BeginRead(x.file, 0, 1).Leave()
			return disk.operate(x.name)
		}}
		defer stallCrowd(t, disk, send, x)()
		go func() { _ = read(x) }() // only its wait matters
		synctest.Wait()
		if got, want := int(disk.blocked.Load()), countSlots("reads"); got != want {
			t.Errorf("%d reads are blocked, want %d", got, want)
		}
	})
}

// withoutDescriptors opens files that only their method Cached can describe.
type withoutDescriptors struct{ vfs.FS }

func (w withoutDescriptors) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := w.FS.Open(name, flag, perm)
	return struct{ vfs.File }{f}, err
}

func TestCachedReadsPassWaitingReadsAndAreBoundedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &stallingDisk{resume: make(chan struct{})}
		fsys := vfs.Queued(withoutDescriptors{disk}, "/a")
		cached, misjudged := openTarget(t, fsys, "/a/cached"), openTarget(t, fsys, "/a/cached-but-slow")
		op, slots := queuedOperation{queue: "reads", run: read}, countSlots("reads")
		defer stallCrowd(t, disk, op, openTarget(t, fsys, "/a/slow"))()
		for range 2 * slots {
			must(t, read(cached))
		}
		stallCrowd(t, disk, op, misjudged)
		if got := int(disk.blocked.Load()); got != 2*slots {
			t.Errorf("%d reads are blocked, want %d", got, 2*slots)
		}
	})
}

// A newcomer must not take the slot that a finished read leaves to those that wait.
func TestWaitingReadsRunInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := openTarget(t, vfs.Queued(&stallingDisk{}, "/a"), "/a/log")
		var held []*vfs.Queue
		for range countSlots("reads") {
			held = append(held, vfs.BeginRead(x.file, 0, 1))
		}
		order := make(chan int, 4)
		run := func(i int) {
			defer vfs.BeginRead(x.file, 0, 1).Leave()
			order <- i
		}
		for i := range 3 {
			go run(i)
			synctest.Wait()
		}
		held[0].Leave()
		run(3)
		if got := fmt.Sprint(<-order, <-order, <-order, <-order); got != "0 1 2 3" {
			t.Errorf("the reads ran in the order %s", got)
		}
	})
}
