package replication

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

func (e *env) noError(errs ...error) {
	e.t.Helper()
	if err := errors.Join(errs...); err != nil {
		e.t.Fatal(err)
	}
}

// reported sends what is due, and returns the directory that the controller was told last for a replica.
func (e *env) reported(topic uuid.UUID, partition int32) (dir uuid.UUID) {
	e.ledger.sendAssignments(e.t.Context())
	for _, req := range e.ctl.assigned {
		for _, d := range req.Directories {
			for _, t := range d.Topics {
				for _, p := range t.Partitions {
					if t.TopicID == topic && p.Partition == partition {
						dir = d.ID
					}
				}
			}
		}
	}
	return dir
}

const aYear = 365 * 24 * time.Hour

func TestRetentionNeverRunsOnAFallbackValue(t *testing.T) {
	set := func(key, value string) records.Metadata { return topicSetting("a", key, value) }
	cluster := topicSetting("", "log.retention.ms", "forever").(*records.ConfigRecord)
	cluster.ResourceType = image.ResourceBroker
	for name, stored := range map[string][]records.Metadata{
		"retired key":             {set("retention.ms", "-1"), set("message.format.version", "3.0")},
		"value out of range":      {set("retention.ms", "-1"), set("segment.bytes", "100")},
		"invalid retention":       {set("retention.ms", "-2")},
		"invalid cluster default": {cluster},
	} {
		e := newEnv(t)
		e.replay(append(stored, topic("a", t1), part(t1, 0, 1, 0, dirA, 1), set("max.message.bytes", "500"))...)
		r := e.get(t1, 0)
		e.produce(r, "x")
		e.Retain(start.Add(aYear))
		if l := r.Log(); l.LogStart() != 0 || l.Config().MaxMessageBytes != 500 {
			t.Errorf("%s: log start %d, max.message.bytes %d", name, l.LogStart(), l.Config().MaxMessageBytes)
		}
		e.replay(set("retention.ms", "1000"))
		if e.Retain(start.Add(aYear)); r.Log().LogStart() != 1 {
			t.Errorf("%s: retention does not run with a valid retention.ms", name)
		}
	}
}

func TestTieredReplicaIsLeftUntouched(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	e.produce(e.get(t1, 0), "x")
	e.replay(topicSetting("a", "remote.storage.enable", "TRUE"), part(t1, 1, 1, 0, dirA, 1))
	e.Retain(start.Add(aYear))
	for p := range int32(2) {
		if _, err := e.Replica(t1, p); err == nil || !strings.Contains(err.Error(), "tiered storage") {
			t.Errorf("partition %d: %v", p, err)
		}
		if dir := e.reported(t1, p); dir != uuid.DirLost {
			t.Errorf("partition %d is reported in directory %s", p, dir)
		}
	}
	if _, err := e.fs.Stat("/a/a-1"); err == nil {
		t.Error("a log was created for a tiered partition")
	}
	e.replay(part(t1, 0, -1, 1, uuid.DirLost, 1))
	e.replay(topicSetting("a", "remote.storage.enable", "false"))
	if o := e.get(t1, 0).Log().Offsets(); o.LogStart != 0 || o.LogEnd != 1 || e.reported(t1, 0) != dirA {
		t.Errorf("with tiering off again: %+v, reported in %s", o, e.reported(t1, 0))
	}
}

func TestMoveOfALongTopicNameIsRefused(t *testing.T) {
	for length, want := range map[int]error{213: nil, 214: kerr.InvalidTopicException} {
		e, name := newEnv(t), strings.Repeat("n", length)
		e.replay(topic(name, t1), part(t1, 0, 1, 0, dirA, 1))
		if err := e.Move(name, 0, "/b"); !errors.Is(err, want) || len(e.dirs.Dirs()) != 2 {
			t.Errorf("%d characters: %v, %d live directories", length, err, len(e.dirs.Dirs()))
		}
	}
}

func TestRemovedSegmentFailsOnlyItsReplica(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1, 2), topic("b", t2), part(t2, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	e.produce(r, "x")
	e.noError(r.Log().Roll(), r.Log().Local().CloseIdle(), e.fs.RemoveAll("/a/a-0/00000000000000000000.log"))
	_, err := r.Read(partition.ReadRequest{MaxBytes: 100, Isolation: partition.ReadLogEnd, LastFetchedEpoch: partition.None})
	if err == nil || !strings.Contains(err.Error(), "00000000000000000000.log") {
		t.Errorf("read: %v", err)
	}
	e.produce(e.get(t2, 0), "y")
	if dir := e.reported(t1, 0); dir != uuid.DirLost {
		t.Errorf("the replica is reported in directory %s: its leadership would not move", dir)
	}
	e.replay(part(t1, 0, 2, 1, uuid.DirLost, 1, 2))
	if _, err := e.Replica(t1, 0); err == nil {
		t.Error("the leader change brought the damaged replica back")
	}
}

