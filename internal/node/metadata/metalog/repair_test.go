package metalog

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/records"
)

// snapshotted is the disk of a stopped only voter with a snapshot in its log.
type snapshotted struct {
	disk     *memfs.FS
	names    []string
	covered  int64 // bytes of the log below the snapshot
	snapshot string
}

func newSnapshotted(t *testing.T, segmentBytes int32, below, above int) snapshotted {
	s := snapshotted{disk: newDisk(t)}
	n := open(t, s.disk, func(o *Options) { o.Limits.SegmentBytes = segmentBytes })
	n.poll()
	for i := range below + above {
		n.append(1, fmt.Sprint("t", i))
		if n.poll(); i == below-1 {
			n.snapshot()
			s.covered, s.snapshot = n.Size(), n.path(*n.latest())
		}
	}
	s.names = n.names
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if err := s.disk.SyncVolume("meta"); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s snapshotted) copy() *memfs.FS { return s.disk.Crash(rng.New(1)) }

// wantWhole starts the node twice.
func (s snapshotted) wantWhole(t *testing.T, disk vfs.FS, what string) {
	t.Helper()
	for range 2 {
		n := open(t, disk, nil)
		if n.poll(); !slices.Equal(n.names, s.names) {
			t.Fatalf("%s: %v, want %v", what, n.names, s.names)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnyFlippedByteBelowTheSnapshotCostsNothing(t *testing.T) {
	for _, above := range []int{0, 2} {
		s := newSnapshotted(t, 1<<20, 2, above)
		for at := range s.covered {
			disk, what := s.copy(), fmt.Sprintf("%d records above, byte %d", above, at)
			flipBit(t, disk, testSegment, at)
			damaged := recordFiles(t, disk)["00000000000000000000.log"]
			s.wantWhole(t, disk, what)
			if kept, err := vfs.ReadFile(disk, testSegment+damagedSuffix); err != nil || string(kept) != damaged {
				t.Fatalf("%s: the damaged file was not kept: %v", what, err)
			}
		}
	}
}

func TestOfflineReadersSkipDamageBelowTheSnapshot(t *testing.T) {
	s := newSnapshotted(t, 1<<20, 2, 2)
	flipBit(t, s.disk, testSegment, 70)
	stored, err := Inspect(s.disk, "meta", options(nil, nil).Self.Dir)
	if err != nil || stored.Image.NumTopics() != 4 {
		t.Errorf("Inspect: %+v, %v", stored, err)
	}
	seen := 0
	if err := Peek(s.disk, "meta", func(records.Versioned) { seen++ }); err != nil || seen != 4 {
		t.Errorf("Peek: %d records, %v", seen, err)
	}
}

func TestMissingSegmentBelowTheSnapshotCostsNothing(t *testing.T) {
	s := newSnapshotted(t, 300, 10, 5)
	if err := s.disk.Remove("meta/" + PartitionDir + "/" + list(t, s.disk, ".log")[1]); err != nil {
		t.Fatal(err)
	}
	s.wantWhole(t, s.disk, "a missing segment")
}

func TestRepairDiscardsNothingOnAGuess(t *testing.T) {
	s := newSnapshotted(t, 1<<20, 2, 2)
	for what, damage := range map[string]func(vfs.FS){
		"the snapshot":              func(disk vfs.FS) { flipBit(t, disk, s.snapshot, 150) },
		"the first record above it": func(disk vfs.FS) { flipBit(t, disk, testSegment, s.covered+70) },
		"the last record":           func(disk vfs.FS) { flipBit(t, disk, testSegment, s.covered+170) },
	} {
		disk := s.copy()
		flipBit(t, disk, testSegment, 70)
		damage(disk)
		before := recordFiles(t, disk)
		if _, err := Open(options(disk, open(t, newDisk(t), nil).clock)); err == nil {
			t.Errorf("opens although %s is damaged too", what)
		}
		if !maps.Equal(before, recordFiles(t, disk)) {
			t.Errorf("%s is damaged too, and files have changed", what)
		}
	}
}

func TestRepairSurvivesAPowerCutAtEveryStep(t *testing.T) {
	s := newSnapshotted(t, 300, 9, 5)
	flipBit(t, s.disk, testSegment, 70)
	if err := s.disk.SyncVolume("meta"); err != nil {
		t.Fatal(err)
	}
	clock, failures := open(t, newDisk(t), nil).clock, 0
	for _, op := range []errfs.Op{errfs.Write, errfs.Sync, errfs.SyncDir, errfs.Rename, errfs.Remove} {
		for skip := range 16 {
			disk := s.copy()
			if _, err := Open(options(errfs.Wrap(disk, errfs.Rule{Op: op, Skip: skip, Err: syscall.EIO}), clock)); err == nil {
				break
			}
			failures++
			for seed := range uint64(4) {
				s.wantWhole(t, disk.Crash(rng.New(seed)), fmt.Sprint(op, skip))
			}
		}
	}
	if failures < 10 {
		t.Errorf("only %d steps failed", failures)
	}
}

func TestRunningLeaderSendsTheSnapshotInsteadOfDamage(t *testing.T) {
	for _, at := range []int64{7, 8, 14, 70, 300} {
		q := newQuorum(t, 3)
		q.write("a", 5)
		lead := q.leader()
		lead.snapshot()
		q.write("b", 3)
		q.run(2000)
		flipBit(t, lead.disk, testSegment, at)
		q.nodes[observer] = &member{disk: newDisk(t)}
		q.start(observer)
		q.run(3000)
		q.write("c", 1)
		if m := q.nodes[observer]; q.leader() != lead || len(m.loaded) != 1 || len(m.names) != 9 || len(list(t, lead.disk, damagedSuffix)) != 1 {
			t.Errorf("byte %d: the new node loaded %v and has %v", at, m.loaded, m.names)
		}
	}
}

// A follower reads its last committed batch to compare it with a new leader's.
func TestRunningFollowerRepairsDamageBelowItsSnapshot(t *testing.T) {
	q := newObservedQuorum(t)
	q.write("a", 5)
	q.run(2000)
	m := q.nodes[observer]
	m.snapshot()
	flipBit(t, m.disk, testSegment, m.Size()-5)
	q.reelect(1)
	q.write("b", 2)
	q.run(5000)
	if len(m.names) != 7 || len(list(t, m.disk, damagedSuffix)) != 1 {
		t.Errorf("it has %v and keeps %v", m.names, list(t, m.disk, damagedSuffix))
	}
}

func TestRestartedFollowerKeepsItsRecordsAboveTheSnapshot(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("a", 5)
	m := q.nodes[1+q.leader().o.Self.ID%3]
	m.snapshot()
	q.write("b", 3)
	end := m.LogEnd()
	q.stop(m.o.Self.ID)
	flipBit(t, m.disk, testSegment, 70)
	if q.start(m.o.Self.ID); m.LogEnd() != end {
		t.Errorf("its log ends at %d, before at %d", m.LogEnd(), end)
	}
}

func TestRunningLeaderStopsOnDamageAboveItsSnapshot(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("a", 2)
	lead := q.leader()
	lead.snapshot()
	q.write("b", 3)
	q.run(2000)
	flipBit(t, lead.disk, testSegment, lead.Size()-5)
	before := recordFiles(t, lead.disk)
	q.nodes[observer], q.mayStop = &member{disk: newDisk(t)}, true
	q.start(observer)
	q.run(3000)
	if lead.stopped == nil || !strings.Contains(lead.stopped.Error(), "corrupt") || !maps.Equal(before, recordFiles(t, lead.disk)) {
		t.Errorf("stopped with %v", lead.stopped)
	}
}

func TestRepairWaitsForRoom(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("a", 5)
	lead := q.leader()
	lead.snapshot()
	q.write("b", 3)
	q.run(2000)
	flipBit(t, lead.disk, testSegment, 70)
	fill(t, lead.disk)
	q.nodes[observer] = &member{disk: newDisk(t)}
	q.start(observer)
	if q.run(2000); len(list(t, lead.disk, damagedSuffix)) > 0 {
		t.Fatal("repaired without room for the records above the snapshot")
	}
	lead.disk.SetCapacity(1 << 30)
	if q.run(3000); len(q.nodes[observer].names) != 8 {
		t.Errorf("the new node has %v", q.nodes[observer].names)
	}
}

func TestRepairWaitsWhileTheReserveIsEmpty(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("a", 5)
	lead := q.leader()
	lead.KeepReserve(testReserve)
	lead.snapshot() // no records follow it, so the repair has nothing to copy
	q.run(2000)
	flipBit(t, lead.disk, testSegment, 70)
	emptyReserve(t, lead.disk, lead.Log)
	q.nodes[observer] = &member{disk: newDisk(t)}
	q.start(observer)
	q.run(2000)
	if lead.stopped != nil {
		t.Fatalf("the leader has stopped: %v", lead.stopped)
	}
	lead.disk.SetCapacity(1 << 30)
	q.run(3000)
	if len(q.nodes[observer].names) != 5 {
		t.Errorf("the new node has %v", q.nodes[observer].names)
	}
}

// Apache Kafka does not start beside a partial snapshot whose name lacks an offset and an epoch.
func TestInterruptedRepairLeavesNamesThatKafkaCanParse(t *testing.T) {
	s := newSnapshotted(t, 1<<20, 9, 5)
	flipBit(t, s.disk, testSegment, 70)
	clock := open(t, newDisk(t), nil).clock
	if _, err := Open(options(errfs.Wrap(s.disk, errfs.Rule{Op: errfs.Rename, Err: syscall.EIO}), clock)); err == nil {
		t.Fatal("the repair was not interrupted")
	}
	entries, err := s.disk.ReadDir(filepath.Dir(testSegment))
	if err != nil {
		t.Fatal(err)
	}
	partial := 0
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), partSuffix); ok {
			partial++
			if _, ok := parseFileName(name); !ok {
				t.Errorf("%s is left", e.Name())
			}
		}
	}
	if partial != 1 {
		t.Errorf("%d staged files", partial)
	}
}
