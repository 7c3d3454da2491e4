package replication

import (
	"cmp"
	"time"

	"weir/internal/node/storage"
)

// newWriteBehind raises resume points as often as recovery points are stored, since both bound what a recovery reads.
func (d *disk) newWriteBehind() *storage.WriteBehind {
	return storage.NewWriteBehind(storage.WriteBehindOptions{
		Clock:      d.o.Clock,
		ChunkBytes: d.o.Pace.WriteBehindChunk,
		Delay:      cmp.Or(d.o.Pace.WriteBehindDelay, max(d.o.Intervals.RecoveryPoints, time.Second)),
		Report:     d.reportBackground,
	})
}

// reportBackground also fails the directory for a log that has lost its replica meanwhile.
func (d *disk) reportBackground(log *storage.Log, err error) {
	for _, r := range d.listReplicas() {
		if r.Log() == log {
			d.m.report(r, err)
			return
		}
	}
	d.o.Logger.Warn("cannot flush a log that is not in service", "partition", log.Name(), "err", err)
	d.o.Dirs.Report(err)
}
