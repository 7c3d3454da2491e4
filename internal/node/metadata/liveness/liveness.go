package liveness

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// Options configures a Watch.
type Options struct {
	NodeID    int32 // this controller's, whose own broker is not watched
	ClusterID string
	// Routes lists the ways to connect to b, best first.
	Routes func(b *image.Broker) []peer.Route
	// Failures may be nil.
	Failures *peer.Failures
	// Active reports whether this node is the active controller.
	Active func() bool
	// Fence fences brokers as the active controller, and returns when that is
	// committed.
	Fence  func(ctx context.Context, dead []controller.BrokerRef) error
	Dial   peer.DialFunc // nil: TCP
	Clock  clock.Clock
	Logger *slog.Logger
}

const (
	// trustAgain is for how long refusals are ignored after a broker was wrongly taken for dead.
	trustAgain = 5 * time.Minute
	// These bound the pause between attempts to reach a broker. The first is short: an exiting process closes its
	// sockets one by one, so the dial after a lost connection is often reset instead of refused.
	firstPause, lastPause = 5 * time.Millisecond, 5 * time.Second
	// fencedPause is the time between an attempt to fence a broker and the next dial.
	fencedPause = 100 * time.Millisecond
	// gather is how long the fencing of a dead broker waits for others. Nodes of one machine exit together, and each
	// batch costs a commit.
	gather = 2 * time.Millisecond
	// fenceTimeout bounds the wait for one batch's commit, after which the batch is retried.
	fenceTimeout = 5 * time.Second
)

// Watch watches all brokers. Its methods may be called from any goroutine.
type Watch struct {
	o      Options
	wrong  atomic.Int64
	wake   chan struct{}
	probes clock.WaitGroup

	mu       sync.Mutex
	brokers  map[int32]*watched
	fenced   map[int32]int64     // id → epoch that was fenced as dead
	distrust map[int32]time.Time // id → the time until which refusals are ignored
	fencing  bool
	goneAt   time.Time // when the first dead broker of the next batch was found, or zero
}

// watched is one unfenced broker in one epoch.
type watched struct {
	ref     controller.BrokerRef
	client  *peer.Client
	up      bool // connected, as far as is known
	gone    bool // its process has ended
	probing bool
	next    time.Time
	retry   backoff.Delay[time.Duration]
}

// New makes a Watch that knows no broker.
func New(o Options) *Watch {
	if o.Dial == nil {
		o.Dial = peer.DialTCP
	}
	return &Watch{o: o, wake: make(chan struct{}, 1), brokers: map[int32]*watched{}, fenced: map[int32]int64{}, distrust: map[int32]time.Time{}}
}

// Wrong counts brokers that were fenced as dead and were alive.
func (w *Watch) Wrong() int64 { return w.wrong.Load() }

// Apply takes a new image; see quorum.Subscriber.
func (w *Watch) Apply(img *image.Image, d *image.Delta) {
	ids := d.ChangedBrokers()
	if len(ids) == 0 {
		return
	}
	w.mu.Lock()
	var closed []*peer.Client
	for _, id := range ids {
		if id == w.o.NodeID {
			continue
		}
		b, ok := img.Broker(id)
		if old := w.brokers[id]; old != nil && (!ok || b.Fenced || b.Epoch != old.ref.Epoch) {
			closed = append(closed, old.client)
			delete(w.brokers, id)
		}
		if !ok || b.Epoch != w.fenced[id] {
			delete(w.fenced, id)
			delete(w.distrust, id)
		}
		if ok && !b.Fenced && w.brokers[id] == nil {
			w.watchLocked(b)
		}
	}
	w.mu.Unlock()
	for _, c := range closed {
		c.Close()
	}
	wake.Signal(w.wake)
}

func (w *Watch) watchLocked(b *image.Broker) {
	ref := controller.BrokerRef{ID: b.ID, Epoch: b.Epoch}
	if epoch, ok := w.fenced[b.ID]; ok && epoch == b.Epoch {
		delete(w.fenced, b.ID)
		w.distrust[b.ID] = w.o.Clock.Now().Add(trustAgain)
		w.wrong.Add(1)
		w.o.Logger.Warn("a broker was fenced because it refused connections, and is alive: for now only its session timeout decides", "broker", b.ID, "broker_epoch", b.Epoch, "for", trustAgain)
	}
	x := &watched{ref: ref}
	routes := w.o.Routes(b)
	x.client = peer.New(peer.Options{
		Node: b.ID, Routes: func() []peer.Route { return routes }, Clock: w.o.Clock, Logger: w.o.Logger,
		ClientID: fmt.Sprintf("controller-%d-liveness", w.o.NodeID), // a full listener recognizes nodes by this form
		Cluster:  w.o.ClusterID,
		Failures: w.o.Failures,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			c, err := w.o.Dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return &notifyingConn{Conn: c, closed: func() { w.lost(x) }}, nil
		},
	})
	w.brokers[b.ID] = x
}

