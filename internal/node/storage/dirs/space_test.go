package dirs

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

const (
	smallDisk   = 1 << 20
	recordBytes = 30_000 // more than the headroom
)

// smallNode has one log directory, on a small disk.
type smallNode struct {
	*node
	volume  memfs.Volume
	reserve int64
}

func newSmallNode(t *testing.T, reserve int64) *smallNode {
	n := &smallNode{node: newNode(t), volume: memfs.Volume{Dirs: []string{"/a"}, Capacity: smallDisk}, reserve: reserve}
	n.disk.SetNow(n.clock.Now)
	n.boot(n.disk)
	return n
}

func (n *smallNode) boot(disk *memfs.FS) {
	n.t.Helper()
	n.disk, n.fs = disk, errfs.Wrap(memfs.Limited{FS: disk, VolumeOf: func(string) *memfs.Volume { return &n.volume }})
	o := n.options()
	o.LogDirs, o.RecoveryThreads, o.ReserveBytes = n.volume.Dirs, 1, n.reserve
	var err error
	n.set, err = Open(o)
	noError(n.t, err)
	noError(n.t, n.set.Load(n.t.Context()))
	if failed := n.set.Failures(); len(failed) > 0 {
		n.t.Fatal(failed)
	}
}

// fill lets another program take all free space.
func (n *smallNode) fill() { n.volume.Foreign += n.disk.Room(&n.volume) }

func (n *smallNode) tryAppend(l *storage.Log, size int) error {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(n.clock.Now().UnixMilli(), nil, make([]byte, size), nil)
	_, err := l.Append(b.Build(), storage.Append{Assign: true, TxnVersion: -1})
	return err
}

// fillWithLog leaves a full disk with four committed records in t-0.
func (n *smallNode) fillWithLog(segments int) {
	l, _ := n.create(tp("t", 0), uuid.Zero)
	for i := range 4 {
		if i < segments {
			noError(n.t, l.Roll())
		}
		noError(n.t, n.tryAppend(l, recordBytes))
	}
	l.SetHighWatermark(4)
	noError(n.t, errors.Join(l.Flush(-1), n.set.WriteRecoveryPoints(), n.set.WriteHighWatermarks(), n.set.WriteLogStarts(), n.disk.SyncVolume("/a")))
	n.fill()
}

type remedy func(*smallNode, *storage.Log) error

func expireAll(n *smallNode, l *storage.Log) error {
	c := *l.Config()
	c.CleanupDelete, c.RetentionMs = true, 1
	l.SetConfig(&c)
	_, err := l.Retain(n.clock.Now().Add(time.Hour))
	return err
}

// free applies a remedy as a broker's maintenance does, and requires that records are taken again.
func (n *smallNode) free(apply remedy) {
	n.t.Helper()
	if l, _ := n.set.Log(tp("t", 0)); l != nil {
		l.SetHighWatermark(l.LogEnd())
		if err := apply(n, l); err != nil && (n.reserve > 0 || !storage.Transient(err)) {
			n.t.Fatal(err)
		}
	}
	n.set.Dirs()[0].ExpediteDeletions()
	n.set.Tick(n.clock.Now())
	l, _ := n.set.Log(tp("t", 0))
	if l == nil {
		l, _ = n.create(tp("t", 0), uuid.Zero)
	}
	noError(n.t, l.Reclaim())
	n.fs.Intercept = nil
	noError(n.t, n.tryAppend(l, recordBytes))
}

func TestEveryRemedyFreesAFullDiskDespiteAPowerCut(t *testing.T) {
	for name, apply := range map[string]remedy{
		"retention":  expireAll,
		"trim":       func(_ *smallNode, l *storage.Log) error { _, err := l.SetLogStart(l.LogEnd()); return err },
		"truncation": func(_ *smallNode, l *storage.Log) error { _, err := l.Truncate(1); return err },
		"restart":    func(_ *smallNode, l *storage.Log) error { return l.RestartAt(9) },
		"deletion":   func(n *smallNode, _ *storage.Log) error { return n.set.Delete(tp("t", 0), false) },
	} {
		for _, x := range []struct {
			segments int
			reserve  int64
		}{{1, DefaultReserveBytes}, {4, DefaultReserveBytes}, {4, 0}} {
			t.Run(fmt.Sprintf("%s %+v", name, x), func(t *testing.T) {
				n, random := newSmallNode(t, x.reserve), rng.New(1)
				n.fillWithLog(x.segments)
				var cuts []*memfs.FS
				n.fs.Intercept = func(op errfs.Op, _ string) error {
					if op.Changes() {
						cuts = append(cuts, n.disk.Crash(random))
					}
					return nil
				}
				n.free(apply)
				for _, disk := range cuts {
					n.volume.Foreign += min(0, disk.Room(&n.volume))
					n.boot(disk)
					if l, _ := n.set.Log(tp("t", 0)); l != nil && (l.Audit(0).Damage != nil || l.Size() > 0 && l.TopicID().IsZero()) {
						t.Fatalf("topic id %s, damage: %v", l.TopicID(), l.Audit(0).Damage)
					}
					n.free(apply)
				}
			})
		}
	}
}

