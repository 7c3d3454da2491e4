package replication

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
	"weir/internal/storage/salvage"
)

// keepTruncated copies what a follower is about to truncate, unless it cannot have been committed. The high watermark does not show
// that: it trails the leader's, and after a crash it is as old as its checkpoint. Membership of the ISR does, since an unclean
// election leaves the new leader alone in it. So an ordinary failover never waits for a copy.
func (m *Manager) keepTruncated(r *partition.Replica, from int64, refetch bool) error {
	if m.inISR(r) && from >= r.Log().HighWatermark() {
		return nil
	}
	return m.keepCopy(r, from, refetch)
}

// keepCopy copies the records from an offset on, as far as the limits allow.
func (m *Manager) keepCopy(r *partition.Replica, from int64, refetch bool) error {
	c, err := m.salvage.Keep(r.Log(), r.Topic(), r.ID(), from, refetch)
	if err != nil {
		return fmt.Errorf("copying the records of %s before truncating them: %w", r, err)
	}
	if c.KeptEnd > c.From {
		m.o.Logger.Info("kept a copy of the records to be truncated; read its files with weir dump-log --print-data-log --files FILE",
			"partition", r.String(), "from", c.From, "to", c.KeptEnd-1, "dir", c.Path, "kept_for", salvage.Retention)
	}
	if c.KeptEnd < c.End {
		m.o.Logger.Warn("truncating records without a copy; see weir.truncated.retention.bytes and the free disk space",
			"partition", r.String(), "from", c.KeptEnd, "to", c.End-1)
	}
	return nil
}

func (m *Manager) inISR(r *partition.Replica) bool {
	p := m.image.Load().Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()})
	return p != nil && slices.Contains(p.ISR, m.o.NodeID)
}

// Truncations reports the copies of truncated records in the live log directories. A log that was only fetched again lost nothing.
func (m *Manager) Truncations() (salvage.Report, error) {
	var all []salvage.Copy
	for _, d := range m.o.Dirs.Dirs() {
		copies, err := m.salvage.List(d.Path)
		if err != nil {
			return salvage.Report{}, err
		}
		all = append(all, slices.DeleteFunc(copies, func(c salvage.Copy) bool { return c.Refetched })...)
	}
	return salvage.NewReport(all), nil
}

// ExpireCopies deletes the copies of truncated and damaged records that have been kept long enough.
func (m *Manager) ExpireCopies() {
	now := m.DeletionTime()
	for _, d := range m.o.Dirs.Dirs() {
		if err := errors.Join(m.salvage.Expire(d.Path, now), m.repairer.ExpireEvidence(d.Path, now)); err != nil {
			m.o.Logger.Error("cannot delete expired copies of truncated records", "dir", d.Path, "err", err)
		}
	}
}
