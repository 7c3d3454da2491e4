package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/tally"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
)

const rotFile = "/a/a-0/00000000000000000000.log"

// rotEnv is a follower of broker 2 whose second batch is damaged. The test plays the controller and the other brokers.
type rotEnv struct {
	*env
	intact []byte
	state  *records.PartitionRecord
	others map[int64][]byte // the batches that other brokers serve, by offset; nil: damaged there too
	dirs   []uuid.UUID      // that the controller was told
	frozen bool             // the controller changes nothing
	cut    bool             // the other brokers cannot be reached
	asked  func(offset int64)
}

func rotBatch(offset int64) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch = offset, 0
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), nil, fmt.Append(nil, offset), nil)
	return b.Build()
}

func (e *rotEnv) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

// controllerClock lets the controller act whenever a repair waits.
type controllerClock struct {
	*clock.Manual
	e *rotEnv
}

func (c controllerClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	timer := c.Manual.AfterFunc(d, f)
	if d < time.Second { // not the timeout of a request
		c.e.control()
		c.Advance(d)
	}
	return timer
}

func newRotEnv(t *testing.T, minISR string, isr ...int32) *rotEnv {
	e := &rotEnv{env: newEnv(t), others: map[int64][]byte{}}
	e.o.Clock = controllerClock{e.clock, e}
	e.o.Connect = func(int32, string) Peer { return e }
	e.diskA().repairer = e.diskA().newRepairer()
	e.state = part(t1, 0, 2, 0, dirA, 1, 2, 3).(*records.PartitionRecord)
	e.state.ISR = isr
	for _, id := range []int32{2, 3} {
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.Fenced = id, false
		e.replay(&b)
	}
	e.replay(topic("a", t1), topicSetting("a", "min.insync.replicas", minISR), e.state)
	for _, offset := range []int64{0, 2, 4} {
		e.others[offset] = rotBatch(offset)
		e.intact = append(e.intact, rotBatch(offset)...)
	}
	log := e.get(t1, 0).Log()
	_, err := log.Append(e.intact, storage.Append{Origin: producer.OriginReplication})
	e.must(err)
	log.SetHighWatermark(5)
	f, err := e.fs.Open(rotFile, os.O_RDWR, 0)
	e.must(err)
	_, err = f.WriteAt([]byte{0xff}, int64(len(e.intact)/2))
	e.must(errors.Join(err, f.Close()))
	e.clock.Advance(time.Minute)
	return e
}

func (e *rotEnv) Closed() bool { return false }
func (e *rotEnv) Close()       {}

func (e *rotEnv) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if e.cut {
		return nil, syscall.ECONNREFUSED
	}
	if e.asked != nil {
		e.asked(req.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset)
	}
	var row kmsg.FetchResponseTopicPartition
	for offset := req.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset; offset < 5 && row.RecordBatches == nil; offset++ {
		raw, ok := e.others[offset]
		if row.RecordBatches = raw; ok && raw == nil {
			row.ErrorCode = kerr.KafkaStorageError.Code
			break
		}
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{row}}}}, nil
}

// control applies the assignments that the broker has sent.
func (e *rotEnv) control() {
	e.ctl.assigned = nil
	e.ledger.sendAssignments(e.t.Context())
	for _, req := range e.ctl.assigned {
		dir := uuid.UUID(req.Directories[0].ID)
		if e.dirs = append(e.dirs, dir); e.frozen {
			continue
		}
		isr := e.state.ISR
		if dir == uuid.DirLost {
			isr = slices.DeleteFunc(slices.Clone(isr), func(id int32) bool { return id == self })
		}
		e.change(dir, isr...)
	}
}

func (e *rotEnv) change(dir uuid.UUID, isr ...int32) {
	next := *e.state
	next.ISR, next.Directories, next.PartitionEpoch = isr, []uuid.UUID{dir, dirB, dirB}, next.PartitionEpoch+1
	e.state = &next
	e.replay(e.state)
}

// run scrubs and repairs for some simulated seconds.
func (e *rotEnv) run(seconds int) {
	s := e.diskA().repairer.NewScrubber(1 << 20)
	for range seconds {
		s.Step(e.t.Context())
		e.Tick(e.clock.Now())
		e.diskA().repairer.Round(e.t.Context())
		e.control()
		e.clock.Advance(time.Second)
	}
}

func (e *rotEnv) expect(repaired bool, dirs ...uuid.UUID) {
	e.t.Helper()
	raw, err := vfs.ReadFile(e.fs, rotFile)
	e.must(err)
	if len(raw) != len(e.intact) || bytes.Equal(raw, e.intact) != repaired ||
		e.RepairCounts().Damaged != int64(tally.OneIf(!repaired)) {
		e.t.Errorf("want repaired %t: %d of %d bytes, %+v", repaired, len(raw), len(e.intact), e.RepairCounts())
	}
	if !slices.Equal(e.dirs, dirs) {
		e.t.Errorf("the controller was told %v, want %v", e.dirs, dirs)
	}
}

