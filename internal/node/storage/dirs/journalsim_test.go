package dirs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
	"weir/test/harness/testseed"
)

// TestJournalSimulation runs one node's directories, with flush.messages=1, through random work (journalsteps_test.go)
// and faults at any file operation (journalfaults_test.go). Each start is compared with a model (journalmodel_test.go).
// A seed always gives the same run. With WEIR_SEEDS=1, a failure prints all steps.
func TestJournalSimulation(t *testing.T) {
	seeds, counts := testseed.List(t, testseed.Scale(20, 100)), map[string]int{}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSimulation(t, seed, counts)
			s.verbose = len(seeds) == 1
			s.run()
		})
	}
	t.Log(counts)
	for _, event := range []string{
		"journaled", "declined", "wrapped", "overlap", "refused", "kill", "power cut", "fault in a start",
		"failed sync", "vouched", "lost and not vouched", "other program", "damage", "compacted", "moved", "same id",
		"erased", "replaced folder", "tidied", "tidied after a crash", "doubted",
		"postponed", "in place",
		"closed for lack of space", "crash before the sync",
	} {
		if len(seeds) >= 100 && counts[event] == 0 {
			t.Errorf("no seed has had the event %q", event)
		}
	}
}

const (
	simSteps      = 150
	simEpoch      = 7
	checkpointAge = time.Minute
	volumeBytes   = 1 << 30
)

type simulation struct {
	*node
	seed    uint64
	verbose bool
	dice    *rng.Source
	counts  map[string]int
	tasks   *taskClock
	config  *config.Topic
	buffers *segment.Buffers
	pace    journal.Pace
	steps   []func() // some repeat, and some are left out

	longPause time.Duration // between checkpoints; if it is short, files fill before they are old

	parts     []*modelPartition
	mustVouch bool
	unmarked  bool // this start has removed a flush mark
	serial    int

	faults
	overlaps bool // other work may run within the current step
}

// taskClock runs background work in the caller's goroutine, when that waits for it.
type taskClock struct {
	*clock.Manual
	queue []func()
}

func (c *taskClock) Go(f func()) { c.queue = append(c.queue, f) }

func (c *taskClock) Until(ready func() bool) {
	for !ready() {
		next := c.queue[0]
		c.queue = c.queue[1:]
		next()
	}
}

// watchedLog drops the messages of a run that is not verbose.
type watchedLog struct {
	slog.Handler
	s *simulation
}

func (w watchedLog) Handle(ctx context.Context, r slog.Record) error {
	if !w.s.verbose {
		return nil
	}
	return w.Handler.Handle(ctx, r)
}

func pick[T any](dice *rng.Source, from ...T) T { return from[dice.IntN(len(from))] }

func (s *simulation) oneIn(n int) bool { return s.dice.IntN(n) == 0 }

func newSimulation(t *testing.T, seed uint64, counts map[string]int) *simulation {
	s := &simulation{node: newNode(t), seed: seed, dice: rng.New(seed), counts: counts}
	s.tasks, s.buffers = &taskClock{Manual: s.clock}, segment.NewBuffers()
	s.config = s.options().Log(tp("t", 0)).Config
	s.config.FlushMessages, s.config.IndexIntervalBytes = 1, 512
	s.config.SegmentBytes = pick[int32](s.dice, 600, 3000, 1<<20)
	s.pace = journal.Pace{Bytes: pick[int64](s.dice, 1<<10, 2<<10, 4<<10, 64<<10), Age: checkpointAge}
	s.pace.ManyLogs, s.pace.LargeTail = 1, pick[int64](s.dice, 0, 0, 300)
	s.longPause = pick(s.dice, time.Second, checkpointAge/2)
	for i := range 1 + s.dice.IntN(4) {
		s.parts = append(s.parts, &modelPartition{name: tp("t", int32(i))})
	}
	s.steps, s.calm = s.drawSteps(), pick(s.dice, 8, 25, 60)
	s.require(s.disk.MkdirAll(simMetadataLog, 0o755))
	s.storeFile(filepath.Join(simMetadataLog, "00000000000000000000.log"), nil)
	return s
}

func (s *simulation) run() {
	s.restart(excuses{})
	for range simSteps {
		s.drawFault()
		pick(s.dice, s.steps...)()
		s.observe()
		if s.isBroken() {
			s.recoverFromFault()
		}
	}
	s.cutPower()
	s.restart(excuses{})
}

// restart starts the node until it is up, and checks what it finds.
func (s *simulation) restart(e excuses) {
	for {
		s.volumes = nil
		if e == (excuses{}) && s.oneIn(5) {
			s.fillDisks()
		}
		if !e.otherProgram && s.oneIn(3) {
			s.arm(s.dice.IntN(pick(s.dice, 12, 60)))
		}
		s.boot(&e)
		if !s.isBroken() {
			return
		}
		s.note("fault in a start")
		s.stopAfterFault()
	}
}

