package watchdog

import (
	"log/slog"

	"weir/internal/replication/handover"
)

// A drained broker hands over its leaderships in two steps. It stops acknowledging acks=1 alone (see MayHandOver).
// When its followers have all that it has acknowledged, it asks the controller to replace it. A transfer alone would
// give up after a few seconds, and a slow link can take longer.

// For a while after that, it disconnects the producers whose requests crawl through a full link.
const (
	freeProducersFor handover.Ticks = 20
	slowRequest      handover.Ticks = 2
)

// AvoidsLeading reports whether heartbeats must ask for other brokers to lead.
func (w *Watchdog) AvoidsLeading() bool { return w.readyToLeave.Load() && w.isDrained() }

func (w *Watchdog) isDrained() bool { return w.o.Image().IsDrained(w.o.NodeID) }

// followDrain runs at every tick. It takes no lock of a log.
func (w *Watchdog) followDrain(now handover.Ticks, isDrained bool) {
	isReady := isDrained && (w.readyToLeave.Load() || !w.o.Replicas.HasUnreplicatedAcks())
	wasReady := w.readyToLeave.Swap(isReady)
	switch {
	case isReady && !wasReady:
		w.readySince = now
		w.o.WakeHeartbeat()
		w.log(slog.LevelInfo, "this broker is drained; handing over leadership")
	case wasReady && !isReady:
		w.o.WakeHeartbeat()
		w.log(slog.LevelInfo, "this broker is no longer drained")
	}
	if since := now - w.readySince; isReady && since <= freeProducersFor && since%slowRequest == 0 {
		w.o.DisconnectSlowProducers()
	}
}