func TestDamagedReplicaResignsKeepsEvidenceAndReturns(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.run(5)
	e.expect(true, uuid.DirLost, dirA)
	report, err := e.Damage()
	if err != nil || report.Repaired.Total != 1 {
		t.Fatalf("%+v, %v", report, err)
	}
	size := len(e.intact) / 3
	kept, err := vfs.ReadFile(e.fs, fmt.Sprintf("%s/00000000000000000000.log.%d.damaged", report.Repaired.Copies[0].Path, size))
	if err != nil || len(kept) != size || kept[len(e.intact)/2-size] != 0xff {
		t.Errorf("evidence %x, %v", kept, err)
	}
	if truncated, err := e.Truncations(); err != nil || truncated.Total != 0 {
		t.Errorf("the evidence counts as truncated records: %+v, %v", truncated, err)
	}
}

func TestReplicaThatCannotBeSparedIsRepairedInItsPlace(t *testing.T) {
	for minISR, isr := range map[string][]int32{"1": {1, 2}, "3": {1, 2, 3}} {
		e := newRotEnv(t, minISR, isr...)
		e.run(5)
		e.expect(true)
	}
}

func TestRepairNeedsNoRoomForEvidence(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.o.FS = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
	e.diskA().repairer = e.diskA().newRepairer()
	e.run(5)
	e.expect(true, uuid.DirLost, dirA)
}

func TestDamageThatNobodyCanRepairIsKept(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.cut = true
	e.run(60)
	e.expect(false, uuid.DirLost)
	e.change(uuid.DirLost, 2) // now the partition needs it
	e.run(2)
	e.expect(false, uuid.DirLost, dirA)
	e.cut = false
	e.run(15)
	e.expect(true, uuid.DirLost, dirA)
}

// All replicas may find the same damage in the same second. If each resigned, none would lead.
func TestNobodyResignsOverDamageThatTheOthersHaveToo(t *testing.T) {
	flipped := rotBatch(2)
	flipped[len(flipped)-1] ^= 1
	for _, served := range [][]byte{nil, flipped} { // Apache Kafka serves damaged bytes
		e := newRotEnv(t, "2", 1, 2, 3)
		e.others[2] = served
		e.run(30)
		e.cut = true
		e.run(30)
		e.expect(false)
		e.cut, e.others[2] = false, rotBatch(2)
		e.run(15)
		e.expect(true, uuid.DirLost, dirA)
	}
}

func TestResignedReplicaReturnsIfTheOthersAreNoBetter(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.cut, e.others[2] = true, nil
	e.run(5)
	e.cut = false
	e.run(15)
	e.expect(false, uuid.DirLost, dirA)
}

type noRoom struct{ vfs.FS }

func (noRoom) Free(string) (free, total uint64, err error) { return 100, 1 << 30, nil }

func TestLogThatCannotBePatchedIsSetAsideOnlyWhenThatIsSafe(t *testing.T) {
	for why, prepare := range map[string]func(*rotEnv){
		"":                           func(*rotEnv) {},
		"cannot serve the whole log": func(e *rotEnv) { e.others[0] = nil },
		"can spare":                  func(e *rotEnv) { e.change(dirA, 1, 2) },
		"are free":                   func(e *rotEnv) { e.o.FS = noRoom{e.fs} },
		"not tried again":            func(e *rotEnv) { e.frozen = true }, // the replica stays in the ISR
	} {
		e := newRotEnv(t, "2", 1, 2, 3)
		e.others[1] = rotBatch(1) // the others have compacted less
		prepare(e)
		first := ""
		for range 5 {
			e.run(1)
			if report, err := e.Damage(); err == nil && first == "" && report.Total > 0 {
				first = report.Segments[0].State
			}
		}
		report, err := e.Damage()
		e.must(err)
		end := e.get(t1, 0).Log().LogEnd()
		if why != "" {
			if end != 5 || report.Repaired.Total != 0 || !strings.Contains(first, why) {
				t.Errorf("%s: the log ends at %d, state %q, %+v", why, end, first, report)
			}
			continue
		}
		if end != 0 || report.Repaired.Total != 1 || slices.ContainsFunc(e.dirs, func(d uuid.UUID) bool { return d != uuid.DirLost }) {
			t.Fatalf("the log ends at %d, directories %v, %+v", end, e.dirs, report)
		}
		// The leader may remember the old log's end, so the empty one must neither return nor lead before it has caught up.
		e.state.Leader, e.state.LeaderEpoch = self, 1
		if e.change(dirA, 1, 2, 3); e.get(t1, 0).Status().Leading {
			t.Error("the empty log leads")
		}
		e.state.Leader, e.state.LeaderEpoch = 2, 2
		e.control()
		e.ledger.caughtUp(e.get(t1, 0))
		if e.control(); e.dirs[len(e.dirs)-1] == uuid.DirLost {
			t.Error("the replica does not return")
		}
		e.clock.Advance(30 * 24 * time.Hour)
		e.diskA().expireCopies(e.DeletionTime())
		if kept, err := vfs.ReadFile(e.fs, report.Repaired.Copies[0].Path+"/00000000000000000000.log"); len(kept) != len(e.intact) {
			t.Errorf("the old log has %d bytes left: %v", len(kept), err)
		}
	}
}

