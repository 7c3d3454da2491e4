package replication

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/salvage"
)

// keepTruncated copies what a follower is about to truncate, unless it cannot have been committed. The high watermark does not show
// that: it trails the leader's, and after a crash it is as old as its checkpoint. Membership of the ISR does, since an unclean
// election leaves the new leader alone in it. So an ordinary failover never waits for a copy.
func (d *disk) keepTruncated(r *partition.Replica, from int64, refetch bool) error {
	p := d.m.image.Load().Partition(replicaKey(r))
	inISR := p != nil && slices.Contains(p.ISR, d.o.NodeID)
	if inISR && from >= r.Log().HighWatermark() {
		return nil
	}
	return d.keepCopy(r, from, refetch)
}

// keepCopy copies the records from an offset on, as far as the limits allow.
func (d *disk) keepCopy(r *partition.Replica, from int64, refetch bool) error {
	c, err := d.salvage.Keep(r.Log(), r.Topic(), r.ID(), from, refetch)
	if err != nil {
		return fmt.Errorf("copying the records of %s before truncating them: %w", r, err)
	}
	if c.KeptEnd > c.From {
		d.o.Logger.Info("kept a copy of the records to be truncated; "+
			"read its files with weir dump-log --print-data-log --files FILE",
			"partition", r.String(), "from", c.From, "to", c.KeptEnd-1, "dir", c.Path, "kept_for", salvage.Retention)
	}
	if c.KeptEnd < c.End {
		d.o.Logger.Warn("truncating records without a copy; see weir.truncated.retention.bytes and the free disk space",
			"partition", r.String(), "from", c.KeptEnd, "to", c.End-1)
	}
	return nil
}

// Truncations reports the copies of truncated records on the disks that respond.
// A log that was only fetched again lost nothing.
func (m *Manager) Truncations() (salvage.Report, error) {
	var all []salvage.Copy
	responsive := m.disks.responsive()
	for _, d := range responsive {
		copies, err := d.salvage.List(d.dir.Path)
		if err != nil {
			return salvage.Report{}, err
		}
		all = append(all, slices.DeleteFunc(copies, func(c salvage.Copy) bool { return c.Refetched })...)
	}
	report := salvage.NewReport(all)
	report.Unread = m.disks.listUnread(responsive)
	return report, nil
}

// listUnread returns the paths of the online disks that a report has left out.
func (all disks) listUnread(read disks) []string {
	var paths []string
	for _, d := range all.online() {
		if !slices.Contains(read, d) {
			paths = append(paths, d.dir.Path)
		}
	}
	return paths
}

// saveHighWatermarks writes the checkpoint at once, after committed records have been removed.
func (d *disk) saveHighWatermarks() {
	err := d.dir.WriteHighWatermarks()
	if err != nil && !errors.Is(err, storage.ErrClosed) {
		d.o.Logger.Error("cannot write the high watermarks", "err", err)
	}
}
