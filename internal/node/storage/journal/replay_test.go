package journal

import (
	"cmp"
	"errors"
	"maps"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

func TestRecordsThatFollowARefusedWriteAreReplayed(t *testing.T) {
	m := newMachine(t)
	early, late := m.createLog("t-0"), m.createLog("t-1")
	m.append(early, "one")
	m.fillDisk()
	m.append(late, "two") // the refused block declares this log
	if late.durable != 0 {
		t.Error("a refused record counts as durable")
	}
	m.freeDisk()
	m.append(late, "three")
	m.cutPower()
	m.wantSegment(early, 0, "one")
	m.wantSegment(late, 0, "twothree")
	if m.isIncomplete {
		t.Error("a full disk passes for damage")
	}
}

func TestRefusedVoidIsWrittenBeforeAnythingElse(t *testing.T) {
	m := newMachine(t)
	deleted, other := m.createLog("t-0"), m.createLog("t-1")
	m.append(deleted, "one")
	m.fillDisk()
	m.Retire(deleted)
	for _, err := range []error{m.AwaitVoids(), m.AwaitVoids(), m.Create()} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("on a full disk: %v", err)
		}
	}
	m.freeDisk()
	m.append(other, "two")
	check(t, errors.Join(m.AwaitVoids(), m.Void(deleted, 3)))
	m.cutPower()
	m.wantSegment(deleted, 0, "")
	m.wantSegment(other, 0, "two")
}

func TestVoidSparesTheSegmentAtItsOffset(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	log.roll()
	m.append(log, "two")
	check(t, m.Void(log, 3))
	m.cutPower()
	m.wantSegment(log, 0, "")
	m.wantSegment(log, 3, "two")
}

func TestFailedSyncIsNoShortage(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.faults.Set(errfs.Rule{Op: errfs.Sync, Count: 1, Err: syscall.ENOSPC})
	m.append(log, "two")
	m.append(log, "three")
	if m.Err() == nil || log.durable != 3 {
		t.Errorf("%d bytes count as durable, and the journal reports %v", log.durable, m.Err())
	}
}

func TestReplayedSegmentSurvivesTheNextPowerCut(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.cutPower()
	m.cutPower()
	m.wantSegment(log, 0, "one")
}

func TestStartTellsDamageFromATornRound(t *testing.T) {
	for name, c := range map[string]struct {
		harm           func(m *machine, earlier, later *file) error
		wantIncomplete bool
	}{
		"nothing": {func(*machine, *file, *file) error { return nil }, false},
		"the last round": {func(m *machine, _, later *file) error {
			return m.disk.FlipBit(later.path, later.used-1, 0)
		}, false},
		"the last round of the earlier file": {func(m *machine, earlier, _ *file) error {
			return m.disk.FlipBit(earlier.path, earlier.used-1, 0)
		}, true},
		"the round before the last": {func(m *machine, _, later *file) error {
			return m.disk.FlipBit(later.path, int64(headerLen+blockHeaderLen), 0)
		}, true},
		"a header": {func(m *machine, _, later *file) error { return m.disk.FlipBit(later.path, 0, 0) }, true},
		"an emptied file": {func(m *machine, _, later *file) error {
			m.store(later.path, "")
			return nil
		}, true},
		"a file that ends within a block": {func(m *machine, earlier, _ *file) error {
			m.store(earlier.path, m.read(earlier.path)[:headerLen+blockHeaderLen+1])
			return nil
		}, true},
		"a file": {func(m *machine, _, later *file) error {
			return errors.Join(m.disk.Remove(later.path), m.disk.SyncDir("/data"))
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			first, second := m.createLog("t-0"), m.createLog("t-1")
			m.append(first, "one")
			m.append(first, "two")
			m.w.active.sealed = true
			m.append(second, "three")
			m.append(second, "four")
			check(t, c.harm(m, m.w.other, m.w.active))
			m.cutPower()
			if m.isIncomplete != c.wantIncomplete {
				t.Errorf("the journal counts as incomplete: %t", m.isIncomplete)
			}
		})
	}
}

func buildBatch(value string) string {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(1, nil, []byte(value), nil)
	return string(b.Build())
}

// breakBatch changes the last byte, which the CRC covers.
func breakBatch(raw string) string { return raw[:len(raw)-1] + "?" }

