package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/api"
	"weir/internal/base/clock"
	"weir/internal/base/clockguard"
	"weir/internal/base/vfs"
	"weir/internal/base/vfs/errfs"
	"weir/internal/base/vfs/memfs"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/lifecycle"
	"weir/internal/metadata/liveness"
	"weir/internal/metadata/metalog"
	"weir/internal/metadata/quorum"
	"weir/internal/protocol/uuid"
	"weir/internal/replication"
	"weir/internal/replication/isr"
	"weir/internal/replication/watchdog"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/dirs"
	sequences "weir/internal/storage/producer"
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
	identityFlipped, metadataFlipped bool // see fixRefusedStart
	cut                              bool // the process is dead, although its step may go on: see intercept
	guard                            *clockguard.Guard
	background                       *background
	cleaned                          checkpoint.Offsets // the highest checkpoints that its cleaners have ever set

	up, starting bool
	run          int // counts processes
	pausedUntil  time.Time
	wake         time.Time // when poll is planned next

	// Of the process.
	dirs         *dirs.Set
	log          *metalog.Log
	q            *quorum.Node
	replicas     *replication.Manager
	tasks        tasks
	coordinators *coordinators // nil without workers or a share group
	tiering      tiering
	mirroring    mirroring
	member       *lifecycle.Lifecycle
	watchdog     *watchdog.Watchdog
	observed     *watchdog.FS
	monitor      *liveness.Monitor
	writer       *task // has just begun a request that a coordinator writes for
	stopping     bool
	unprobed     bool // the last request for its log ends has had no response, or it could not follow the metadata
	clock        *processClock
	handlers     map[kmsg.Key]api.Handler
	meta         *metaCheck
	copying      map[laneKey]*copying
	altering     *alteration
	alterAt      time.Time
	upkeepAt     time.Time
	chores       int
	failed       error // of its only log directory: it stops
	faulty       bool  // its disk was made to fail
	dark         bool  // because power goes
	doomed       int   // counts as run: the process that says nothing to its quorum any more and dies
	lost         map[string]int64
}

// copying is the conversation of one fetcher.
type copying struct{ call *call }

// alteration is an AlterPartition under way.
type alteration struct {
	call *call
	of   map[image.PartitionID]bool
}

func newNode(w *World, id int32) (*node, error) {
	n := &node{w: w, id: id, logger: w.logger.With("node", id), wall: &clock.Skewed{Clock: w.clock}, lost: map[string]int64{}}
	n.tasks.idle = &w.idle
	return n, n.format()
}

func (n *node) fs() vfs.FS { return n.errfs }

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
	n.cut, n.dirs = false, nil
	n.clock = &processClock{tasks: &n.tasks, n: n, run: n.run}
	n.errfs.Set()
	n.faulty = false
	n.copying, n.stopping, n.altering, n.failed = map[laneKey]*copying{}, false, nil, nil
	n.alterAt, n.upkeepAt, n.wake = w.clock.Now(), w.clock.Now(), time.Time{}
	if err := n.open(); err != nil || n.cut {
		n.failStart(err)
		return
	}
	n.up = true
	n.compareLost()
	w.check.started(n)
	w.touch(n)
}

// openDirs opens the logs. In a storage run it leaves those that need recovery to a task, as package broker does.
func (n *node) openDirs() (recovering bool, err error) {
	w := n.w
	n.observed = watchdog.Observe(n.fs(), append([]string{logDir}, n.logDirs()...)...)
	n.dirs, err = dirs.Open(dirs.Options{
		FS: n.observed, LogDirs: n.logDirs(), MetadataDir: logDir, NodeID: n.id, RecoveryThreads: 1, Sequential: true, Cores: w.set.Cores,
		Clock: n.wall, Rand: w.random().Split(), Logger: n.logger,
		Log: func(checkpoint.TopicPartition) storage.Options {
			return storage.Options{Config: w.topic, Buffers: w.buffers, Rand: w.dice.Split(), Producer: sequences.Config{ExpirationMs: 1 << 40, MaxTxnTimeoutMs: 900_000}}
		},
		Offline: n.dirOffline, ReserveBytes: logReserveBytes, Full: n.observed.NoteFull,
		Loaded: func(p checkpoint.TopicPartition) {
			if n.up {
				n.replicas.Loaded(p)
			}
		},
	})
	if err != nil {
		return false, err
	}
	if n.dirs.Find() && w.set.Storage {
		return true, nil
	}
	if err := n.dirs.Load(context.Background()); err != nil {
		return false, err
	}
	if f := n.dirs.Failures(); len(f) > 0 && !w.set.Storage {
		return false, fmt.Errorf("%s: %w", f[0].Path, f[0].Err)
	}
	return false, nil
}