func TestDescriptorShortageFailsOneOperation(t *testing.T) {
	for _, errno := range []error{syscall.EMFILE, syscall.ENFILE} {
		e := newEnv(t)
		f := errfs.Wrap(e.fs)
		e.noError(e.dirs.Close(9))
		e.disk = f
		e.open()
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
		r := e.get(t1, 0)
		e.produce(r, "x")
		f.Set(errfs.Rule{Op: errfs.Open, Err: errno}, errfs.Rule{Op: errfs.SyncDir, Err: errno})
		e.Retain(start.Add(aYear))
		e.replay(topic("b", t2), part(t2, 0, 1, 0, dirA, 1))
		e.Tick(start)
		if err := e.diskA().dir.WriteHighWatermarks(); !errors.Is(err, errno) {
			t.Errorf("checkpoint: %v", err)
		}
		f.Set()
		e.Tick(start)
		e.produce(e.get(t1, 0), "y")
		e.produce(e.get(t2, 0), "y")
	}
}

func TestFetchListsOnlyTheAbortedTransactionsItReturns(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	const txns, perFetch = 1000, 10
	for i := range int64(2 * txns) { // a record and its abort marker
		b := batch.NewBuilder(batch.Options{ProducerID: i / 2, Transactional: true, Control: i%2 == 1})
		b.Append(1, make([]byte, 4), make([]byte, 6), nil)
		_, err := r.Log().Append(b.Build(), storage.Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: -1})
		if e.noError(err); i == 2*txns-perFetch*2-1 {
			e.noError(r.Log().Roll())
		}
	}
	r.Log().SetHighWatermark(2 * txns)
	q := partition.ReadRequest{Isolation: partition.ReadCommitted, LastFetchedEpoch: partition.None}
	for q.MaxBytes = int(r.Log().Size() / txns * perFetch); q.Offset < 2*txns; q.Offset += 2 * perFetch {
		got, err := r.Read(q)
		e.noError(err)
		got.Release()
		var want []storage.AbortedTxn
		for i := range int64(perFetch) {
			want = append(want, storage.AbortedTxn{ProducerID: q.Offset/2 + i, FirstOffset: q.Offset + 2*i})
		}
		if !slices.Equal(got.Aborted, want) {
			t.Fatalf("offset %d: %d aborted transactions, want %v", q.Offset, len(got.Aborted), want)
		}
	}
}

func TestFollowerDoesNotTruncateToAnUnknownOffset(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 2, 0, dirA, 2, 1))
	r := e.get(t1, 0)
	add := func() {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(1, nil, []byte("x"), nil)
		_, err := r.Log().Append(b.Build(), storage.Append{Assign: true, LeaderEpoch: partition.None, TxnVersion: -1})
		e.noError(err)
	}
	add()
	if at, err := r.StartFollowing(0); err != nil || at.Offset != 1 {
		t.Errorf("without epochs and high watermark: %+v, %v", at, err)
	}
	add()
	if _, _, err := r.TruncateToLeader(0, storage.EpochEnd{EndOffset: -1}, 0); err == nil || r.Log().LogEnd() == 0 {
		t.Errorf("without the leader's end offset: log end %d, %v", r.Log().LogEnd(), err)
	}
}

// As leader it would advertise its higher log start, and the complete replicas would delete their oldest segments too.
func TestReplicaWithoutItsOldestSegmentIsFetchedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		removed     bool
		leaders     []int32
		leaderStart int64
		wantEnd     int64
	}{
		"another broker leads":       {true, []int32{2}, 0, 0},
		"the leader lacks it too":    {true, []int32{2}, 1, 2},
		"another broker leads later": {true, []int32{-1, 2}, 0, 0},
		"the only copy":              {true, []int32{1}, 0, 2},
		"deleted by retention":       {false, []int32{2}, 0, 2},
	} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
		r := e.get(t1, 0)
		e.produce(r, "x")
		if e.noError(r.Log().Roll()); !c.removed {
			e.Retain(start.Add(aYear))
		}
		e.produce(r, "y")
		e.noError(e.dirs.Close(9), e.fs.RemoveAll("/a/a-0/00000000000000000000.log"))
		e.noError(e.fs.Remove("/a/log-start-offset-checkpoint")) // Kafka lists no log that starts at its first segment
		e.img = registered(e.epoch)
		e.open()
		if !e.dirs.Verdict().Clean {
			t.Errorf("%s: the broker is not trusted", name)
		}
		first := []records.Metadata{topic("a", t1)}
		for i, leader := range c.leaders {
			p := part(t1, 0, leader, int32(i+1), dirA, 1, 2).(*records.PartitionRecord)
			p.ISR = slices.DeleteFunc([]int32{1, 2}, func(id int32) bool { return id != leader })
			e.replay(append(first, p)...)
			first = nil
		}
		if s := e.get(t1, 0).Status(); !s.Leading {
			e.reportSizes(1000)
			response := partition.FollowerAppend{LeaderEpoch: s.LeaderEpoch, LogStart: c.leaderStart}
			_, err := e.get(t1, 0).AppendAsFollower(response)
			e.noError(err)
			e.Tick(start)
			lost := part(t1, 0, 2, s.LeaderEpoch, dirA, 1, 2).(*records.PartitionRecord)
			lost.ISR, lost.Directories[0] = []int32{2}, uuid.DirLost
			e.replay(lost)
		}
		e.noError(e.get(t1, 0).Log().Audit(9).Damage)
		list, err := e.fs.ReadDir("/a")
		e.noError(err)
		stray := slices.ContainsFunc(list, func(d fs.DirEntry) bool { return strings.HasSuffix(d.Name(), "-stray") })
		if end := e.get(t1, 0).Log().LogEnd(); end != c.wantEnd || stray != (c.wantEnd == 0) {
			t.Errorf("%s: log end %d, old log set aside: %t", name, end, stray)
		}
	}
}
