package storage

import (
	"bytes"
	"errors"
	"path"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

// refusedEnv is a log whose process has died after the disk refused its last writes.
type refusedEnv struct {
	*env
	mem    *memfs.FS
	faults *errfs.FS
	synced int64 // the records below it are on the disk
}

// newRefusedEnv leaves refused writes in a snapshot and in every file of two segments.
// One batch exceeds the buffer of a rewrite.
func newRefusedEnv(t *testing.T) refusedEnv {
	t.Helper()
	e := refusedEnv{env: newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 100 })}
	e.mem, e.faults = e.fs.(*memfs.FS), errfs.Wrap(e.fs)
	e.fs = e.faults
	abortOne(e.env, 0)
	check(t, e.log.Flush(-1))
	e.checkpoint()
	e.synced = e.log.LogEnd()
	for round := range int32(2) {
		check(t, e.log.Roll())
		abortOne(e.env, 1+round)
		for i := range 10 {
			e.append(spec{size: 200, ts: start.UnixMilli() + int64(i)})
		}
		e.append(spec{size: 300 << 10})
		check(t, e.log.view.Load().active().WriteOut())
	}
	check(t, e.mem.FailWriteback(testDir))
	e.log.Abandon()
	e.cfg.FlushMessages = 1
	return e
}

// expectAllOnDisk fails if a power cut would change the content of one of the log's files.
func (e refusedEnv) expectAllOnDisk(extensions ...string) {
	e.t.Helper()
	files, err := e.mem.ReadDir(testDir)
	check(e.t, err)
	disk := e.mem.Crash(nil)
	for _, f := range files {
		if len(extensions) > 0 && !slices.Contains(extensions, path.Ext(f.Name())) {
			continue
		}
		name := path.Join(testDir, f.Name())
		stored, err := vfs.ReadFile(disk, name)
		if err != nil || !bytes.Equal(stored, e.content(name)) {
			e.t.Errorf("%s is not on the disk (%v)", f.Name(), err)
		}
	}
}

func TestRefusedWritesAreStoredAfterARestart(t *testing.T) {
	for name, store := range map[string]func(refusedEnv) error{
		"Flush": func(e refusedEnv) error { return e.log.Flush(-1) },
		"Close": func(e refusedEnv) error { return e.log.Close() },
		"CloseAll": func(e refusedEnv) error {
			return (&closing{fs: e.fs, dir: "/data", threads: 1}).together([]*Log{e.log})
		},
		"SyncRecords": func(e refusedEnv) error {
			err := e.log.SyncRecords()
			e.expectAllOnDisk(segment.ExtLog)
			return errors.Join(err, e.log.Flush(-1))
		},
		"a truncation": func(e refusedEnv) error {
			if _, err := e.log.Truncate(e.log.LogEnd() - 3); err != nil {
				return err
			}
			e.append(spec{size: 400 << 10})
			return e.log.Flush(-1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newRefusedEnv(t)
			e.openAndDescribe()
			check(t, store(e))
			e.expectAllOnDisk()
		})
	}
}

func TestRefusedRecordsAreStoredWithoutRoomForIndexes(t *testing.T) {
	e := newRefusedEnv(t)
	e.openAndDescribe()
	e.faults.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
	if err := e.log.SyncRecords(); !Transient(err) || !e.log.AwaitsFlush() {
		t.Fatalf("without room for the records, the sync returned %v", err)
	}
	e.faults.Set(errfs.Rule{Op: errfs.Write, Path: "*index", Err: syscall.ENOSPC})
	if err := e.log.Flush(-1); !Transient(err) {
		t.Fatalf("the flush returned %v", err)
	}
	if e.log.AwaitsFlush() {
		t.Error("the records are not committed")
	}
	e.expectAllOnDisk(segment.ExtLog)
}

func TestRefusedWritesSurviveEvictionUnderWriteBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newRefusedEnv(t)
		want := e.openAndDescribe().records
		w := NewWriteBehind(WriteBehindOptions{Clock: clock.System{}, Report: func(_ *Log, err error) { t.Error(err) }})
		w.Watch(e.log)
		go w.RunWrites(t.Context())
		synctest.Wait()
		check(t, e.mem.Evict(testDir))
		if got := e.offsets(); !slices.Equal(got, want) {
			t.Errorf("the log has %v, not %v", got, want)
		}
	})
}

