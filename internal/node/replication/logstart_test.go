package replication

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

func (e *env) storedLogStart(p int32) int64 {
	e.t.Helper()
	starts, err := checkpoint.ReadOffsets(e.fs, "/a/"+checkpoint.LogStartFile)
	e.noError(err)
	return starts[checkpoint.TopicPartition{Topic: "a", Partition: p}]
}

// reopenWithFaults reopens the directories on a file system that takes faults.
func (e *env) reopenWithFaults() *errfs.FS {
	e.noError(e.dirs.Crash())
	faults := errfs.Wrap(e.fs)
	e.disk = faults
	e.open()
	return faults
}

// onLogStartWrite reopens the directories, and calls before ahead of each write of the log start checkpoint.
func (e *env) onLogStartWrite(before func()) {
	e.noError(e.dirs.Crash())
	faults := errfs.Wrap(e.fs)
	faults.Set(errfs.Rule{Op: errfs.Sync, Path: checkpoint.LogStartFile + "*", Before: before})
	e.disk = faults
	e.open()
}

func TestFollowerStoresALogStartBeforeItReportsIt(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		l.produce(t, "a", "b")
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
		synctest.Wait()
		_, err := l.DeleteRecords(1)
		e.noError(err)
		time.Sleep(time.Second) // virtual: the next response brings the log start
		low := l.LowWatermark(func(int32) (isr.Broker, bool) { return isr.Broker{}, true })
		if stored := e.storedLogStart(0); low != 1 || stored != 1 {
			t.Errorf("reported %d, stored %d", low, stored)
		}
	})
}

func TestFullFollowerReportsALogStartOnlyOnceItIsStored(t *testing.T) {
	var faults *errfs.FS
	prepare := func(e *env) { faults = e.reopenWithFaults() }
	followAfter(t, prepare, func(t *testing.T, e *env, l *fakeLeader) {
		reported := func() int64 {
			time.Sleep(5 * time.Second) // virtual
			return l.LowWatermark(func(int32) (isr.Broker, bool) { return isr.Broker{}, true })
		}
		l.lead(3)
		l.produce(t, "a", "b")
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
		time.Sleep(time.Second)
		faults.Set(errfs.Rule{Op: errfs.Write, Path: checkpoint.LogStartFile + "*", Err: syscall.ENOSPC})
		_, err := l.DeleteRecords(1)
		e.noError(err)
		if low, start := reported(), e.get(t1, 0).Log().LogStart(); low != 0 || start != 1 {
			t.Errorf("on a full disk: reported %d, log start %d", low, start)
		}
		faults.Set()
		if low, stored := reported(), e.storedLogStart(0); low != 1 || stored != 1 {
			t.Errorf("with space: reported %d, stored %d", low, stored)
		}
	})
}

// A follower does not delete by age, so only its leader's log start can free its disk.
func TestFollowerThatCannotAppendStillTakesTheLogStart(t *testing.T) {
	var faults *errfs.FS
	prepare := func(e *env) { faults = e.reopenWithFaults() }
	followAfter(t, prepare, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		l.produce(t, "a", "b")
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
		time.Sleep(time.Second) // virtual
		faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.ENOSPC})
		l.produce(t, "c")
		time.Sleep(time.Second)
		_, err := l.DeleteRecords(2)
		e.noError(err)
		time.Sleep(5 * time.Second)
		low := l.LowWatermark(func(int32) (isr.Broker, bool) { return isr.Broker{}, true })
		if o := e.get(t1, 0).Log().Offsets(); o.LogStart != 2 || o.LogEnd != 2 || low != 2 {
			t.Errorf("offsets %+v, reported %d", o, low)
		}
	})
}

func TestManyPartitionsShareOneLogStartCheckpoint(t *testing.T) {
	for name, deleteAll := range map[string]func(*env, []*partition.Replica){
		"retention": func(e *env, _ []*partition.Replica) { e.Retain(start.Add(aYear)) },
		"DeleteRecords": func(e *env, replicas []*partition.Replica) {
			for _, step := range []func(*partition.Replica, int64) (int64, error){(*partition.Replica).PrepareDeleteRecords, (*partition.Replica).DeleteRecords} {
				for _, r := range replicas {
					_, err := step(r, partition.DeleteToHighWatermark)
					e.noError(err)
				}
			}
		},
	} {
		e, writes := newEnv(t), 0
		e.onLogStartWrite(func() { writes++ })
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1), part(t1, 1, 1, 0, dirA, 1), part(t1, 2, 1, 0, dirA, 1))
		replicas := []*partition.Replica{e.get(t1, 0), e.get(t1, 1), e.get(t1, 2)}
		for _, r := range replicas {
			e.produce(r, "x")
		}
		deleteAll(e, replicas)
		for _, r := range replicas {
			if stored := e.storedLogStart(r.ID()); stored != 1 || r.Log().LogStart() != 1 || writes != 1 {
				t.Errorf("%s: %s starts at %d, stored %d in %d writes", name, r, r.Log().LogStart(), stored, writes)
			}
		}
	}
}

// The follower's log start comes from a history that an unclean election has dropped.
func TestEmptiedFollowerFetchesAllThatItsLeaderHolds(t *testing.T) {
	for name, c := range map[string]struct {
		start   int64
		records int
	}{
		"empty within the leader's log": {2, 0},
		"empty beyond the leader's end": {9, 0},
		"diverged below its start":      {2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			follow(t, func(t *testing.T, e *env, l *fakeLeader) {
				e.replay(topic("a", t1), part(t1, 0, partition.None, 1, dirA, 2, 1))
				log := e.get(t1, 0).Log()
				e.noError(log.RestartAt(c.start))
				for range c.records {
					b := batch.NewBuilder(batch.NewOptions())
					b.Append(1, nil, []byte("dropped"), nil)
					_, err := log.Append(b.Build(), storage.Append{Assign: true, LeaderEpoch: 1, TxnVersion: -1})
					e.noError(err)
				}
				l.lead(0)
				l.produce(t, "a")
				l.lead(2)
				l.produce(t, "b", "c")
				election := records.NewPartitionChangeRecord()
				election.TopicID, election.PartitionID, election.Leader, election.ISR = t1, 0, 2, []int32{2}
				e.replay(&election)
				time.Sleep(5 * time.Second) // virtual
				if o := log.Offsets(); o.LogStart != 0 || o.LogEnd != 3 {
					t.Errorf("offsets: %+v", o)
				}
			})
		})
	}
}
