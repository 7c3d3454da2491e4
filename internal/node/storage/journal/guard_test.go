package journal

import (
	"errors"
	"path/filepath"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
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

func TestStartReplaysOnlyAJournalThatIsKnownToBeCurrent(t *testing.T) {
	const guard, session, extents = "/data/" + GuardFolder, "/data/.weir-session", "/data/.weir-extents.1"
	const marker = "/data/" + checkpoint.CleanShutdownFile
	token := (&Options{MetadataLog: metadataLog}).tokenPath()
	for name, c := range map[string]struct {
		removed, added []string
		wantRefusal    bool
	}{
		"nothing has changed":         {},
		"the token was tidied away":   {removed: []string{token}},
		"the metadata log was wiped":  {removed: []string{metadataLog}},
		"release 0.9 wrote it":        {removed: []string{guard}, added: []string{session, extents}},
		"a backup was copied over it": {added: []string{marker}},
		"Kafka was let in":            {removed: []string{token, guard}, wantRefusal: true},
		"release 0.8 has loaded logs": {removed: []string{token}, added: []string{session}, wantRefusal: true},
		"release 0.8 has registered":  {removed: []string{token}, added: []string{extents}, wantRefusal: true},
		"release 0.8 has stopped":     {removed: []string{token}, added: []string{marker}, wantRefusal: true},
		"the guard is a file":         {removed: []string{token, guard}, added: []string{guard}, wantRefusal: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			log := m.createLog("t-0")
			m.append(log, "one")
			m.powerOff()
			for _, path := range c.removed {
				m.remove(path)
			}
			for _, path := range c.added {
				m.store(path, "")
			}
			if c.wantRefusal {
				m.wantRefusal(token)
				m.wantSegment(log, 0, "")
				m.remove(guard)
				m.store(token, "") // as the message says
			}
			check(t, CheckCurrent(m.options()))
			m.start()
			m.wantSegment(log, 0, "one")
			m.wantWhole(Synced{"t-0": 3})
		})
	}
}

// wantRefusal checks that two starts refuse, name the token, and change nothing.
func (m *machine) wantRefusal(token string) {
	m.t.Helper()
	noChange := func(op errfs.Op, name string) error {
		if op.Changes() {
			m.t.Errorf("a start that refuses has done %s on %s", op, name)
		}
		return nil
	}
	m.intercept = noChange
	defer func() { m.intercept = nil }()
	for _, err := range []error{m.tryStart(), CheckCurrent(m.options()), m.tryStart()} {
		doubt, isDoubt := errors.AsType[*MissingTokenError](err)
		if !isDoubt || doubt.Token != token {
			m.t.Fatalf("the start returns %v", err)
		}
	}
}

func TestEmptyJournalNeedsNoProof(t *testing.T) {
	m := newMachine(t)
	m.append(m.createLog("t-0"), "one")
	check(t, m.age())
	m.powerOff()
	m.remove(m.o.tokenPath())
	m.remove(m.o.guardPath())
	m.start()
}

func TestJournalFollowsItsTokenWhenTheDirectoryGetsAnotherID(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.powerOff()
	token := m.o.tokenPath()
	m.dirID[0] ^= 0x80
	m.remove(m.o.guardPath())
	m.remove(token)
	m.store(new(m.options()).tokenPath(), "") // the new id's token says nothing about these files
	m.wantRefusal(token)
	m.store(token, "")
	m.start()
	m.wantSegment(log, 0, "one")
}

func TestCheckpointRestoresWhatAnOperatorHasRemoved(t *testing.T) {
	for i := range 4 {
		m := newPacedMachine(t, smallPace)
		log := m.createLog("t-0")
		m.append(log, "one")
		m.remove([]string{m.o.filePath(0), m.o.filePath(1), m.o.tokenPath(), m.o.guardPath()}[i])
		m.append(log, "two")
		check(t, m.Checkpoint(t.Context()))
		cut := m.fork(nil)
		if !cut.exists(m.o.tokenPath()) || !cut.exists(m.o.guardPath()) {
			t.Errorf("case %d: the token or the guard is not back", i)
		}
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
	if !m.exists(m.o.tokenPath()) || !m.exists(m.o.guardPath()) {
		t.Error("the token or the guard is lost")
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
