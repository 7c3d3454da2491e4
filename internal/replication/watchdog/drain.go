package watchdog

import "log/slog"

// A drained broker hands over its leaderships in two steps. It stops acknowledging acks=1 alone (see MayHandOver).
// When its followers have all that it has acknowledged, it asks the controller to replace it. A transfer alone would
// give up after a few seconds, and a slow link can take longer.

// AvoidsLeading reports whether heartbeats must ask for other brokers to lead.
func (w *Watchdog) AvoidsLeading() bool { return w.readyToLeave.Load() && w.isDrained() }

func (w *Watchdog) isDrained() bool { return w.o.Image().IsDrained(w.o.NodeID) }

// followDrain runs at every tick. It takes no lock of a log.
func (w *Watchdog) followDrain(isDrained bool) {
	isReady := isDrained && (w.readyToLeave.Load() || !w.o.Replicas.HasUnreplicatedAcks())
	wasReady := w.readyToLeave.Swap(isReady)
	if isReady == wasReady {
		return
	}
	w.o.WakeHeartbeat()
	if isReady {
		w.log(slog.LevelInfo, "this broker is drained; handing over leadership")
	} else {
		w.log(slog.LevelInfo, "this broker is no longer drained")
	}
}
