package watchdog

import (
	"log/slog"

	"weir/internal/node/replication/handover"
)

// For a while after a drain has begun, the broker disconnects the producers whose requests crawl through a full link.
const (
	disconnectPeriod   handover.Ticks = 20
	disconnectInterval handover.Ticks = 2
)

// followDrain runs at every tick. It takes no lock of a log.
func (w *Watchdog) followDrain(now handover.Ticks, isDrained bool) {
	switch {
	case w.leftAt == 0 && isDrained:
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