func TestReplayFillsGapsButChangesNoIntactBatch(t *testing.T) {
	a, b, c := buildBatch("aaa"), buildBatch("bbb"), buildBatch("ccc")
	other, long := buildBatch("xxx"), buildBatch(strings.Repeat("x", 20))
	zeros := strings.Repeat("\x00", len(b))
	// The log has synced a, and the journal has b and c.
	for name, each := range map[string]struct {
		stored string
		want   string // "" if the replay must refuse
	}{
		"lost":                     {a, a + b + c},
		"torn":                     {a + b[:9], a + b + c},
		"a hole":                   {a + zeros + c, a + b + c},
		"whole":                    {a + b + c, a + b + c},
		"more has followed":        {a + zeros + c + other, a + b + c + other},
		"damage":                   {a + breakBatch(b) + c, a + b + c},
		"damage, and more":         {a + b + breakBatch(c) + other, a + b + c + other},
		"old blocks":               {a + strings.Repeat("x", 100), a + b + c},
		"a part of another batch":  {a + other[:len(other)-1], a + b + c},
		"a few bytes":              {a + "xx", a + b + c},
		"another batch":            {a + other, ""},
		"another last batch":       {a + b + other, ""},
		"another one after damage": {a + breakBatch(b) + other, ""},
		"a batch from before":      {long, ""},
		"a batch beyond the end":   {a + b + long, ""},
		"shorter than was synced":  {a[:len(a)-1], ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			log, bystander := m.createLog("t-0"), m.createLog("t-1")
			log.text = a
			log.syncItself(int64(len(a)))
			m.append(log, b)
			m.append(log, c)
			bystander.text = "one"
			m.write(bystander.path(0), "one")
			m.Sync([]Log{bystander})
			m.Stop()
			m.store(log.path(0), each.stored)
			m.start()
			want := Synced{"t-1": 3}
			if each.want != "" {
				want["t-0"] = log.durable
			}
			if m.isIncomplete != (each.want == "") || !maps.Equal(m.synced, want) {
				t.Errorf("incomplete: %t; synced up to %v, want %v", m.isIncomplete, m.synced, want)
			}
			m.settle()
			m.powerOff()
			m.wantSegment(log, 0, cmp.Or(each.want, each.stored))
			m.wantDurable(bystander)
		})
	}
}

func TestReplayFindsItsLogOrLeavesItAlone(t *testing.T) {
	idFile := func(l *lossyLog) string { return filepath.Join(l.dir(), checkpoint.PartitionFile) }
	removeFolder := func(m *machine, l *lossyLog) { m.remove(l.dir()) }
	removeID := func(m *machine, l *lossyLog) { m.remove(idFile(l)) }
	replaceID := func(m *machine, l *lossyLog) { m.storeTopicID(l, uuid.UUID{2}) }
	for name, c := range map[string]struct {
		isNew          bool
		change         func(*machine, *lossyLog)
		want           string // the segments 0 and 3
		wantIncomplete bool
		wantSynced     int64
	}{
		"unchanged":        {change: func(*machine, *lossyLog) {}, want: "one|two", wantSynced: 6},
		"deleted":          {change: removeFolder, want: "|"},
		"new and lost":     {isNew: true, change: removeFolder, want: "one|two", wantSynced: 6},
		"new without id":   {isNew: true, change: removeID, want: "one|two", wantSynced: 6},
		"old without id":   {change: removeID, want: "|", wantIncomplete: true},
		"other id":         {change: replaceID, want: "|", wantIncomplete: true},
		"new and other id": {isNew: true, change: replaceID, want: "|", wantIncomplete: true},
		"unreadable id": {
			change: func(m *machine, l *lossyLog) { m.store(idFile(l), "?") }, want: "|", wantIncomplete: true,
		},
		"retention has deleted a segment": {
			change: func(m *machine, l *lossyLog) { m.store(l.path(3), "") }, want: "|two", wantSynced: 6,
		},
		"retention before a kill": {
			change: func(m *machine, l *lossyLog) { m.store(l.path(3), "two") }, want: "|two", wantSynced: 6,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			log := m.createLog("t-0")
			log.isNew, log.text = c.isNew, "one"
			log.roll()
			m.append(log, "two")
			m.powerOff()
			c.change(m, log)
			m.start()
			end, isKnown := m.synced["t-0"]
			if m.isIncomplete != c.wantIncomplete || end != c.wantSynced || isKnown != (end > 0) {
				t.Errorf("incomplete: %t; synced up to %v", m.isIncomplete, m.synced)
			}
			m.settle()
			m.powerOff()
			if got := m.read(log.path(0)) + "|" + m.read(log.path(3)); got != c.want {
				t.Errorf("the segments have %q, want %q", got, c.want)
			}
			if m.exists(log.path(0)) != strings.HasPrefix(c.want, "one") {
				t.Error("the replay has left an empty segment")
			}
			if c.isNew && c.wantSynced > 0 {
				staged, err := checkpoint.ReadPartitionMetadata(m.disk, vfs.StagedName(idFile(log)))
				if err != nil || staged.TopicID != (uuid.UUID{1}) {
					t.Errorf("the topic id is %v (%v)", staged.TopicID, err)
				}
			}
		})
	}
}

func TestReplayUsesNoCopyAfterAMismatch(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, buildBatch("aaa"))
	m.w.active.sealed = true
	log.roll()
	m.append(log, buildBatch("bbb"))
	m.store(log.path(0), buildBatch("xxx"))
	m.cutPower()
	if m.exists(log.path(log.bases[1])) || !m.isIncomplete {
		t.Errorf("the log has got another segment, or the start trusts it (%t)", !m.isIncomplete)
	}
}

