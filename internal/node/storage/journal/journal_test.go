package journal

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
)

// fakeLog gains one offset with each round. onRead runs inside that round.
type fakeLog struct {
	end, durable, flushed int64
	onRead, onFlush       func()
}

func (*fakeLog) Describe() (string, uuid.UUID, bool)      { return "t-0", uuid.UUID{1}, false }
func (*fakeLog) Classify() (string, bool)                 { return "t", false }
func (l *fakeLog) FindSynced() (base, end int64, ok bool) { return 0, l.flushed, true }
func (l *fakeLog) MarkDurable(end int64)                  { l.durable = end }

func (l *fakeLog) ReadTail(t *Tail) bool {
	if l.onRead != nil {
		l.onRead()
	}
	t.Runs, t.Bytes = append(t.Runs, Run{Pos: l.end, Len: 1}), append(t.Bytes, 'r')
	l.end++
	t.End = l.end
	return true
}

func (l *fakeLog) Flush(end int64, _ bool) error {
	if l.onFlush != nil {
		l.onFlush()
	}
	l.flushed = max(l.flushed, end)
	return nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openJournal(t *testing.T, c clock.Clock) *Journal {
	fsys := memfs.New()
	check(t, fsys.MkdirAll("/data", 0o755))
	j, _, err := Open(Options{
		FS: fsys, Dir: "/data", MetadataLog: "/data/metadata", Clock: c, Rand: rand.Reader,
		Logger:     slog.New(slog.DiscardHandler),
		Incomplete: func() error { return nil }, StoreRecoveryPoints: func() error { return nil },
	})
	check(t, err)
	t.Cleanup(j.Stop)
	return j
}

func TestLateCallerWaitsForTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := openJournal(t, clock.System{})
		release := make(chan struct{})
		slow, late := &fakeLog{onRead: func() { <-release }}, new(fakeLog)
		go j.Sync([]Log{slow})
		synctest.Wait()
		go j.Sync([]Log{late})
		synctest.Wait()
		close(release)
		synctest.Wait()
		if late.durable != 1 {
			t.Error("Sync has returned with a round that began before the call")
		}
	})
}

func TestCheckpointFlushesAllThatItReleases(t *testing.T) {
	now := clock.NewManual(time.Unix(1e9, 0))
	j, log := openJournal(t, now), new(fakeLog)
	j.Sync([]Log{log})
	j.NoteSynced(log) // with a lower offset than the journal holds
	j.Sync(nil)
	now.Advance(defaultCheckpointAge)
	check(t, j.Checkpoint(t.Context()))
	if log.flushed != 1 {
		t.Error("the record is neither in the journal nor synced")
	}
}

func TestFileTakesNoRecordsWhileItIsBeingErased(t *testing.T) {
	now := clock.NewManual(time.Unix(1e9, 0))
	j, log := openJournal(t, now), new(fakeLog)
	fill := func(next Log) {
		j.w.active.sealed = true
		j.Sync([]Log{next})
	}
	j.Sync([]Log{log})
	fill(log)
	check(t, j.Checkpoint(t.Context())) // releases the first file, whose bytes stay until it is old
	now.Advance(defaultCheckpointAge)
	j.o.StoreRecoveryPoints = func() error {
		fill(new(fakeLog))
		return nil
	}
	check(t, j.Checkpoint(t.Context()))
	j.o.StoreRecoveryPoints = func() error { return nil }
	for range 2 {
		now.Advance(defaultCheckpointAge)
		check(t, j.Checkpoint(t.Context()))
	}
	if log.flushed < log.durable {
		t.Errorf("%d records count as durable, but only %d were synced", log.durable, log.flushed)
	}
}

func TestCallersInLineShareOneRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := openJournal(t, clock.System{})
		release := make(chan struct{})
		go j.Sync([]Log{&fakeLog{onRead: func() { <-release }}})
		synctest.Wait()
		crowd := []*fakeLog{{}, {}, {}}
		for _, log := range slices.Concat(crowd, crowd) {
			go j.Sync([]Log{log})
		}
		synctest.Wait()
		if crowd[0].end > 0 {
			t.Error("two rounds run at once")
		}
		time.Sleep(time.Second)
		close(release)
		synctest.Wait()
		for _, log := range crowd {
			if log.end != 1 || log.durable != 1 {
				t.Errorf("a log was read %d times, and is durable up to %d", log.end, log.durable)
			}
		}
		if count, total := j.Waits(); count != 7 || total != 7*time.Second {
			t.Errorf("%d callers have waited for %v", count, total)
		}
	})
}

func TestStopFreesThoseWhoWaitForAHungRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := openJournal(t, clock.System{})
		release, results := make(chan struct{}), make(chan error, 2)
		hung := &fakeLog{onRead: func() { <-release }}
		go j.Sync([]Log{hung})
		synctest.Wait()
		go func() { results <- j.Void(hung, 1) }()
		go func() { results <- j.Create() }()
		synctest.Wait()
		j.Stop()
		for range 2 {
			if err := <-results; !errors.Is(err, ErrStopped) {
				t.Errorf("a waiting call returns %v", err)
			}
		}
		close(release) // the round still has its files
		synctest.Wait()
		if j.w.active != nil {
			t.Error("the files stay open")
		}
	})
}

func TestVoidAndRemoveWaitForARunningRound(t *testing.T) {
	for name, call := range map[string]func(*Journal, Log) error{
		"Void":   func(j *Journal, log Log) error { return j.Void(log, 1) },
		"Remove": func(j *Journal, _ Log) error { return j.Remove() },
	} {
		synctest.Test(t, func(t *testing.T) {
			j := openJournal(t, clock.System{})
			release, result := make(chan struct{}), make(chan error, 1)
			slow := &fakeLog{onRead: func() { <-release }}
			go j.Sync([]Log{slow})
			synctest.Wait()
			go func() { result <- call(j, slow) }()
			synctest.Wait()
			if len(result) > 0 {
				t.Errorf("%s returns while a round copies the log", name)
			}
			close(release)
			check(t, <-result)
		})
	}
}

func TestOnlyAFewLogsSyncThemselvesAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := openJournal(t, clock.System{})
		release, results := make(chan struct{}), make(chan error)
		var begun atomic.Int64
		for range 2 * MaxOwnSyncs {
			go func() {
				results <- j.SyncApart(func() error {
					begun.Add(1)
					<-release
					return syscall.EIO
				})
			}()
		}
		synctest.Wait()
		if begun.Load() != MaxOwnSyncs {
			t.Errorf("%d syncs have begun", begun.Load())
		}
		j.Sync([]Log{new(fakeLog)}) // does not wait for them
		close(release)
		for range 2 * MaxOwnSyncs {
			if err := <-results; !errors.Is(err, syscall.EIO) {
				t.Errorf("a failed sync returns %v", err)
			}
		}
		if count, _ := j.Waits(); count != 2*MaxOwnSyncs+1 {
			t.Errorf("%d waits are counted", count)
		}
	})
}