func TestRecordsEvictedBeforeTheirRewriteAreNotCommitted(t *testing.T) {
	e := newRefusedEnv(t)
	e.openAndDescribe()
	check(t, e.mem.Evict(testDir))
	if err := e.log.SyncRecords(); !DiskFailed(err) {
		t.Errorf("the sync returned %v", err)
	}
	if limit := e.log.CommitLimit(); limit != e.synced {
		t.Errorf("records count as stored up to %d, not %d", limit, e.synced)
	}
}

func TestRecoveryWritesNoRecordsAndFlushSkipsSyncedOnes(t *testing.T) {
	e, faults := faulty(t, nil)
	e.append(spec{})
	check(t, e.log.Flush(-1))
	e.checkpoint()
	e.clean = false
	e.log.Abandon()
	faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.EIO})
	e.openAndDescribe()
	check(t, e.log.Close())

	refused := newRefusedEnv(t)
	refused.faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.EIO})
	refused.openAndDescribe()
}

// The records are on the disk here, but the next process cannot know that.
func TestInterruptedRewriteKeepsStoredRecords(t *testing.T) {
	for at, interrupted := 0, true; interrupted; at++ {
		e := newEnv(t, nil)
		for range 5 {
			e.append(spec{size: 100 << 10})
		}
		check(t, e.log.Flush(-1))
		e.log.Abandon()
		mem, faults := e.fs.(*memfs.FS), errfs.Wrap(e.fs)
		e.fs = faults
		want := e.openAndDescribe().records
		var cut *memfs.FS
		cutPower := func() { cut = mem.Crash(rng.New(uint64(at))) }
		faults.Set(errfs.Rule{Skip: at, Count: 1, Err: syscall.ENOSPC, Short: 1000, Before: cutPower})
		interrupted = e.log.Flush(-1) != nil || cut != nil
		for _, disk := range []*memfs.FS{cut, mem.Crash(rng.New(uint64(at)))} {
			if disk == nil {
				continue
			}
			e.fs = disk
			if got := e.openAndDescribe().records; !slices.Equal(got, want) {
				t.Fatalf("interrupted at operation %d: the log has %v, not %v", at, got, want)
			}
		}
	}
}

func TestRefusedEpochsAreStoredAfterARestart(t *testing.T) {
	e := refusedEnv{env: newEnv(t, nil)}
	e.mem = e.fs.(*memfs.FS)
	e.append(spec{})
	check(t, e.log.Flush(-1))
	e.checkpoint()
	e.append(spec{leader: 1})
	_, _, err := e.log.writeOut()
	check(t, err)
	check(t, e.mem.FailWriteback(testDir))
	e.log.Abandon()
	e.openAndDescribe()
	check(t, e.log.Close())
	e.expectAllOnDisk()
}

func TestRefusedTopicIDIsStoredAfterARestart(t *testing.T) {
	mem, logs, id, _ := fresh(t, 1)
	check(t, mem.FailWriteback("/data"))
	logs[0].Abandon()
	l := openFresh(t, mem, 0, uuid.Zero)
	check(t, syncNewTogether(mem, "/data", []*Log{l}))
	m, err := checkpoint.ReadPartitionMetadata(mem.Crash(nil), path.Join(l.Dir(), checkpoint.PartitionFile))
	if err != nil || m.TopicID != id {
		t.Errorf("topic id %s, %v", m.TopicID, err)
	}
}

func TestSegmentsBeforeTheResumePointAreNotRewritten(t *testing.T) {
	e, faults := faulty(t, nil)
	e.append(spec{})
	check(t, e.log.Roll())
	check(t, e.log.Flush(-1))
	e.append(spec{})
	check(t, e.log.storePoint(e.syncActive()))
	e.clean = false
	e.log.Abandon()
	faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.EIO})
	e.openAndDescribe()
	check(t, e.log.Close())
}