func (s *simulation) boot(e *excuses) {
	s.note("start")
	s.dead, s.syncFailed, s.refusedFile = false, false, ""
	s.unmarked = false
	s.fs = errfs.Wrap(memfs.Limited{FS: s.disk, VolumeOf: s.findVolume})
	s.fs.Intercept = s.intercept
	o := s.options()
	o.Clock, o.Rand, o.JournalPace, o.RecoveryThreads = s.tasks, s.dice.Split(), s.pace, 1
	o.Log = func(checkpoint.TopicPartition) storage.Options {
		return storage.Options{Config: s.config, Buffers: s.buffers}
	}
	o.Logger = slog.New(watchedLog{o.Logger.Handler(), s})
	set, err := Open(o)
	if !s.succeeded(err) {
		return
	}
	s.set = set
	err = set.Load(context.Background())
	if s.volumes != nil && err == nil {
		s.outlastShortage()
	}
	s.volumes = nil
	for _, d := range set.AllDirs() {
		err = errors.Join(err, set.Failure(d))
	}
	for _, f := range set.Failures() {
		err = errors.Join(err, f.Err)
	}
	if s.succeeded(err) {
		s.checkStart(*e)
		*e = excuses{}
		s.resume()
	}
	if s.unmarked && s.isBroken() { // only a complete start shows whether it had a reason
		s.mustVouch = false
	}
}

// outlastShortage follows a start on full disks. A log may stay closed until there is space, but must not be short.
func (s *simulation) outlastShortage() {
	for _, p := range s.parts {
		log, _ := s.set.Log(p.name)
		isLeaving := func(r modelRecord) bool { return r.leaving }
		isSettled := !p.mayComeBack && !p.moved && !slices.ContainsFunc(p.records, isLeaving)
		if log != nil && isSettled && !s.isBroken() && len(p.records) > 0 && log.LogEnd() < p.acked {
			s.fail("%s is open, but ends at %d, below %d", p.name, log.LogEnd(), p.acked)
		}
	}
	if len(s.set.Failures()) > 0 {
		s.note("closed for lack of space")
	}
	s.clock.Advance(pick(s.dice, time.Second, checkpointAge))
	for _, d := range s.set.Dirs() {
		d.CheckpointJournal(context.Background())
	}
	if s.oneIn(3) {
		s.dead = true
		return
	}
	s.freeSpace()
	s.clock.Advance(maxRetryPause)
	s.set.Tick(s.clock.Now())
}

// resume does what a broker does with the logs that it has found.
func (s *simulation) resume() {
	s.set.ForgetMissing()
	for _, p := range s.parts {
		if !s.succeeded(s.set.Delete(p.name, true)) {
			return
		}
		log, _ := s.set.Log(p.name)
		switch {
		case p.log != nil:
			log.Start(s.config, nil)
			if !s.succeeded(log.AssignTopicID(p.id)) || !s.succeeded(log.SyncRecords()) {
				return
			}
		case log != nil && !s.succeeded(s.set.Delete(p.name, false)):
			return
		}
	}
	// The checkpoints may still show a loss that this start has dealt with.
	if !s.mustVouch && !s.succeeded(errors.Join(s.set.WriteRecoveryPoints(), s.set.WriteHighWatermarks())) {
		return
	}
	s.set.MarkFlushed(simEpoch)
	s.mustVouch = s.mustVouch || !s.isBroken()
}

// succeeded reports whether a call has worked. Only a fault excuses an error.
func (s *simulation) succeeded(err error) bool {
	s.t.Helper()
	if err != nil {
		fmt.Fprintln(&s.log, "  error:", err)
	}
	switch {
	case s.isBroken():
		return false
	case s.volumes != nil && errors.Is(err, syscall.ENOSPC):
		s.note("refused")
		return false
	}
	s.require(err)
	return true
}

func (s *simulation) require(err error) {
	s.t.Helper()
	if err != nil {
		s.fail("%v", err)
	}
}

func (s *simulation) fail(format string, args ...any) {
	s.t.Helper()
	if s.verbose {
		s.t.Log(s.log.String())
	}
	s.t.Fatalf("seed %d (%+v): at step %d: %s", s.seed, s.pace, s.serial, fmt.Sprintf(format, args...))
}

func (s *simulation) note(event string, details ...any) {
	s.counts[event]++
	s.serial++
	if s.verbose {
		fmt.Fprintln(&s.log, s.serial, strings.ToUpper(event), details)
	}
}
