package sim

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metadata/liveness"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/replication"
	"weir/internal/node/replication/watchdog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/cleaner"
	"weir/internal/node/storage/dirs"
)

const (
	clusterID = "4L6g3nShT-eMCtK--X86sw"
	logDir    = "/d"
)

func dirOf(id int32) uuid.UUID { return uuid.UUID{0: 7, 15: byte(id)} }

// unlocked is a disk whose locks end with the process, which here nobody tells it.
type unlocked struct{ vfs.FS }

type noLock struct{}

func (noLock) Close() error { return nil }

// Lock implements vfs.FS.
func (unlocked) Lock(string) (io.Closer, error) { return noLock{}, nil }

// node is one machine and the process that runs on it, or does not.
type node struct {
	w      *World
	id     int32
	disk   *memfs.FS
	backup *memfs.FS
	wall   *clock.Skewed
	errfs  *errfs.FS
	logger *slog.Logger

	volumes  []*volume
	shortage *shortage // nil unless a disk is full, or about to be
	// Of a storage run.
	saved                            *backup
	tripwire                         *tripwire
	beforeStart                      []func()
	identityFlipped, metadataFlipped bool               // see fixRefusedStart
	cut                              bool               // the process is dead, although its step may go on: see intercept
	cleaned                          checkpoint.Offsets // the highest checkpoints that its cleaners have ever set

	up, starting  bool
	flippedFiles  []string
	cancellations int // of the planned starts
	run           int // counts processes
	pausedUntil   time.Time
	wake          time.Time // when poll is planned next

	unprobed bool // the last request for its log ends has had no response, or it could not follow the metadata
	faulty   bool // its disk was made to fail
	dark     bool // because power goes
	doomed   int  // counts as run: the process that says nothing to its quorum any more and dies
	lost     map[string]int64

	properties string // from which static was loaded
	static     *config.Static

	tasks tasks
	process
	parts
}

// process is the state of one run of the broker.
type process struct {
	clock      *processClock
	servers    map[int]*server    // by port
	terminate  context.CancelFunc // as SIGTERM does
	broker     *broker.Broker     // nil until Start has returned
	stopping   bool               // terminate was called
	partFailed bool
	exited     bool
	exitErr    error
	writer     *task               // has just begun a request that a coordinator writes for
	altering   []image.PartitionID // in the AlterPartition that is under way
}

// parts are what the checks read of the latest broker.
type parts struct {
	dirs     *dirs.Set
	log      *metalog.Log
	q        *quorum.Node
	replicas *replication.Manager
	cleaner  *cleaner.Cleaner // nil once its work is counted
	member   *lifecycle.Lifecycle
	watchdog *watchdog.Watchdog
	monitor  *liveness.Monitor
	guard    *clockguard.Guard
	mirrors  func(*image.Topic) any // its report on a mirror topic
	meta     *metaCheck
	ended    <-chan struct{} // closed when its tasks are to end
}

func newNode(w *World, id int32) (*node, error) {
	n := &node{w: w, id: id, logger: w.logger.With("node", id), wall: &clock.Skewed{Clock: w.clock}, lost: map[string]int64{}}
	n.tasks.idle, n.tasks.halted = &w.idle, &n.cut
	n.tasks.failure = &w.err
	return n, n.format()
}

// start starts a process on what stands on the disk.
func (n *node) start() {
	w := n.w
	n.starting = false
	if n.up {
		return
	}
	if w.set.Damage && w.admin.ready && !w.healed && w.dice.IntN(3) == 0 {
		n.damage()
	}
	n.prepareStart()
	n.fitDisk()
	n.run++
	n.cut, n.faulty, n.dirs, n.wake = false, false, nil, time.Time{}
	n.errfs.Set()
	ctx, terminate := context.WithCancel(context.Background())
	n.process = process{clock: &processClock{tasks: &n.tasks, n: n, run: n.run}, servers: map[int]*server{}, terminate: terminate}
	n.tasks.begin(func() { n.exitErr, n.exited = n.runBroker(ctx), true })
	if n.dirs == nil || n.cut { // Start builds all parts before it first waits
		n.tasks.step()
		n.failStart(n.exitErr)
		return
	}
	n.up = true
	n.tasks.Go(n.checkPeriodically)
	w.check.started(n)
	w.touch(n)
}

