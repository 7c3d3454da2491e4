// Package watchdog notices that a running node cannot do its work, because of a disk or a partial network cut, and
// hands that work to others. Package handover takes the decisions.
//
//	fs.go, disks.go   count file operations, and probe a disk on which one lingers
//	links.go          count fetches between brokers, and send keepalives
//	survey.go         finds the active controller and the healthy brokers
//	act.go            fences the broker or releases replicas, and undoes that
//	stalls.go         keeps a stalled directory from holding up the others
//	resign.go         gives up the leadership of the quorum
//	drain.go          hands over the leaderships of a drained broker
//	slowness.go       measures the followers and this node for package slowness
//
// A stuck write may hold the lock of any log, the metadata log included, and may block the logger. A handover therefore
// reads only atomics, the last image and the replicas' verdicts, and uses its own connections.
package watchdog

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/slowness"
	"weir/internal/node/replication/handover"
)

// Conn is a connection to another node.
type Conn interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	Close()
}

// Replicas is implemented by *replication.Manager.
type Replicas interface {
	TakeFetched() map[int32]bool
	Reconnect(leader int32)
	CheckISRs()
	SetStalled(dir uuid.UUID, stalled bool)
	Isolate(dirs []uuid.UUID)
	FindBlocker(id image.PartitionID) (dir uuid.UUID, found bool)
	MinISR(img *image.Image, topic string) int
	HandOver(ids []image.PartitionID) (withdrawn []image.PartitionID)
	TakeBack(id image.PartitionID)
	IsHandedOver(id image.PartitionID) bool
	ReportOverdueWaits()
}

// MetadataLog is implemented by *metalog.Log. Only ResignAvoiding may block.
type MetadataLog interface {
	Voters() (kraft.VoterSet, int16)
	Leader() kraft.LeaderAndEpoch
	HighWatermark() int64
	ResignAvoiding(epoch int32, avoided []int32)
}

// Options configures a Watchdog. None of its functions may block.
type Options struct {
	ClusterID   string
	NodeID      int32
	FS          *FS
	Dirs        []Dir
	Interval    time.Duration // of a tick
	DiskTimeout time.Duration // 0: only full disks are detected
	Image       func() *image.Image
	Log         MetadataLog
	Clock       clock.Clock
	Logger      *slog.Logger

	ConnectBroker     func(id int32) Conn
	ConnectController func(id int32) Conn

	// The rest is unset on a node that is only a controller.
	DetectCuts bool          // within seconds
	MaxLag     time.Duration // after which a cut between sites is detected in any case
	Replicas   Replicas
	Epoch      func() int64
	OnChange   func() // called when the controller has confirmed a handover, and when one ends
	// WakeHeartbeat is called when a drain begins.
	WakeHeartbeat func()
	// DisconnectSlowProducers is the method of network.Server.
	DisconnectSlowProducers func()
}

// Health is the evidence of the last tick. It is immutable.
type Health struct {
	Dirs   []DirHealth
	Silent []int32 // active brokers that do not reach this one
	sites  bool    // weir.min.insync.racks is on, so one silent broker can stop writes
	now    handover.Ticks

	uncontained bool // see handover.Situation
	drained     bool

	registration *image.Broker // of this broker, or nil
}

// BadDisk reports whether any directory has a fault.
func (h *Health) BadDisk() bool {
	return slices.ContainsFunc(h.Dirs, func(d DirHealth) bool { return d.Fault != handover.Healthy })
}

// MetadataFault returns the fault of the metadata directory.
func (h *Health) MetadataFault() handover.Fault {
	for _, d := range h.Dirs {
		if d.Metadata {
			return d.Fault
		}
	}
	return handover.Healthy
}

// hasFault reports whether a disk or a link might justify a handover of replicas.
func (h *Health) hasFault() bool { return h.BadDisk() || h.isCut() }

func (h *Health) isCut() bool { return len(h.Silent) > 1 || len(h.Silent) == 1 && h.sites }

// cause describes the faults and the drain that might justify a handover; it is empty without any.
func (h *Health) cause() string {
	var causes []string
	if h.drained {
		causes = append(causes, "this broker is drained")
	}
	for _, d := range h.Dirs {
		if d.Fault != handover.Healthy {
			causes = append(causes, fmt.Sprintf("the disk of %s is %s", d.Path, d.Fault))
		}
	}
	if h.isCut() {
		causes = append(causes, fmt.Sprintf("brokers %v cannot reach this broker", h.Silent))
	}
	return strings.Join(causes, "; ")
}