// Reading another replica's whole log can take hours.
func TestReplicaThatIsNeededWhileTheWitnessIsReadReturnsAndKeepsItsLog(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.others[1] = rotBatch(1)
	var toldMeanwhile []uuid.UUID
	e.asked = func(offset int64) {
		switch e.control(); offset {
		case 0:
			e.change(uuid.DirLost, 2)
		case 3:
			toldMeanwhile = slices.Clone(e.dirs)
		}
	}
	e.run(5)
	if e.expect(false, uuid.DirLost, dirA); !slices.Equal(toldMeanwhile, e.dirs) {
		t.Errorf("before the last fetch the controller was told %v", toldMeanwhile)
	}
}

// Followers wait for uncommitted batches, so their errors must not keep the leader in place.
func TestUncommittedDamageIsNeverShared(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.get(t1, 0).Log().SetHighWatermark(1)
	e.others[2] = nil
	e.run(5)
	e.expect(false, uuid.DirLost)
}

var rotID = image.PartitionID{Topic: t1}

func TestReplicaReturnsOnlyWhenNoReasonRemains(t *testing.T) {
	t.Run("the handover ends first", func(t *testing.T) {
		e := newRotEnv(t, "2", 1, 2, 3)
		e.cut = true
		e.HandOver([]image.PartitionID{rotID})
		e.run(5)
		e.TakeBack(rotID)
		e.run(5)
		e.expect(false, uuid.DirLost)
		e.cut = false
		e.run(15)
		e.expect(true, uuid.DirLost, dirA)
	})
	t.Run("the repair ends first", func(t *testing.T) {
		e := newRotEnv(t, "2", 1, 2, 3)
		e.HandOver([]image.PartitionID{rotID})
		e.run(5)
		e.expect(true, uuid.DirLost)
		e.TakeBack(rotID)
		e.run(1)
		e.expect(true, uuid.DirLost, dirA)
	})
}

// A request that has timed out may still take effect, at any later time.
func TestLateAssignmentsAreCorrected(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.cut = true
	e.run(5)
	e.change(dirA, 1, 2, 3)
	e.run(1)
	e.expect(false, uuid.DirLost, uuid.DirLost)
	e.cut = false
	e.run(600)
	e.change(uuid.DirLost, 2, 3)
	e.run(1)
	e.expect(true, uuid.DirLost, uuid.DirLost, dirA, dirA)
}

func TestHandoverEndsWithAMoveOrTheLastSuccessor(t *testing.T) {
	for name, event := range map[string]func(*env){
		"moved": func(e *env) {
			e.noError(e.Move("a", 0, "/b"), e.move(t.Context(), checkpoint.TopicPartition{Topic: "a"}))
		},
		"alone in the ISR": func(e *env) {
			p := part(t1, 0, 1, 0, dirA, 1, 2).(*records.PartitionRecord)
			p.ISR, p.PartitionEpoch = []int32{1}, 1
			e.replay(p)
		},
	} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1, 2), part(t1, 1, 1, 0, dirA, 1))
		got := e.HandOver([]image.PartitionID{rotID, {Topic: t1, Partition: 1}})
		if !slices.Equal(got, []image.PartitionID{rotID}) || !e.IsHandedOver(rotID) {
			t.Fatalf("%s: %v were handed over", name, got)
		}
		if event(e); e.IsHandedOver(rotID) || e.reported(t1, 0) == uuid.DirLost {
			t.Errorf("%s: it is still handed over", name)
		}
	}
}

// The controller has taken the replica back, and the leader may add it to the ISR, while the image here still says LOST.
func TestLogIsNotSetAsideWhileItsReturnIsUnderWay(t *testing.T) {
	e := newRotEnv(t, "2", 1, 2, 3)
	e.cut, e.others[1] = true, rotBatch(1)
	e.run(5)
	e.frozen = true
	e.change(uuid.DirLost, 2)
	e.control()
	e.change(uuid.DirLost, 2, 3)
	e.cut = false
	if e.run(20); e.get(t1, 0).Log().LogEnd() != 5 {
		t.Fatal("the log was set aside")
	}
	e.frozen = false
	e.change(dirA, 1, 2, 3)
	if e.run(90); e.get(t1, 0).Log().LogEnd() != 0 {
		t.Errorf("the log is never set aside; the controller was told %v", e.dirs)
	}
}

func TestLogIsSetAsideAlthoughItCannotBeClosedCleanly(t *testing.T) {
	e := newEnv(t)
	faults := errfs.Wrap(e.fs)
	e.disk = faults
	e.restart(e.closeCleanly, func() {}, topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	e.produce(e.get(t1, 0), "x")
	faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.snapshot", Err: syscall.ENOSPC})
	if _, err := e.dirs.SetAside(a0); err != nil || len(e.strays("/a")) != 1 {
		t.Errorf("%d strays: %v", len(e.strays("/a")), err)
	}
}