// notifyingConn calls a function when it is first closed.
type notifyingConn struct {
	net.Conn
	once   sync.Once
	closed func()
}

// Close implements net.Conn.
func (c *notifyingConn) Close() error {
	err := c.Conn.Close()
	c.once.Do(c.closed)
	return err
}

// lost notes that a connection has ended.
func (w *Watch) lost(x *watched) {
	w.mu.Lock()
	if x.up {
		x.up, x.next = false, time.Time{}
		x.retry.Reset()
	}
	w.mu.Unlock()
	wake.Signal(w.wake)
}

// Lead is called when this node has become the active controller. It dials every disconnected broker again, because a
// refusal that this node saw while it was inactive may be long out of date.
func (w *Watch) Lead() {
	w.mu.Lock()
	for _, x := range w.brokers {
		if !x.up {
			x.gone, x.next = false, time.Time{}
			x.retry.Reset()
		}
	}
	w.mu.Unlock()
	wake.Signal(w.wake)
}

// Run watches until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	defer w.close()
	for clock.WaitAtMost(ctx, w.o.Clock, w.wake, w.step(ctx)) {
	}
	return nil
}

func (w *Watch) close() {
	w.mu.Lock()
	clients := map[int32]*peer.Client{}
	for id, x := range w.brokers {
		clients[id] = x.client
	}
	w.mu.Unlock()
	peer.CloseAll(clients)
	w.probes.Wait(w.o.Clock)
}

// step starts the dials and the fencing that are due, and returns the time until the next step.
func (w *Watch) step(ctx context.Context) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.o.Clock.Now()
	next := time.Hour
	var dead []controller.BrokerRef
	for _, id := range slices.Sorted(maps.Keys(w.brokers)) {
		x := w.brokers[id]
		if wait := w.distrust[x.ref.ID].Sub(now); wait > 0 {
			next = min(next, wait)
			continue
		}
		if !x.up && !x.probing && !x.gone {
			if wait := x.next.Sub(now); wait > 0 {
				next = min(next, wait)
			} else {
				x.probing = true
				w.probes.Go(w.o.Clock, func() { w.probe(ctx, x) })
			}
		}
		if x.gone {
			dead = append(dead, x.ref)
		}
	}
	switch {
	case len(dead) == 0:
		w.goneAt = time.Time{}
	case w.fencing || !w.o.Active():
	case now.Sub(w.goneAt) < gather:
		next = min(next, gather-now.Sub(w.goneAt))
	default:
		w.fencing = true
		// This is noted before the commit, because Apply may see a broker fenced and unfenced before Fence returns.
		for _, ref := range dead {
			w.fenced[ref.ID] = ref.Epoch
		}
		w.probes.Go(w.o.Clock, func() { w.fence(ctx, dead) })
	}
	return next
}

// probe connects to a broker, if it can.
func (w *Watch) probe(ctx context.Context, x *watched) {
	err := x.client.Connect(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	defer wake.Signal(w.wake)
	x.probing = false
	switch now := w.o.Clock.Now(); {
	case err == nil && x.client.Connected():
		x.up = true
	case peer.IsGone(err):
		x.gone = true
		if w.goneAt.IsZero() {
			w.goneAt = now
		}
		w.o.Logger.Info("a broker's process has ended", "broker", x.ref.ID, "broker_epoch", x.ref.Epoch, "err", err)
	default:
		x.next = now.Add(x.retry.Next(firstPause, lastPause))
	}
}

// fence asks the controller to fence dead brokers. If that fails, as it does while another controller takes over, the
// controller that is active then retries.
func (w *Watch) fence(ctx context.Context, dead []controller.BrokerRef) {
	limited, cancel := clock.WithTimeout(ctx, w.o.Clock, fenceTimeout)
	defer cancel()
	err := w.o.Fence(limited, dead)
	if err != nil && ctx.Err() == nil && !errors.Is(err, context.Canceled) {
		w.o.Logger.Info("brokers that are dead could not be fenced yet", "brokers", dead, "err", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	defer wake.Signal(w.wake)
	w.fencing = false
	for _, ref := range dead {
		x := w.brokers[ref.ID]
		if err != nil && w.fenced[ref.ID] == ref.Epoch {
			delete(w.fenced, ref.ID)
		}
		if x != nil && x.ref == ref { // A retry needs a new refusal.
			x.gone, x.next = false, w.o.Clock.Now().Add(x.retry.Next(fencedPause, fencedPause))
		}
	}
}
