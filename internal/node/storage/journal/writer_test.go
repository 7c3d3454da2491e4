package journal

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/space"
)

// prepareLargeRound returns logs whose tails fill two blocks, and begin a third.
func (m *machine) prepareLargeRound() (logs []*lossyLog, round []Log) {
	for i := range 5 {
		l := m.createLog(fmt.Sprint("t-", i))
		l.text = strings.Repeat(fmt.Sprint(i), maxBlock/2)
		logs, round = append(logs, l), append(round, l)
	}
	return logs, round
}

func TestRefusedBlockMakesOnlyTheBlocksBeforeItDurable(t *testing.T) {
	for _, blocks := range []int{1, 2} {
		m := newMachine(t)
		logs, round := m.prepareLargeRound()
		check(t, m.Create())
		for m.w.active.size < 3*maxBlock { // so that only blocks are written
			check(t, m.w.active.grow(math.MaxInt64))
		}
		m.faults.Set(errfs.Rule{Op: errfs.Write, Skip: blocks, Count: 1, Err: syscall.ENOSPC})
		m.Sync(round)
		for i, l := range logs {
			if (l.durable > 0) != (i < 2*blocks) {
				t.Errorf("after %d blocks, log %d is durable up to %d", blocks, i, l.durable)
			}
		}
		m.cutPower()
		m.wantDurable(logs...)
	}
}

func TestRoundThatCannotGrowKeepsWhatHasFitted(t *testing.T) {
	m := newMachine(t)
	small, large := m.createLog("t-0"), m.createLog("t-1")
	m.append(large, "one")
	small.text, large.text = "two", large.text+strings.Repeat("l", minGrowth)
	m.faults.Set(errfs.Rule{Op: errfs.Write, Count: 1, Err: syscall.ENOSPC})
	m.Sync([]Log{small, large})
	if small.durable != 3 || large.durable != 3 {
		t.Errorf("the logs are durable up to %d and %d", small.durable, large.durable)
	}
	m.append(small, "three")
	m.cutPower()
	m.wantSegment(small, 0, "twothree")
}

func TestTornRoundOfSeveralBlocksIsNoDamage(t *testing.T) {
	m := newMachine(t)
	early := m.createLog("early-0")
	m.append(early, "one")
	roundStart := m.w.active.used
	logs, round := m.prepareLargeRound()
	check(t, m.Void(logs[0], 1))
	m.Sync(round)
	torn := m.fork(nil)
	check(t, torn.disk.FlipBit(m.w.active.path, roundStart+blockHeaderLen+100, 0))
	torn.start()
	torn.wantWhole(Synced{"early-0": 3})

	check(t, m.Void(logs[3], 1)) // its declaration is within a later block
	m.cutPower()
	for i, l := range logs {
		if i == 3 {
			l.text = ""
		}
		m.wantSegment(l, 0, l.text)
	}
}

func TestVoidReachesBothFilesAndOnlyItsLog(t *testing.T) {
	m := newMachine(t)
	log, other := m.createLog("t-0"), m.createLog("t-1")
	for range 2 {
		other.text += "two"
		log.text += "one"
		m.Sync([]Log{other, log, log})
		log.roll()
		m.w.active.sealed = true
	}
	check(t, m.Void(log, 4))
	m.cutPower()
	m.wantSegment(log, 0, "")
	m.wantSegment(log, 3, "")
	m.wantSegment(other, 0, "twotwo")
	m.wantWhole(Synced{"t-1": 6})
}

func TestRetiredFolderStaysGoneOnceItsVoidIsAwaited(t *testing.T) {
	for _, hasFiles := range []bool{false, true} {
		m := newMachine(t)
		log, other := m.createLog("t-0"), m.createLog("t-1")
		if hasFiles {
			m.append(log, "one")
		}
		check(t, m.disk.Rename(log.dir(), log.dir()+"-delete"))
		m.Retire(log)
		check(t, m.Void(other, 1))
		m.faults.Set(errfs.Rule{Before: func() { t.Error("a round runs although no void is left") }})
		check(t, m.AwaitVoids())
		m.freeDisk()
		m.powerOff()
		if m.exists(log.dir()) {
			t.Error("the folder is back")
		}
	}
}