func TestClientsAreRefusedFirstAndDeletionLast(t *testing.T) {
	n := newSmallNode(t, DefaultReserveBytes)
	var logs []*storage.Log
	for _, topic := range []string{"t", "__consumer_offsets", "__remote_log_metadata"} {
		l, _ := n.create(tp(topic, 0), uuid.Zero)
		logs = append(logs, l)
	}
	for i, atLeast := range []int64{smallDisk * 95 / 100, smallDisk / 50, smallDisk / 200} {
		var err error
		for err == nil {
			err = n.tryAppend(logs[i], 500)
		}
		if !storage.Transient(err) || logs[i].Size() < atLeast {
			t.Fatalf("%s took %d bytes: %v", logs[i].Name(), logs[i].Size(), err)
		}
		if _, _, err := n.set.Create(tp("new", 0), uuid.UUID{1}, uuid.Zero, false); !errors.Is(err, storage.ErrNoSpace) {
			t.Errorf("a new partition: %v", err)
		}
		c, err := logs[0].BeginCompaction()
		noError(t, err)
		small, large := c.TakeSpace(1000), c.TakeSpace(smallDisk/50)
		if (small == nil) != (i == 0) || !storage.Transient(large) {
			t.Errorf("compaction after %s: %v; %v", logs[i].Name(), small, large)
		}
	}
	n.free(expireAll)
}

func TestRecoveryOfANearlyFullDiskWritesNoSnapshots(t *testing.T) {
	n := newSmallNode(t, DefaultReserveBytes)
	n.fillWithLog(1)
	n.volume.Foreign -= 5000
	n.boot(n.disk.Crash(nil))
	if files := fmt.Sprint(n.ls("/a/t-0")); strings.Contains(files, ".snapshot") || n.set.Dirs()[0].UsesReserve() {
		t.Errorf("files %s, reserve in use: %t", files, n.set.Dirs()[0].UsesReserve())
	}
}

// Followers with full disks hold the high watermark back, and delete by age only what their leader has deleted.
func TestRetentionReachesAHighWatermarkThatStandsStill(t *testing.T) {
	n := newSmallNode(t, DefaultReserveBytes)
	n.fillWithLog(1)
	l, _ := n.set.Log(tp("t", 0))
	l.SetHighWatermark(3)
	if err := expireAll(n, l); err != nil || l.LogStart() != 3 || l.LogEnd() != 4 {
		t.Errorf("%+v: %v", l.Offsets(), err)
	}
}

func TestCleanerCheckpointsShareWritesOfTheInventory(t *testing.T) {
	n, writes := newNode(t), 0
	s, beyond := n.start(), checkpoint.Offsets{}
	n.fs.Intercept = func(op errfs.Op, name string) error {
		if op == errfs.Write && strings.Contains(name, storage.InventoryFile) {
			writes++
		}
		return nil
	}
	for i := range int32(20) {
		l, _ := n.create(tp("t", i), s.Dirs()[0].ID)
		n.append(l, "a", "b")
		noError(t, s.SetCleaned(tp("t", i), l, 1))
		beyond[tp("t", i)] = 5
	}
	if writes > 0 {
		t.Errorf("%d writes for checkpoints that rose", writes)
	}
	noError(t, errors.Join(s.WriteLogStarts(), s.Crash(), checkpoint.WriteOffsets(n.disk, "/a/"+checkpoint.CleanerOffsetFile, beyond)))
	writes = 0
	if n.start(); writes != 1 || strings.Contains(n.read("/a/"+storage.InventoryFile), "Learned") {
		t.Errorf("%d writes at the start leave %s", writes, n.read("/a/"+storage.InventoryFile))
	}
}

func TestMoveFreesADiskWithoutRoomForAName(t *testing.T) {
	n := newNode(t)
	s := n.start()
	n.create(tp("t", 0), s.ByPath("/a").ID)
	next, _, err := s.Create(tp("t", 0), uuid.UUID{15: 77}, s.ByPath("/b").ID, true)
	noError(t, err)
	n.fs.Set(errfs.Rule{Op: errfs.Rename, Path: "/a/*", Err: syscall.ENOSPC})
	noError(t, s.Promote(tp("t", 0), next))
	if files := fmt.Sprint(n.ls("/a")); strings.Contains(files, "t-0") {
		t.Errorf("%s are left", files)
	}
}

func TestCompactionEndsOnADiskThatFillsMeanwhile(t *testing.T) {
	n := newSmallNode(t, 0)
	n.fillWithLog(4)
	n.volume.Foreign = 0
	l, _ := n.set.Log(tp("t", 0))
	c, err := l.BeginCompaction()
	noError(t, err)
	old := c.Segments()
	empty, err := c.Create(0)
	noError(t, err)
	n.fs.Intercept = func(op errfs.Op, name string) error {
		if op == errfs.Rename && strings.HasSuffix(name, ".log") {
			n.fill()
		}
		return nil
	}
	noError(t, c.Replace(old, empty, 0))
	if _, err := old[0].LastModifiedMs(); !storage.Transient(err) {
		t.Errorf("a reader of a replaced segment gets %v", err)
	}
	if n.boot(n.disk.Crash(nil)); n.disk.Room(&n.volume) < recordBytes/2 {
		t.Errorf("%v are left", n.ls("/a/t-0"))
	}
}

