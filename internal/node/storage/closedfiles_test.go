package storage

import (
	"errors"
	"path"
	"syscall"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// writeEveryKind leaves unsynced records, an aborted transaction and a snapshot at offset 3 in closed files.
func writeEveryKind(e *env) {
	e.t.Helper()
	_, err := e.log.Append(build(spec{n: 2, id: 1, txn: true}), Append{Assign: true, Unverified: true})
	check(e.t, err)
	_, err = e.log.Append(marker(1, 0, true, 0), Append{Assign: true, Origin: producer.OriginCoordinator})
	check(e.t, err)
	if err := errors.Join(e.log.settle(), e.log.Local().CloseIdle()); err != nil {
		e.t.Fatal(err)
	}
}

func TestFlushFindsAWriteThatFailedWhileItsFileWasClosed(t *testing.T) {
	for _, file := range []string{
		segment.Path(testDir, 0, segment.ExtLog, ""),
		segment.Path(testDir, 0, segment.ExtTxnIndex, ""),
	} {
		t.Run(path.Ext(file), func(t *testing.T) {
			e := newEnv(t, nil)
			writeEveryKind(e)
			mem := e.fs.(*memfs.FS)
			check(t, errors.Join(mem.FailWriteback(file), mem.Evict(file)))
			for range 2 {
				if err := e.log.Flush(-1); !DiskFailed(err) || !errors.Is(err, vfs.ErrLostWrite) {
					t.Errorf("the flush returns %v", err)
				}
			}
			if point := e.log.RecoveryPoint(); point != 0 {
				t.Errorf("the recovery point is %d", point)
			}
		})
	}
}

func TestClosingFilesCostsNoSyncAndFailsNoFlush(t *testing.T) {
	e := newEnv(t, nil)
	e.log.Abandon()
	syncs := 0
	e.fs = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Sync, Before: func() { syncs++ }})
	e.open()
	before := syncs
	writeEveryKind(e)
	for range 20 {
		_, err := e.log.Append(build(spec{}), Append{Assign: true})
		check(t, errors.Join(err, e.log.Local().CloseIdle()))
	}
	if syncs != before {
		t.Errorf("%d syncs", syncs-before)
	}
	_, err := e.log.Truncate(10)
	check(t, err)
	_, err = e.log.Append(build(spec{size: 99}), Append{Assign: true})
	check(t, errors.Join(err, e.log.Local().CloseIdle(), e.log.Flush(-1)))
}

func TestAnotherProgramsErrorFailsNoNewLog(t *testing.T) {
	for skip := range 2 {
		mem, id := memfs.New(), uuid.Random(rng.New(3))
		check(t, errors.Join(mem.MkdirAll("/data", 0o755), mem.SyncDir("/")))
		disk := errfs.Wrap(mem, errfs.Rule{Op: errfs.SyncAll, Skip: skip, Err: syscall.EIO})
		var logs []*Log
		for i := range manyNewLogs {
			logs = append(logs, openFresh(t, disk, i, id))
		}
		check(t, SyncNewLogs(disk, "/data", logs))
		after := mem.Crash(nil)
		for i := range logs {
			if l := openFresh(t, after, i, uuid.Zero); l.TopicID() != id {
				t.Fatalf("after %d good syncs, log %d has topic id %s", skip, i, l.TopicID())
			}
		}
	}
}
