package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/metadata/kraft"
	"weir/test/harness/testseed"
)

const (
	testHint    = "meta/.weir-committed"
	testSegment = "meta/" + PartitionDir + "/00000000000000000000.log"
	observer    = 4
)

// write commits n records, a batch each.
func (q *quorum) write(prefix string, n int) {
	lead := q.leader()
	for range n {
		lead.append(lead.Leader().Epoch, fmt.Sprint(prefix, lead.LogEnd()))
		q.run(10)
	}
}

// reelect starts n new epochs.
func (q *quorum) reelect(n int) {
	for range n {
		lead := q.leader()
		lead.Resign(lead.Leader().Epoch)
		q.run(100)
	}
}

// trim leaves each running node with a snapshot and no log.
func (q *quorum) trim(prefix string) {
	for range 2 {
		q.write(prefix, 1)
		for _, m := range q.nodes {
			if !m.down {
				m.snapshot()
				m.cleanAt = q.clock.Now()
			}
		}
		q.run(1)
	}
}

// backup copies a node's disk with everything written so far.
func (q *quorum) backup(id int32) *memfs.FS {
	q.stop(id)
	disk := q.nodes[id].disk
	q.crash(id)
	q.start(id)
	return disk.Crash(q.dice)
}

func (q *quorum) stop(ids ...int32) {
	for _, id := range ids {
		m := q.nodes[id]
		if err := errors.Join(m.Close(), m.disk.SyncVolume("meta")); err != nil {
			q.t.Fatal(err)
		}
		m.down = true
	}
	q.run(3) // requests under way fail
}

// startSecondHistory starts the stopped voters 2 and 3 with empty disks. They meet an empty stand-in for voter 1.
func (q *quorum) startSecondHistory() {
	survivor := q.nodes[1]
	for id := int32(1); id <= 3; id++ {
		q.nodes[id] = &member{disk: newDisk(q.t)}
		q.start(id)
	}
	q.run(10)
	q.stop(1)
	q.nodes[1] = survivor
}

func newObservedQuorum(t *testing.T) *quorum {
	q := newQuorum(t, 3)
	q.nodes[observer] = &member{disk: newDisk(t)}
	q.start(observer)
	return q
}

// recordFiles returns the content of segments and snapshots.
func recordFiles(t *testing.T, disk vfs.FS) map[string]string {
	out := map[string]string{}
	for _, name := range slices.Concat(list(t, disk, ".log"), list(t, disk, ".checkpoint")) {
		raw, err := vfs.ReadFile(disk, "meta/"+PartitionDir+"/"+name)
		if err != nil {
			t.Fatal(err)
		}
		out[name] = string(raw)
	}
	return out
}

// wantStop checks that node id alone stops, with its files unchanged.
func (q *quorum) wantStop(id int32) {
	q.t.Helper()
	m := q.nodes[id]
	before, restarted := recordFiles(q.t, m.disk), m.down
	if q.mayStop = true; restarted {
		q.start(id)
	}
	clear(q.cut)
	for i := 0; i < 20 && !m.down; i++ {
		q.run(300)
		q.write("idle", 1)
	}
	if m.stopped == nil || !strings.Contains(m.stopped.Error(), "another metadata history") {
		q.t.Fatalf("node %d stopped with %v", id, m.stopped)
	}
	if !maps.Equal(before, recordFiles(q.t, m.disk)) {
		q.t.Error("its files have changed")
	}
	if restarted && slices.ContainsFunc(m.leaders, func(l kraft.LeaderAndEpoch) bool { return l.ID != kraft.None }) {
		q.t.Errorf("its listeners learned of leaders: %v", m.leaders)
	}
	if err := errors.Join(q.nodes[2].stopped, q.nodes[3].stopped); err != nil {
		q.t.Errorf("the majority stopped: %v", err)
	}
}