func TestJournalLeavesSpaceToTheLogs(t *testing.T) {
	const large = 1 << 40
	least := 2*space.Headroom(large) + maxGrowth
	for name, c := range map[string]struct {
		free, total uint64
		wantRecords int
	}{
		"unknown size":  {0, 0, 3},
		"enough":        {least + 1, large, 3},
		"nearly full":   {least, large, 0},
		"small volume":  {10 << 20, 10 << 20, 2}, // each file grows once
		"larger volume": {100 << 20, 100 << 20, 3},
	} {
		m := newMachine(t)
		m.free, m.total = c.free, c.total
		log, record := m.createLog("t-0"), strings.Repeat("r", minGrowth*3/4)
		for range 3 {
			m.append(log, record)
			m.Sync([]Log{log})
		}
		if got := int(log.durable) / len(record); got != c.wantRecords || m.Err() != nil {
			t.Errorf("%s: the journal has taken %d records, and reports %v", name, got, m.Err())
		}
		m.free, m.total = large, large
		check(t, m.Checkpoint(t.Context()))
		m.Sync([]Log{log})
		m.cutPower()
		m.wantSegment(log, 0, log.text)
	}
}

func TestNoteOfASyncIsDroppedOnAFullVolume(t *testing.T) {
	m := newMachine(t)
	m.total = 1 << 40
	log := m.createLog("t-0")
	log.text = "one"
	log.syncItself(3)
	m.NoteSynced(log)
	m.Sync(nil)
	m.cutPower()
	m.wantWhole(Synced{})
}

func TestStoppedJournalWritesNothing(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	closed := 0
	m.faults.Set(errfs.Rule{Op: errfs.Close, Before: func() { closed++ }})
	m.Stop()
	m.faults.Set(errfs.Rule{Before: func() { t.Error("a stopped journal uses the disk") }})
	m.append(log, "two")
	for _, err := range []error{m.Err(), m.Create(), m.Void(log, 3), m.age(), m.Remove()} {
		if !errors.Is(err, ErrStopped) {
			t.Errorf("a call returns %v", err)
		}
	}
	if log.durable != 3 || closed != 2 {
		t.Errorf("%d bytes count as durable, and %d files are closed", log.durable, closed)
	}
}

func TestFailedJournalKeepsItsFilesAndItsError(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.faults.Set(errfs.Rule{Op: errfs.Write, Count: 1, Err: syscall.EIO})
	m.append(log, "two")
	for _, err := range []error{m.Void(log, 3), m.Remove(), m.Err()} {
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("a call returns %v", err)
		}
	}
	m.cutPower()
	m.wantSegment(log, 0, "one")
}

func TestRemoveLeavesNoFileAndEndsTheJournal(t *testing.T) {
	for _, refusal := range []error{nil, syscall.EIO} {
		m := newMachine(t)
		log := m.createLog("t-0")
		check(t, m.Create())
		m.faults.Set(errfs.Rule{Op: errfs.Remove, Count: 1, Err: refusal})
		if err := m.Remove(); !errors.Is(err, refusal) {
			t.Errorf("a removal returns %v, and Remove %v", refusal, err)
		}
		m.append(log, "one")
		if log.durable > 0 || refusal == nil && m.readJournal() != "" {
			t.Errorf("%d bytes count as durable, and the files have %q", log.durable, m.readJournal())
		}
	}
	check(t, newMachine(t).Remove())
}

func TestFileTakesNothingAfterARefusedWriteEvenIfTheOtherIsBusy(t *testing.T) {
	m := newPacedMachine(t, smallPace)
	early, late := m.createLog("t-0"), m.createLog("t-1")
	m.append(early, bulk)
	m.append(early, "one")
	m.fillDisk()
	m.append(late, "two") // the refused block declares this log
	m.freeDisk()
	early.syncItself(early.durable)
	m.NoteSynced(early)
	m.append(late, "three")
	m.cutPower()
	m.wantDurable(early, late)
	m.wantWhole(Synced{"t-0": early.durable})
}

// decliningLog finds a fault only when it has read its tail.
type decliningLog struct{ *lossyLog }

func (l decliningLog) ReadTail(t *Tail) bool {
	l.lossyLog.ReadTail(t)
	return false
}

func TestDeclinedTailIsNotCopied(t *testing.T) {
	m := newMachine(t)
	declining, other := m.createLog("t-0"), m.createLog("t-1")
	declining.text, other.text = "one", "two"
	m.Sync([]Log{decliningLog{declining}, other})
	m.cutPower()
	m.wantSegment(other, 0, "two")
	m.wantWhole(Synced{"t-1": 3})
	if declining.durable > 0 {
		t.Error("the record counts as durable")
	}
}
