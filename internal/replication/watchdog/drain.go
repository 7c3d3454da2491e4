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
	disconnectPeriod   handover.Ticks = 20
	disconnectInterval handover.Ticks = 2
)

// AvoidsLeading reports whether a heartbeat must ask for other brokers to lead. The result can change back, because a
// follower can join an ISR without the records that were acknowledged with acks=1.
func (w *Watchdog) AvoidsLeading() bool { return w.isDrained() && !w.o.Replicas.HasUnreplicatedAcks() }

func (w *Watchdog) isDrained() bool { return w.o.Image().IsDrained(w.o.NodeID) }

// followDrain runs at every tick. It takes no lock of a log.
func (w *Watchdog) followDrain(now handover.Ticks, isDrained bool) {
	switch {
	case w.leftAt == 0 && w.AvoidsLeading():
		w.leftAt = now
		w.o.WakeHeartbeat()
		w.log(slog.LevelInfo, "this broker is drained; handing over leadership")
	case w.leftAt > 0 && !isDrained:
		w.leftAt = 0
		w.log(slog.LevelInfo, "this broker is no longer drained")
	}
	if since := now - w.leftAt; w.leftAt > 0 && since <= disconnectPeriod && since%disconnectInterval == 0 {
		w.o.DisconnectSlowProducers()
	}
}