// runBroker is the main function of a process.
func (n *node) runBroker(ctx context.Context) error {
	static, roles, err := n.loadConfig()
	if err != nil {
		return err
	}
	n.broker, err = broker.Start(ctx, broker.Options{
		Static: static, Node: roles, FS: n.errfs, Clock: n.clock, Loggers: n.newLoggers(), OpenFiles: 10_000, Cores: n.w.set.Cores,
		Environment: broker.Environment{
			Rand: n.w.random().Split().Split, Dial: n.dial, Listen: n.listen, Inspect: n.inspect,
			Adjust: func(options any) {
				n.scaleDown(options)
				n.delayDisks(options)
				n.addChecks(options)
			},
		},
	})
	if err != nil {
		return err
	}
	clock.Wait(ctx, n.clock, n.broker.Failed())
	ctx, cancel := clock.WithTimeout(context.Background(), n.clock, 3*sessionMs*time.Millisecond)
	defer cancel()
	return n.broker.Shutdown(ctx)
}

// shutDown begins a controlled shutdown, or interrupts a start.
func (n *node) shutDown() {
	if n.up && !n.stopping {
		n.logger.Info("- stopping")
		n.stopping = true
		n.terminate()
		n.w.touch(n)
	}
}

// isRunning reports whether the broker's tasks run.
func (n *node) isRunning() bool {
	select {
	case <-n.ended:
		return false
	default:
		return n.up
	}
}

// serving reports whether the broker is unfenced and stays.
func (n *node) serving() bool {
	return n.isRunning() && n.broker != nil && !n.stopping && n.member.Phase() == lifecycle.Running
}

// wakeAt sees to it that the node is polled at t.
func (n *node) wakeAt(t time.Time) {
	w := n.w
	if now := w.clock.Now(); t.Before(now) {
		t = now
	}
	if !n.wake.IsZero() && !n.wake.After(t) && !n.wake.Before(w.clock.Now()) {
		return
	}
	n.wake = t
	run := n.run
	w.at(t, func() {
		if n.run == run && n.wake.Equal(t) {
			n.wake = time.Time{}
			w.touch(n)
		}
	})
}

// poll lets the process do everything that is due.
func (n *node) poll() {
	w := n.w
	if !n.up {
		return
	}
	if n.cut {
		n.die(errPowerOff)
		return
	}
	if n.pausedUntil.After(w.clock.Now()) {
		n.wakeAt(n.pausedUntil)
		return
	}
	w.count.Steps++
	n.tasks.step()
	switch {
	case n.cut:
		n.die(errPowerOff)
	case n.exited && n.stopping && n.exitedCleanly():
		n.leave()
	case n.exited:
		n.die(n.exitErr)
	default:
		if !n.meta.started {
			n.meta.started = true
			n.checkLoaded()
		}
		w.check.node(n)
	}
}

// checkLoaded follows the first step of a process. Outside storage runs, that has opened every log.
func (n *node) checkLoaded() {
	n.compareLost()
	if f := n.dirs.Failures(); len(f) > 0 && !n.w.set.Storage {
		n.w.fail("node %d does not open %s: %v", n.id, f[0].Path, f[0].Err)
	}
}

// exitedCleanly reports whether each step of a requested stop has succeeded, or has failed on a troubled log directory.
func (n *node) exitedCleanly() bool {
	steps := splitJoined(n.exitErr)
	if n.broker == nil { // Start joins its own error with that of its stop
		if !errors.Is(steps[0], context.Canceled) {
			return false
		}
		steps = splitJoined(cmp.Or(steps[1:]...))
	}
	return !n.partFailed && !slices.ContainsFunc(steps, func(err error) bool {
		excused := n.faulty || n.diskTrouble() || storage.Transient(err) || n.metDamage(err)
		return !excused || namesFile(err, metalog.PartitionDir)
	})
}

// splitJoined undoes errors.Join.
func splitJoined(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	return slices.DeleteFunc([]error{err}, func(e error) bool { return e == nil })
}

// die is a process that stops because its disk fails, or because it has met another metadata history.
func (n *node) die(err error) {
	w := n.w
	if w.check.fork.explains(err) {
		n.logger.Info("- stops", "err", err)
		n.kill(false)
		return
	}
	if w.set.Storage && (n.cut || n.hasDeadVolume() || n.takesFlipForLostWrite(err) || n.fixRefusedStart(err)) {
		n.halt(n.cut && n.dark, n.downtime())
		return
	}
	if !n.faulty {
		w.fail("node %d stops: %v", n.id, err)
		return
	}
	w.count.Disks++
	n.kill(n.dark && w.mayLosePower(n))
	n.restartIn(w.between(0, 200))
}