func TestNodeOfAnotherHistoryStops(t *testing.T) {
	type shape struct {
		elections, records int
		trimmed            bool
	}
	build := func(q *quorum, prefix string, s shape) {
		q.reelect(s.elections)
		if q.write(prefix, s.records); s.trimmed {
			q.trim(prefix)
		}
	}
	modes := []string{"voter", "observer without hint", "voter without hint", "observer", "observer running"}
	modes = testseed.Scale(modes[:2], modes)
	for name, c := range map[string]struct{ old, fresh shape }{
		"same epoch and offset": {shape{0, 9, false}, shape{0, 9, false}},
		"longer leader":         {shape{0, 9, false}, shape{0, 20, false}},
		"shorter leader":        {shape{0, 90, false}, shape{0, 1, false}},
		"newer leader":          {shape{0, 9, false}, shape{3, 9, false}},
		"older leader":          {shape{3, 9, false}, shape{0, 9, false}},
		"offered a snapshot":    {shape{0, 9, false}, shape{0, 20, true}},
		"early newer snapshot":  {shape{0, 30, false}, shape{2, 2, true}},
		"only a snapshot here":  {shape{0, 9, true}, shape{0, 20, false}},
		"snapshots on both":     {shape{0, 9, true}, shape{1, 20, true}},
	} {
		for _, mode := range modes {
			t.Run(name+"/"+mode, func(t *testing.T) {
				q, id := newObservedQuorum(t), int32(1)
				if strings.HasPrefix(mode, "observer") {
					id = observer
				}
				build(q, "old", c.old)
				q.cut[observer] = true
				if q.stop(1, 2, 3); mode != "observer running" {
					q.stop(observer)
				}
				if strings.HasSuffix(mode, "hint") {
					if err := q.nodes[id].disk.Remove(testHint); err != nil && !errors.Is(err, fs.ErrNotExist) {
						t.Fatal(err)
					}
				}
				q.startSecondHistory()
				build(q, "new", c.fresh)
				q.wantStop(id)
			})
		}
	}
}

func TestMajorityRestoredFromBackupDoesNotTruncateTheThird(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("shared", 5)
	disks := map[int32]*memfs.FS{2: q.backup(2), 3: q.backup(3)}
	q.run(5000)
	q.write("old", 5)
	q.stop(1, 2, 3)
	for _, id := range []int32{2, 3} {
		q.nodes[id].disk = disks[id]
		q.start(id)
	}
	q.write("new", 9)
	q.wantStop(1)
}

func TestNodeOfTheSameHistoryTakesASnapshot(t *testing.T) {
	for _, id := range []int32{1, observer} {
		q := newObservedQuorum(t)
		q.write("a", 5)
		q.stop(id)
		q.reelect(1)
		q.trim("b")
		q.start(id)
		q.run(5000)
		if m := q.nodes[id]; len(m.loaded) != 1 || !slices.Equal(m.names, q.leader().names) {
			t.Errorf("node %d loaded %v and has %v", id, m.loaded, m.names)
		}
	}
}

func TestVoterThatLostItsLogElectsNoStaleLeader(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("a", 3)
	q.stop(1)
	q.write("b", 3)
	want := q.leader().names
	q.stop(2, 3)
	if err := q.nodes[2].disk.RemoveAll("meta/" + PartitionDir); err != nil {
		t.Fatal(err)
	}
	q.start(1)
	q.start(2)
	q.run(8000)
	q.start(3)
	q.run(8000)
	for id, m := range q.nodes {
		if !slices.Equal(m.names, want) {
			t.Errorf("node %d has %v, committed were %v", id, m.names, want)
		}
	}
}

func TestOnlyVoterRefusesADamagedLog(t *testing.T) {
	for _, at := range []int64{-1, 7, 8, 14, 70} { // removed, offset, length, epoch, record
		disk := newDisk(t)
		n := open(t, disk, nil)
		n.poll()
		n.append(1, "a")
		n.poll()
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if at >= 0 {
			flipBit(t, disk, testSegment, at)
		} else if err := disk.Remove(testSegment); err != nil {
			t.Fatal(err)
		}
		before := recordFiles(t, disk)
		if _, err := Open(options(disk, n.clock)); err == nil || !strings.Contains(err.Error(), testSegment) {
			t.Errorf("byte %d: %v", at, err)
		}
		if at >= 0 && !maps.Equal(before, recordFiles(t, disk)) {
			t.Errorf("byte %d: the log was cut", at)
		}
	}
}
