package journal

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
)

// fault fails one file operation.
type fault struct {
	m      *machine
	before int // operations
	err    error
	op     errfs.Op // once it has struck
	path   string
}

func (f *fault) intercept(op errfs.Op, path string) error {
	// The journal can do without these.
	if op == errfs.Close || op == errfs.ModTime || op == errfs.Free {
		return nil
	}
	if op == errfs.Read && f.m.read(path) == "" {
		return nil
	}
	f.before--
	if f.before != -1 {
		return nil
	}
	f.op, f.path = op, path
	if op == errfs.Sync && f.m.exists(path) {
		check(f.m.t, f.m.disk.FailWriteback(path))
	}
	return f.err
}

// sweep runs a test once for each file operation in it, which then fails.
func sweep(t *testing.T, err error, test func(t *testing.T, f *fault)) {
	for n := 0; !t.Failed(); n++ {
		f := &fault{before: n, err: err}
		test(t, f)
		if t.Failed() {
			t.Logf("at operation %d: %s %s: %v", n, f.op, f.path, err)
		}
		if f.op == "" {
			return
		}
	}
}

// life takes a journal through all that it can do.
type life struct {
	*machine
	logs   []*lossyLog
	voided *lossyLog // must stay empty from the time at which it is set
	errs   error
}

func newLife(t *testing.T) *life {
	m := newPacedMachine(t, smallPace)
	m.Stop()
	return &life{machine: m, logs: []*lossyLog{m.createLog("t-0"), m.createLog("t-1")}}
}

func (l *life) note(err error) { l.errs = errors.Join(l.errs, err) }

func (l *life) run() {
	a, b, deleted := l.logs[0], l.logs[1], l.createLog("t-2")
	l.append(a, "one")
	l.append(deleted, "two")
	b.text = "three"
	b.syncItself(5)
	l.NoteSynced(b)
	a.roll()
	l.append(a, bulk)
	l.append(b, "four")
	l.Retire(deleted)
	err := l.AwaitVoids()
	if err == nil {
		l.voided = deleted
	}
	l.note(err)
	deleted.onFlush = func(int64, bool) error { return ErrGivenUp }
	l.note(l.Checkpoint(l.t.Context()))
	l.append(b, bulk)
	l.append(a, "five") // reuses the first file
	l.note(l.age())
	l.note(l.age())
	l.append(a, "six")
}

func (l *life) checkAfterPowerCut(cut *machine) {
	l.t.Helper()
	cut.start()
	cut.wantDurable(l.logs...)
	if l.voided != nil {
		cut.wantSegment(l.voided, 0, "")
	}
	if cut.isIncomplete && l.logs[0].durable > 0 {
		l.t.Error("the start does not trust the journal")
	}
}

func TestPowerCutAtAnyStepKeepsWhatCountsAsDurable(t *testing.T) {
	l, dice := newLife(t), rng.New(1)
	l.intercept = func(op errfs.Op, path string) error {
		if !op.Changes() || t.Failed() {
			return nil
		}
		l.checkAfterPowerCut(l.fork(nil))
		for range 8 {
			l.checkAfterPowerCut(l.fork(dice))
		}
		if t.Failed() {
			t.Log("before", op, path)
		}
		return nil
	}
	l.start()
	l.run()
	check(t, l.errs)
	l.cutPower()
	for _, log := range l.logs {
		if log.durable != int64(len(log.text)) {
			t.Errorf("the journal has declined records of %s", log.folder)
		}
	}
}

func TestEveryDiskErrorIsReportedAndLosesNothing(t *testing.T) {
	sweep(t, syscall.EIO, func(t *testing.T, f *fault) {
		l := newLife(t)
		l.start()
		f.m, l.faults.Intercept = l.machine, f.intercept
		l.run()
		if err := errors.Join(l.errs, l.Err()); errors.Is(err, syscall.EIO) != (f.op != "") {
			t.Errorf("the journal reports %v", err)
		}
		if strings.Contains(f.path, FilePrefix) && l.Err() == nil {
			t.Error("the journal goes on using its failed file")
		}
		l.powerOff()
		l.checkAfterPowerCut(l.fork(nil))
	})
}

func TestShortageOnlyDelaysTheJournal(t *testing.T) {
	for _, shortage := range []error{syscall.ENOSPC, syscall.EMFILE} {
		sweep(t, shortage, func(t *testing.T, f *fault) {
			l := newLife(t)
			l.start()
			f.m, l.faults.Intercept = l.machine, func(op errfs.Op, path string) error {
				opens := op == errfs.Open || op == errfs.Create || op == errfs.SyncDir
				takesSpace := op == errfs.Create || op == errfs.Write || op == errfs.Mkdir || op == errfs.Rename
				if errors.Is(shortage, syscall.EMFILE) && opens || errors.Is(shortage, syscall.ENOSPC) && takesSpace {
					return f.intercept(op, path)
				}
				return nil
			}
			l.run()
			l.faults.Intercept = nil
			l.checkAfterPowerCut(l.fork(nil))
			check(t, errors.Join(l.Err(), l.AwaitVoids(), l.age()))
			l.append(l.logs[0], "seven")
			if log := l.logs[0]; log.durable != int64(len(log.text)) {
				t.Error("the journal goes on declining records")
			}
			l.checkAfterPowerCut(l.fork(nil))
		})
	}
}