// Watchdog watches one node. Its methods may be called from any goroutine, and only Run and Interruptible block.
type Watchdog struct {
	o      Options
	disks  []*disk
	links  atomic.Pointer[links]
	health atomic.Pointer[Health]
	state  atomic.Pointer[State]
	tasks  clock.WaitGroup

	dataDirs    int
	awaited     awaitedImage // used by ticks alone
	yield       atomic.Pointer[yield]
	interrupted atomic.Pointer[chan struct{}] // closed and replaced by interrupt

	gauges gauges
	leftAt handover.Ticks // when a drain first made it avoid leading, or 0; used by ticks alone
}

// New returns a Watchdog that does nothing before Run.
func New(o Options) *Watchdog {
	w := &Watchdog{o: o}
	for _, d := range o.Dirs {
		if d.Data {
			w.dataDirs++
		}
		w.disks = append(w.disks, &disk{
			Dir:      d,
			core:     handover.Disk{Timeout: handover.Ticks((o.DiskTimeout + o.Interval - 1) / o.Interval)},
			activity: o.FS.activityOf(d.Path),
			device:   vfs.DeviceCounters(o.FS.FS, d.Path),
		})
	}
	w.interrupted.Store(new(make(chan struct{})))
	w.links.Store(&links{})
	w.health.Store(&Health{})
	w.state.Store(&State{})
	w.gauges.meters.Store(&map[int32]*meter{})
	w.gauges.report.Store(&slowness.Report{})
	return w
}

// Health returns the current evidence.
func (w *Watchdog) Health() *Health { return w.health.Load() }

// State returns what is handed over.
func (w *Watchdog) State() *State { return w.state.Load() }

// WantFence reports whether heartbeats must ask for the broker to stay fenced.
func (w *Watchdog) WantFence() bool { return w.State().Fenced }

// Ready returns why the node should get no clients, or nil. A slow or full node that nobody can replace is ready.
func (w *Watchdog) Ready() error {
	if s := w.State(); s.HandedOver() {
		return fmt.Errorf("leadership handed over: %s", s.Cause)
	}
	for _, d := range w.Health().Dirs {
		if d.Fault == handover.Hung || d.Fault != handover.Healthy && w.o.Replicas == nil {
			return fmt.Errorf("the disk of %s is %s", d.Path, d.Fault)
		}
	}
	return nil
}

// Run watches until ctx ends.
func (w *Watchdog) Run(ctx context.Context) {
	trouble := make(chan struct{}, 1)
	w.spawn(func() { newActor(w).run(ctx, trouble) })
	alarm := clock.NewAlarm(w.o.Clock, w.o.Interval)
	defer alarm.Stop()
	due := w.o.Clock.Now().Add(w.o.Interval)
	for now := handover.Ticks(1); w.await(ctx, alarm.C); now++ {
		late := w.o.Clock.Now().Sub(due)
		h := &Health{now: now}
		for _, d := range w.disks {
			h.Dirs = append(h.Dirs, w.checkDisk(d))
		}
		if w.o.Replicas != nil {
			img := w.o.Image()
			h.registration, _ = img.Broker(w.o.NodeID)
			w.measureSlowness(now, img, late)
			h.drained = img.IsDrained(w.o.NodeID)
			w.followDrain(now, h.drained)
			w.containStalls(h, img)
			// Keepalives never stop once they have begun, because other brokers then expect them.
			if h.sites = racks.Of(img).On(); w.o.DetectCuts || h.sites || len(*w.links.Load()) > 0 {
				h.Silent = w.checkLinks(ctx, img, h.sites)
			}
		}
		w.health.Store(h)
		if len(h.Silent) > 0 {
			w.o.Replicas.CheckISRs()
		}
		if h.cause() != "" {
			wake.Signal(trouble)
		}
		due = w.o.Clock.Now().Add(w.o.Interval)
		alarm.Set(w.o.Interval)
	}
	w.tasks.Wait(w.o.Clock)
}

func (w *Watchdog) spawn(f func()) { w.tasks.Go(w.o.Clock, f) }

// log does not wait for the logger, whose output may be on the hung disk.
func (w *Watchdog) log(level slog.Level, msg string, attrs ...slog.Attr) {
	w.spawn(func() { w.o.Logger.LogAttrs(context.Background(), level, msg, attrs...) })
}

// await receives from c, and reports false when ctx ends.
func (w *Watchdog) await(ctx context.Context, c <-chan struct{}) bool {
	return clock.Select(ctx, w.o.Clock, c, nil, nil) != nil && ctx.Err() == nil
}

func (w *Watchdog) duration(t handover.Ticks) time.Duration { return time.Duration(t) * w.o.Interval }

func (w *Watchdog) send(ctx context.Context, c Conn, req kmsg.Request, timeout handover.Ticks) (kmsg.Response, error) {
	ctx, cancel := clock.WithTimeout(ctx, w.o.Clock, w.duration(timeout))
	defer cancel()
	return c.Do(ctx, req)
}