func (n *node) open() error {
	w := n.w
	n.guard = clockguard.New(clockguard.Options{NodeID: n.id, Clock: n.wall, Logger: n.logger})
	recovering, err := n.openDirs()
	if err != nil {
		return err
	}
	previous := n.dirs.Verdict().PreviousEpoch
	if err := n.openQuorum(); err != nil {
		return err
	}
	o := replication.Options{
		NodeID: n.id, FS: n.fs(), Dirs: n.dirs, Clock: n.wall, Logger: n.logger, Buffers: w.batches, Static: w.static,
		MaxLag: w.timeout(lagMs, 30_000), Epoch: func() int64 { return n.member.Epoch() }, Stepped: true, DeletionTime: n.guard.DeletionTime,
		Controller: controllerLink{n},
		Contact:    func(id int32) isr.Contact { return n.watchdog.Contact(id) },
		Fetch:      replication.FetchSettings{Fetchers: 1, MaxWait: fetchWaitMs * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMax: 1 << 20, Backoff: 40 * time.Millisecond},
	}
	o.Cores, o.Fetch.MaxBytesGrows = w.set.Cores, w.set.Cores > 1 // a limit that the operator has set keeps one fetcher
	if w.set.Storage {
		o.Clock, o.Connect = n.clock, n.connectForRepair
		o.Pace = replication.Pace{Speedup: speedup, MoveChunk: 300, MovePause: 20 * time.Millisecond}
		if w.set.Tiered { // a move must be faster than the writes to the metadata topic, which reach 11 KB/s
			o.Pace.MoveChunk = 900
		}
		o.Fetch.PartitionMax = oneOf[int32](w.random(), 400, 1<<20)
	}
	if w.set.coordinated() || w.set.Mirrored {
		n.coordinators = n.openCoordinators()
		o.Leaderships = n.coordinators
	}
	n.q.Subscribe(watcher{n})
	if w.set.Tiered {
		n.openTiering(&o)
	}
	if w.set.Mirrored {
		n.openMirroring(&o)
	}
	n.replicas = replication.New(o)
	n.q.Subscribe(n.replicas)
	if n.coordinators != nil {
		n.q.Subscribe(n.coordinators.shareState)
		n.q.Subscribe(n.coordinators.groups)
	}
	if w.set.Mirrored {
		n.q.Subscribe(n.mirroring.links)
	}
	n.openWatchdog()
	n.openHandlers()
	n.join(previous)
	n.startMonitor()
	if w.set.Storage {
		n.startBackground(recovering)
	}
	return nil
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
	next, err := n.q.Poll()
	if err == nil {
		err = n.failed
	}
	if err == nil {
		n.meta.started = true
		n.tasks.step()
		n.stepFetchers()
		n.stepAlter()
		n.upkeep()
		if n.tasks.step() { // the high watermark has moved
			w.touch(n)
		}
		err = n.failed
	}
	if err != nil {
		n.die(err)
		return
	}
	w.check.node(n)
	n.wakeAt(next)
}