func TestFailedRestorationIsReportedOrRepeated(t *testing.T) {
	for _, cause := range []error{syscall.EIO, syscall.EMFILE} {
		sweep(t, cause, func(t *testing.T, f *fault) {
			m := newMachine(t)
			log := m.createLog("t-0")
			m.append(log, "one")
			m.store(metadataSegment, "")
			m.remove(m.w.active.path)
			m.remove(m.o.tokenPath())
			f.m, m.faults.Intercept = m, func(op errfs.Op, path string) error {
				if errors.Is(cause, syscall.EMFILE) && op != errfs.Create {
					return nil
				}
				return f.intercept(op, path)
			}
			err := m.Checkpoint(t.Context())
			m.faults.Intercept = nil
			if f.op != "" && errors.Is(cause, syscall.EIO) {
				if !errors.Is(err, cause) {
					t.Errorf("the checkpoint returns %v", err)
				}
				return
			}
			check(t, errors.Join(err, m.Checkpoint(t.Context())))
			m.cutPower()
			m.wantDurable(log)
		})
	}
}

// The next start follows at once, so the page cache still has what the failed one has written.
func TestStartThatFailsAtAnyStepCanBeRepeated(t *testing.T) {
	m := newPacedMachine(t, smallPace)
	damaged, rolled, young := m.createLog("t-0"), m.createLog("t-1"), m.newLog("t-2")
	first := buildBatch("one")
	m.append(damaged, first)
	m.store(damaged.path(0), breakBatch(first))
	m.append(rolled, "two")
	m.w.active.sealed = true
	rolled.roll()
	m.append(rolled, "three")
	m.append(young, "four")
	m.remove(m.o.tokenPath()) // so that the start stores it
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		sweep(t, cause, func(t *testing.T, f *fault) {
			f.m = m.fork(nil)
			f.m.intercept = f.intercept
			err := f.m.tryStart()
			mustFail := errors.Is(cause, syscall.EIO) && f.op != ""
			if mustFail && !errors.Is(err, cause) || f.op == "" && err != nil || f.m.isIncomplete {
				t.Errorf("the start returns %v; incomplete: %t", err, f.m.isIncomplete)
			}
			if errors.Is(cause, syscall.ENOSPC) && f.op == errfs.Write && err != nil {
				t.Errorf("a full disk has failed the start: %v", err)
			}
			if err == nil {
				f.m.Stop()
			}
			f.m.intercept = nil
			for _, next := range []*machine{f.m.fork(nil), f.m} {
				next.start()
				if next.isIncomplete {
					t.Error("the next start does not trust the journal")
				}
				next.settle()
				next.powerOff()
				next.wantDurable(damaged, rolled, young)
			}
		})
	}
}

func TestNoFailedSyncOfANameOrALogPassesForAShortage(t *testing.T) {
	for name, call := range map[string]func(*machine, *lossyLog) error{
		"retired": func(m *machine, log *lossyLog) error {
			m.Retire(log)
			return m.AwaitVoids()
		},
		"restored": func(m *machine, _ *lossyLog) error {
			m.remove(m.w.active.path)
			return m.Checkpoint(t.Context())
		},
		"given up": func(m *machine, log *lossyLog) error {
			m.write(log.path(0), "one")
			log.onFlush = func(int64, bool) error { return ErrGivenUp }
			m.faults.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Err: syscall.ENOSPC})
			return m.age()
		},
	} {
		m := newMachine(t)
		log := m.createLog("t-0")
		m.append(log, "one")
		m.faults.Set(errfs.Rule{Op: errfs.SyncDir, Err: syscall.ENOSPC})
		if err := call(m, log); err == nil || isShortage(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestVoidThatArrivesDuringARefusedRoundIsKept(t *testing.T) {
	m := newMachine(t)
	first, second := m.createLog("t-0"), m.createLog("t-1")
	m.append(first, "one")
	m.append(second, "two")
	m.Retire(first)
	m.faults.Set(errfs.Rule{Op: errfs.Write, Count: 1, Err: syscall.ENOSPC, Before: func() { m.Retire(second) }})
	m.Sync(nil)
	check(t, m.AwaitVoids())
	m.cutPower()
	m.wantWhole(Synced{})
}