func TestCoordinatorsLogCanBeCompactedOnTheDiskThatItFilled(t *testing.T) {
	for _, byAnotherProgram := range []bool{false, true} {
		n := newSmallNode(t, DefaultReserveBytes)
		l, _ := n.create(tp("__consumer_offsets", 0), uuid.Zero)
		cfg := *l.Config()
		cfg.CleanupCompact, cfg.SegmentBytes, cfg.IndexIntervalBytes = true, smallDisk, smallDisk
		l.SetConfig(&cfg)
		var err error
		for err == nil {
			err = n.tryAppend(l, 500)
		}
		liveBytes := 8000 // more than its part of the reserve
		if byAnotherProgram {
			n.fill()
			liveBytes = 2000
		}
		noError(t, errors.Join(l.Reclaim(), l.Reclaim()))
		if l.Local().NumSegments() != 2 {
			t.Fatalf("%d segments", l.Local().NumSegments())
		}
		c, err := l.BeginCompaction()
		noError(t, err)
		out, err := c.Create(0)
		noError(t, err)
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(0, nil, make([]byte, liveBytes), nil)
		_, err = out.Append(b.Build(), 0)
		noError(t, err)
		noError(t, errors.Join(c.Replace(c.Segments(), out, 0), l.Reclaim(), n.tryAppend(l, recordBytes)))
	}
}

func TestDiskThatWasFullBeforeItHadAReserveBorrowsAnother(t *testing.T) {
	n := newSmallNode(t, 0)
	noError(t, space.NewReserve(n.fs, "/a/other").Resize(16<<10))
	n.fillWithLog(1)
	n.reserve = DefaultReserveBytes
	n.boot(n.disk.Crash(nil))
	n.fill()
	other := space.NewReserve(n.fs, "/a/other")
	noError(t, other.Resize(16<<10))
	n.set.BorrowFrom(other)
	n.free(expireAll)
}

func TestRemovedReserveIsRestored(t *testing.T) {
	n := newSmallNode(t, DefaultReserveBytes)
	noError(t, n.disk.Remove("/a/"+ReserveFile))
	n.set.Tick(n.clock.Now())
	if size := len(n.read("/a/" + ReserveFile)); size != smallDisk/100 {
		t.Errorf("%d bytes are reserved", size)
	}
}

func TestReserveSurvivesAPowerCut(t *testing.T) {
	n := newSmallNode(t, DefaultReserveBytes)
	expectDurable := func(when string) {
		info, err := n.disk.Crash(nil).Stat("/a/" + ReserveFile)
		if err != nil || info.Size() != smallDisk/100 {
			t.Errorf("%s: %v, %v", when, info, err)
		}
	}
	expectDurable("after the start")
	noError(t, n.disk.Remove("/a/"+ReserveFile))
	noError(t, n.disk.SyncDir("/a"))
	n.set.Dirs()[0].refillReserve()
	expectDurable("after it was restored")
}

func TestReserveOfAnotherUserLeavesTheDirectoryOnline(t *testing.T) {
	for rule, want := range map[*errfs.Rule]int{
		{Op: errfs.Open, Path: ReserveFile, Err: syscall.EACCES, Count: 1}: smallDisk / 100,
		{Op: errfs.Any, Path: ReserveFile, Err: syscall.EPERM}:             1,
	} {
		n := newSmallNode(t, DefaultReserveBytes)
		noError(t, space.NewReserve(n.disk, "/a/"+ReserveFile).Resize(1))
		n.fs.Set(*rule)
		n.set.Tick(n.clock.Now())
		if size := len(n.read("/a/" + ReserveFile)); size != want || len(n.set.Dirs()) != 1 || n.set.Dirs()[0].UsesReserve() {
			t.Fatalf("%v: %d bytes are reserved in %d directories", rule.Err, size, len(n.set.Dirs()))
		}
		l, _ := n.create(tp("t", 0), uuid.Zero)
		noError(t, n.tryAppend(l, recordBytes))
	}
}

func TestFullDirectoryGetsItsMissingID(t *testing.T) {
	n := newSmallNode(t, DefaultReserveBytes)
	file := n.set.Dirs()[0].Path + "/" + checkpoint.MetaFile
	noError(t, vfs.WriteFileAtomic(n.disk, file, []byte(strings.Replace(n.read(file), "directory.id", "eirectory.id", 1))))
	disk := n.disk.Crash(rng.New(1))
	n.volume.Foreign += disk.Room(&n.volume)
	if n.boot(disk); !strings.Contains(n.read(file), "directory.id") {
		t.Error(n.read(file))
	}
}