// die is a process that stops because its disk fails, or because it has met another metadata history.
func (n *node) die(err error) {
	w := n.w
	if w.check.fork.explains(err) {
		n.logger.Info("- stops", "err", err)
		n.kill(false)
		return
	}
	if w.set.Storage && (n.cut || n.hasDeadVolume() || n.fixRefusedStart(err)) {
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

func (n *node) stepFetchers() {
	for _, x := range n.replicas.Fetchers() {
		key := laneKey{n.id, x.Leader(), numbered(copyKind, x.Slot())}
		c := n.copying[key]
		if c == nil {
			c = &copying{}
			n.copying[key] = c
		}
		if c.call != nil && !c.call.done {
			continue
		}
		req, at := x.Next()
		if req == nil {
			if !at.IsZero() {
				n.wakeAt(at)
			}
			continue
		}
		if x.Slot() > 0 {
			n.w.count.ExtraFetches++
		}
		c.call = n.w.request(key, req, func(a answer, err error) {
			c.call = nil
			if err != nil {
				x.Lost(err)
				return
			}
			n.countFetch(req, a.res)
			x.Answered(a.res)
		})
	}
}

func (n *node) countFetch(req kmsg.Request, res kmsg.Response) {
	f, ok := res.(*kmsg.FetchResponse)
	if !ok {
		return
	}
	if req.(*kmsg.FetchRequest).SessionEpoch > 0 && f.ErrorCode == 0 {
		n.w.count.Incremental++
	}
	for _, t := range f.Topics {
		for _, p := range t.Partitions {
			if p.DivergingEpoch.EndOffset >= 0 {
				n.w.count.Truncations++
			}
		}
	}
}

// control asks the active controller; then gets nil when there was no answer.
func (n *node) control(kind string, req kmsg.Request, then func(kmsg.Response)) *call {
	leader := n.q.Leader().ID
	if leader == kraft.None {
		n.w.after(20*time.Millisecond, func() {
			if n.up {
				n.w.touch(n)
			}
		})
		then(nil)
		return nil
	}
	return n.w.ask(laneKey{n.id, leader, kind}, func(dst *node, reply func(any)) { dst.serveController(req, reply) }, func(res any, err error) {
		r, _ := res.(kmsg.Response)
		if r != nil {
			n.monitor.ControllerResponded(leader)
		}
		then(r)
	})
}

// askBroker carries a request of this node's controller to a broker.
func (n *node) askBroker(b *image.Broker, req kmsg.Request, done func(kmsg.Response, error)) {
	to := n.w.node(b.ID)
	if req.Key() == int16(kmsg.DescribeLogDirs) {
		n.w.request(laneKey{n.id, b.ID, "survey"}, overWire(req), func(a answer, err error) { done(a.res, err) })
		return
	}
	to.unprobed = true
	n.w.request(laneKey{n.id, b.ID, "probe"}, overWire(req), func(a answer, err error) {
		to.unprobed = err != nil || lacksMetadata(a.res)
		done(a.res, err)
	})
}

// lacksMetadata reports whether a broker cannot tell its log ends because it does not know the leader epoch yet.
func lacksMetadata(res kmsg.Response) bool {
	if r, ok := res.(*kmsg.ListOffsetsResponse); ok {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == kerr.UnknownLeaderEpoch.Code {
					return true
				}
			}
		}
	}
	return false
}

func (n *node) stepAlter() {
	w := n.w
	if n.altering != nil && n.altering.call != nil && !n.altering.call.done {
		return
	}
	if w.clock.Now().Before(n.alterAt) {
		n.wakeAt(n.alterAt)
		return
	}
	n.altering = nil
	req, sweep := n.replicas.NextAlter()
	n.wakeAt(sweep)
	if req == nil {
		return
	}
	w.checkProposal(n, req)
	a := &alteration{of: map[image.PartitionID]bool{}}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			a.of[image.PartitionID{Topic: t.TopicID, Partition: p.Partition}] = true
		}
	}
	n.altering = a
	a.call = n.control("alter", req, func(res kmsg.Response) {
		n.altering = nil
		r, ok := res.(*kmsg.AlterPartitionResponse)
		if !ok {
			n.alterAt = w.clock.Now().Add(retryAlterMs * time.Millisecond)
			n.wakeAt(n.alterAt)
			return
		}
		n.replicas.Altered(r)
	})
}

// upkeep does what the tickers of a broker do.
func (n *node) upkeep() {
	now := n.wall.Now()
	if now.Before(n.upkeepAt) {
		n.wakeAt(n.upkeepAt)
		return
	}
	n.upkeepAt = now.Add(upkeepMs * time.Millisecond)
	n.wakeAt(n.upkeepAt)
	if err := n.replicas.CheckIdle(); err != nil {
		n.w.fail("node %d: %v", n.id, err)
	}
	n.replicas.Tick(now)
	n.q.CheckClock()
	if n.chores++; n.w.set.Storage {
		n.maintainLogs()
		return
	}
	err := n.dirs.WriteHighWatermarks()
	if n.chores%4 == 0 && err == nil {
		err = n.dirs.WriteRecoveryPoints()
	}
	if n.chores%3 == 0 && (n.w.set.Deletes || slices.ContainsFunc(n.w.nodes, (*node).hasFullDisk)) {
		n.replicas.Retain(n.replicas.DeletionTime())
		err = errors.Join(err, n.dirs.WriteLogStarts())
	}
	if err != nil && n.failed == nil && !n.faulty {
		n.w.fail("node %d: checkpoint: %v", n.id, err)
	}
}
