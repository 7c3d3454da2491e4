package broker

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
)

// resizeReserve sets the disk space that is kept for the metadata log. A start after a crash stores records for each partition.
func (b *Broker) resizeReserve() {
	const bytesPerLog = 512
	b.metalog.KeepReserve(b.tuning.ReserveBytes + bytesPerLog*int64(b.dirs.CountLogs()))
}

// keepReserve follows the number of logs, and restores a reserve that another program has removed.
func (b *Broker) keepReserve(ctx context.Context) error {
	for ; ctx.Err() == nil; clock.Sleep(ctx, b.clock, 5*time.Second) {
		b.resizeReserve()
	}
	return nil
}