func TestReplayCreatesNoSegmentWhoseBeginningItLacks(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	log.text = "one"
	log.syncItself(3)
	m.append(log, "two")
	m.remove(log.path(0))
	m.cutPower()
	if m.exists(log.path(0)) || !m.isIncomplete {
		t.Errorf("the segment exists: %t; incomplete: %t", m.exists(log.path(0)), m.isIncomplete)
	}
}

func TestReplayRestoresASegmentBetweenTwoOthers(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	for _, text := range []string{"one", "two", "three"} {
		m.append(log, text)
		log.roll()
	}
	m.store(log.path(0), "")
	m.store(log.path(6), "")
	m.cutPower()
	m.wantDurable(log)
}

func TestReplayLeavesWhatTheLogHasSyncedBetweenTwoCopies(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	log.text += "two"
	log.syncItself(6)
	m.append(log, "three")
	m.cutPower()
	m.wantSegment(log, 0, "onetwothree")
	m.wantWhole(Synced{"t-0": 11})
}

func TestStartKnowsHowFarLogsHaveSyncedThemselves(t *testing.T) {
	m := newMachine(t)
	ahead, behind, silent := m.createLog("t-0"), m.createLog("t-1"), m.createLog("t-2")
	m.append(behind, "one")
	behind.syncItself(1)
	ahead.text = "one"
	ahead.syncItself(3)
	ahead.roll() // no copy has bytes of this segment, so none may create it
	for _, log := range []Log{ahead, behind, silent} {
		m.NoteSynced(log)
	}
	m.Sync(nil)
	m.cutPower()
	m.wantWhole(Synced{"t-0": 3, "t-1": 3})
	if m.exists(ahead.path(3)) {
		t.Error("the replay has created a segment without records")
	}
}

// The killed process has left everything in the page cache, where a failed sync has marked the pages as clean.
func TestReplayAfterAKillMakesPresentRecordsDurable(t *testing.T) {
	m := newMachine(t)
	check(t, m.Create())
	log := m.newLog("t-0")
	check(t, m.disk.MkdirAll(log.dir(), vfs.DirMode))
	m.write(log.path(0), "one")
	check(t, m.disk.FailWriteback(log.path(0)))
	written := m.clock.Now()
	m.append(log, "one")
	m.Stop()
	m.clock.Advance(time.Hour)
	m.start()
	m.settle()
	m.powerOff()
	m.wantSegment(log, 0, "one")
	info, err := m.disk.Stat(log.path(0))
	check(t, err)
	if !info.ModTime().Equal(written) {
		t.Errorf("retention now counts from %v", info.ModTime())
	}
}

func TestReplayedRecordsAreNotOlderThanTheirSegment(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.store(log.path(0), "")
	m.clock.Advance(time.Hour)
	m.append(log, "one")
	m.cutPower()
	info, err := m.disk.Stat(log.path(0))
	check(t, err)
	if info.ModTime().Before(m.clock.Now()) {
		t.Errorf("retention counts from %v, before the records were written", info.ModTime())
	}
}

func TestDamagedJournalLeavesNoGapInALog(t *testing.T) {
	m := newMachine(t)
	rolled, young := m.createLog("t-0"), m.createLog("t-1")
	m.append(rolled, "one")
	m.w.active.sealed = true
	rolled.roll()
	m.append(rolled, "two")
	m.append(young, "three")
	check(t, m.disk.FlipBit(m.w.other.path, m.w.other.used-1, 0))
	m.powerOff()
	var cuts []*machine
	m.intercept = func(op errfs.Op, _ string) error {
		if op.Changes() {
			cuts = append(cuts, m.fork(nil))
		}
		return nil
	}
	m.start()
	if !m.isIncomplete || len(m.synced) > 0 {
		t.Errorf("incomplete: %t; synced up to %v", m.isIncomplete, m.synced)
	}
	for i, cut := range append(cuts, m.fork(nil)) {
		cut.start()
		if cut.exists(rolled.path(3)) {
			t.Errorf("after a power cut at step %d of the start, the log has a gap", i)
		}
		cut.wantDurable(young)
	}
}

func TestStartKeepsTheJournalUntilItHasReportedALoss(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.powerOff()
	m.storeTopicID(log, uuid.UUID{2})
	m.faults = errfs.Wrap(m.disk)
	o := m.options()
	o.Incomplete = func() error { return syscall.EIO }
	if _, _, err := Open(o); !errors.Is(err, syscall.EIO) {
		t.Errorf("the start returns %v", err)
	}
	m.start()
	if !m.isIncomplete {
		t.Error("the loss is forgotten")
	}
}

func TestCheckpointsEraseWhatTheStartHasReplayed(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "first")
	m.w.active.sealed = true
	m.append(log, "second")
	m.cutPower()
	m.settle()
	m.store(log.path(0), "") // a truncation, which needs no void in an empty journal
	m.powerOff()
	if left := m.readJournal(); len(left) != 2*headerLen {
		t.Errorf("the files have %d bytes", len(left))
	}
	m.start()
	m.wantSegment(log, 0, "")
	m.wantWhole(Synced{})
}
