package journal

import (
	"path/filepath"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
)

const metadataSegment = metadataLog + "/00000000000000000000.log"

func TestIsToken(t *testing.T) {
	for name, want := range map[string]bool{
		"04611686018427387904.snapshot.deleted": true,
		"09223372036854775807.snapshot.deleted": true,
		"04611686018427387903.snapshot.deleted": false,
		"04611686018427387904.snapshot":         false,
		"04611686018427387904.log.deleted":      false,
		"partition.metadata":                    false,
	} {
		if IsToken(name) != want {
			t.Errorf("IsToken(%q) is %t", name, !want)
		}
	}
}

// Otherwise a directory that was offline would be trusted again because of another one's token.
func TestEachDirectoryHasItsOwnToken(t *testing.T) {
	seen := map[string]bool{}
	for _, id := range []uuid.UUID{{}, {0: 0x40}, {0: 0x80}, {0: 0xff}, {7: 4}} {
		name := filepath.Base((&Options{DirID: id}).tokenPath())
		if seen[name] || !IsToken(name) {
			t.Errorf("directory %v has the token %s", id, name)
		}
		seen[name] = true
	}
}

func TestJournalIsDiscardedOnlyAfterAnotherProgramHasRun(t *testing.T) {
	for name, c := range map[string]struct {
		removed     func(m *machine) []string
		wantRecords bool
	}{
		"nothing":              {func(*machine) []string { return nil }, true},
		"the token":            {func(m *machine) []string { return []string{m.o.tokenPath()} }, false},
		"the metadata's files": {func(m *machine) []string { return []string{m.o.tokenPath(), metadataSegment} }, true},
		"its folder":           {func(*machine) []string { return []string{metadataLog} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			check(t, m.disk.MkdirAll(metadataLog, vfs.DirMode))
			check(t, m.disk.SyncDir("/meta"))
			m.store(metadataSegment, "")
			m.store(metadataLog+"/quorum-state", "")
			log := m.createLog("t-0")
			m.append(log, "one")
			m.powerOff()
			for _, path := range c.removed(m) {
				m.remove(path)
			}
			m.start()
			if m.isIncomplete == c.wantRecords {
				t.Errorf("incomplete: %t", m.isIncomplete)
			}
			check(t, m.Create()) // the new token must not make the old copies count
			m.cutPower()
			if got := m.read(log.path(0)); (got == "one") != c.wantRecords {
				t.Errorf("the log has %q", got)
			}
		})
	}
}

func TestJournalFollowsItsTokenWhenTheDirectoryGetsAnotherID(t *testing.T) {
	for _, keepsToken := range []bool{true, false} {
		m := newMachine(t)
		check(t, m.disk.MkdirAll(metadataLog, vfs.DirMode))
		check(t, m.disk.SyncDir("/meta"))
		m.store(metadataSegment, "")
		log := m.createLog("t-0")
		m.append(log, "one")
		m.powerOff()
		m.dirID[0] ^= 0x80
		if !keepsToken {
			m.remove(m.o.tokenPath())
			m.store(new(m.options()).tokenPath(), "") // the new id's token says nothing about these files
		}
		m.start()
		if got := m.read(log.path(0)); (got == "one") != keepsToken || m.isIncomplete == keepsToken {
			t.Errorf("keeps its token: %t; the log has %q, incomplete: %t", keepsToken, got, m.isIncomplete)
		}
	}
}

func TestCheckpointRestoresWhatAnOperatorHasRemoved(t *testing.T) {
	for i := range 3 {
		m := newPacedMachine(t, smallPace)
		log := m.createLog("t-0")
		m.append(log, "one")
		m.store(metadataSegment, "")
		m.remove([]string{m.o.filePath(0), m.o.filePath(1), m.o.tokenPath()}[i])
		m.append(log, "two")
		check(t, m.Checkpoint(t.Context()))
		cut := m.fork(nil)
		cut.start()
		cut.wantWhole(Synced{"t-0": 6})
		m.append(log, bulk)
		m.append(log, "three") // into the other file
		m.cutPower()
		m.wantSegment(log, 0, log.text)
		m.wantWhole(Synced{"t-0": log.durable})
	}
}

func TestStartTrustsOnlyAJournalOfTwoFiles(t *testing.T) {
	m := newMachine(t)
	if !m.isIncomplete {
		t.Error("a start without a journal trusts it")
	}
	check(t, m.Create())
	m.cutPower()
	m.wantWhole(Synced{})
	if !m.exists(m.o.tokenPath()) {
		t.Error("the token is lost")
	}
	log := m.createLog("t-0")
	m.append(log, "one")
	for _, path := range []string{m.w.active.path, m.w.other.path} {
		cut := m.fork(nil)
		cut.remove(path)
		cut.start()
		if !cut.isIncomplete {
			t.Errorf("a journal without %s is trusted", path)
		}
		if path == m.w.other.path {
			cut.wantDurable(log)
		}
		check(t, cut.Create())
		cut.cutPower()
		cut.wantWhole(Synced{})
	}
}
