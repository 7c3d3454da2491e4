package watchdog

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/isr"
)

const keepaliveTimeout handover.Ticks = 8

// link belongs to one incarnation of another broker.
type link struct {
	id    int32
	epoch int64

	// Set by requests, cleared by the next tick.
	fetchReceived      atomic.Bool
	keepaliveReceived  atomic.Bool
	keepaliveDelivered atomic.Bool

	unreachable atomic.Bool // the last keepalive got no response

	contact atomic.Uint32 // an isr.Contact
	due     chan struct{} // a keepalive
	stop    context.CancelFunc

	// Used by ticks alone.
	core     handover.Link
	reported bool
}

type links map[int32]*link

// Fetched records the arrival of a follower's fetch. It reports false for a keepalive from a broker incarnation that
// is not known here yet, which the sender has to repeat.
func (w *Watchdog) Fetched(follower int32, epoch int64, req *kmsg.FetchRequest) bool {
	l := (*w.links.Load())[follower]
	if len(req.Topics) > 0 || req.SessionID != 0 || req.SessionEpoch != -1 || epoch < 0 {
		if l != nil {
			l.fetchReceived.Store(true)
		}
		return true
	}
	if l == nil || l.epoch != epoch {
		return !w.o.DetectCuts && !racks.Of(w.o.Image()).On()
	}
	l.keepaliveReceived.Store(true)
	return true
}

// Contact reports how recently a broker has reached this one.
func (w *Watchdog) Contact(broker int32) isr.Contact {
	l := (*w.links.Load())[broker]
	if l == nil || l.fetchReceived.Load() {
		return isr.Heard
	}
	h := w.Health() // first, because a tick publishes it after the contacts
	contact := isr.Contact(l.contact.Load())
	if contact != isr.Heard && w.hasReturnedSince(h, w.o.Image()) {
		return isr.Heard
	}
	return contact
}

// hasReturnedSince reports whether this broker may have been unfenced after a tick. The silence up to then was likely
// its own outage, from which the others' connections have yet to recover. During a handover it was not.
//
// A broker often learns of its fencing and of its return at once, so any change of its registration counts.
func (w *Watchdog) hasReturnedSince(h *Health, img *image.Image) bool {
	self, ok := img.Broker(w.o.NodeID)
	return ok && self != h.registration && self.Active() && !w.State().HandedOver()
}

// checkLinks steps the link to every other broker and returns the active ones that are silent. With sites, no leader may
// remove the last follower of a site, so only a verdict here ends a cut.
func (w *Watchdog) checkLinks(ctx context.Context, img *image.Image, sites bool) (silent []int32) {
	old, next := *w.links.Load(), links{}
	epoch, fetched := w.o.Epoch(), w.o.Replicas.TakeFetched()
	followers := sync.OnceValue(func() handover.Brokers { return w.listFollowers(img) })
	hasReturned := w.hasReturnedSince(w.Health(), img)
	for b := range img.Brokers() {
		if b.ID == w.o.NodeID || epoch < 0 {
			continue
		}
		l := old[b.ID]
		if l == nil || l.epoch != b.Epoch {
			l = w.openLink(ctx, b)
		}
		next[b.ID] = l
		if hasReturned {
			l.core.ForgetSilence()
		}
		watched := l.core.Watched()
		due := sites && b.Active() && !l.fetchReceived.Load() && (watched || l.unreachable.Load() || followers()[b.ID])
		probe := sites && !watched // only keepalives show whether it is unreachable, so fetches must not replace them
		if l.step(fetched[b.ID] && !probe, due); l.core.Watched() != watched {
			w.log(slog.LevelInfo, "watching link for cuts", slog.Int("broker", int(b.ID)))
		}
		cut := l.core.Contact() == isr.Silent && b.Active()
		if cut {
			silent = append(silent, b.ID)
		}
		if cut && !l.reported {
			w.log(slog.LevelWarn, "unfenced broker has stopped fetching; check its network path to this broker",
				slog.Int("broker", int(b.ID)))
		}
		l.reported = cut
	}
	for id, l := range old {
		if next[id] != l {
			l.stop()
		}
	}
	w.links.Store(&next)
	return silent
}

// listFollowers returns the brokers for which writes to this one wait. It reads all partitions, but is needed only for an idle
// broker that responds and sends no keepalives, such as Apache Kafka.
func (w *Watchdog) listFollowers(img *image.Image) handover.Brokers {
	followers := handover.Brokers{}
	for _, p := range img.PartitionsOn(w.o.NodeID) {
		if p.Leader == w.o.NodeID {
			for _, id := range p.ISR {
				followers[id] = true
			}
		}
	}
	return followers
}

func (l *link) step(fetchSent, fetchDue bool) {
	received := l.fetchReceived.Load()
	keepalive := l.core.Step(handover.Traffic{
		FetchReceived:      received,
		FetchSent:          fetchSent,
		FetchDue:           fetchDue,
		KeepaliveReceived:  l.keepaliveReceived.Swap(false),
		KeepaliveDelivered: l.keepaliveDelivered.Swap(false),
	})
	l.contact.Store(uint32(l.core.Contact()))
	if received { // cleared last, so that Contact never falls back to the old verdict
		l.fetchReceived.Store(false)
	}
	if keepalive {
		wake.Signal(l.due)
	}
}

func (w *Watchdog) openLink(ctx context.Context, b *image.Broker) *link {
	l := &link{id: b.ID, epoch: b.Epoch, due: make(chan struct{}, 1)}
	l.core = handover.Link{NoEarlyVerdict: !w.o.DetectCuts, Timeout: handover.Ticks(w.o.MaxLag / w.o.Interval)}
	ctx, l.stop = context.WithCancel(ctx)
	w.spawn(func() { w.sendKeepalives(ctx, l) })
	return l
}

// sendKeepalive begins with a round trip, or a keepalive would vouch for a link that drops all responses.
func (w *Watchdog) sendKeepalive(ctx context.Context, broker int32, conn Conn) (kmsg.Response, error) {
	if _, err := w.send(ctx, conn, &kmsg.ApiVersionsRequest{Version: 2}, keepaliveTimeout); err != nil {
		return nil, err
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionEpoch = req.MaxVersion(), -1
	req.ReplicaID, req.ReplicaState.ID, req.ReplicaState.Epoch = w.o.NodeID, w.o.NodeID, w.o.Epoch()
	sent := w.o.Clock.Now()
	res, err := w.send(ctx, conn, req, keepaliveTimeout)
	if err == nil {
		w.noteRoundTrip(broker, w.o.Clock.Now().Sub(sent))
	}
	return res, err
}

func (w *Watchdog) sendKeepalives(ctx context.Context, l *link) {
	conn := w.o.ConnectBroker(l.id)
	defer func() { conn.Close() }()
	for w.await(ctx, l.due) {
		res, err := w.sendKeepalive(ctx, l.id, conn)
		failed := l.unreachable.Swap(err != nil)
		if err != nil { // the other side reports the silence
			conn.Close()
			conn = w.o.ConnectBroker(l.id)
			continue
		}
		if failed {
			w.o.Replicas.Reconnect(l.id)
		}
		l.keepaliveDelivered.Store(res.(*kmsg.FetchResponse).ErrorCode == 0)
	}
}
