package sim

import (
	"slices"

	"weir/internal/node/metadata/image"
)

// What a loss takes from the promises of a share group:
//
//   - Of the input: the history of the lost offsets. The records that are written there afterwards have all promises.
//   - Of a coordinator: earlier acknowledgements, counts and locks, so records may be delivered again.
//   - Of the dead-letter queue: earlier letters.

// shareStart is what is known of the stored start offset of one partition.
type shareStart struct {
	checked, last int64  // the highest and the latest one seen
	written       moment // of the last confirmed acknowledgement
	fetched       moment // the latest fetch of a confirmed record
	resumedAt     int64  // the first offset that was fetched and confirmed after a loss of state
}

func (d *deliveries) input(partition int32) *truth { return d.w.check.byID[d.w.inputs[partition].id] }

func (d *deliveries) stateLostSince(m moment) bool {
	return d.w.check.byID[d.state.id].lostSince(m) || d.w.check.byID[d.w.offsets].lostSince(m)
}

// rewind forgets the records that a partition of the input has lost.
func (d *deliveries) rewind(partition int32, l loss) {
	for offset := range d.records[partition] {
		if offset >= l.kept {
			delete(d.records[partition], offset)
		}
	}
	for offset := l.kept; offset < l.end; offset++ {
		d.record(partition, offset).inherited = true
	}
	d.starts[partition].checked = min(d.starts[partition].checked, l.kept)
}

// lost reports whether the record that the leader of an epoch had at an offset is gone.
func (d *deliveries) lost(partition int32, offset int64, epoch int32) bool {
	return slices.ContainsFunc(d.input(partition).losses, func(l loss) bool { return l.epoch > epoch && offset >= l.kept })
}

// reconciled reports whether the leader has written the partition's state since the last loss of the input or of that state.
// Until then the stored start offset may refer to lost records.
func (d *deliveries) reconciled(partition int32, written moment) bool {
	t := d.input(partition)
	return !t.everLost() || !t.lostSince(written) && !d.stateLostSince(written)
}

// resumed reports whether each partition has had an acknowledgement confirmed since the last loss.
func (d *deliveries) resumed() bool {
	return !slices.ContainsFunc(d.starts, func(s shareStart) bool { return d.w.check.lostSince(s.written) })
}

// mayDiffer reports whether a node may serve a batch that the checks do not know: an unclean election has replaced it as the
// leader, or has brought deleted records back.
func (d *deliveries) mayDiffer(n *node, partition int32, e entry) bool {
	t := d.input(partition)
	return d.leaderEpoch(n, partition) < t.unclean || t.awaitsLeader() || e.base < t.floor
}

// maySwitchToLatest reports whether all partitions have a start offset. From then on, a reset to the latest one would hide records.
func (d *deliveries) maySwitchToLatest(img *image.Image) bool {
	return img.Configs(image.ResourceGroup, shareGroup)["share.auto.offset.reset"] != "latest" &&
		!slices.ContainsFunc(d.starts, func(s shareStart) bool { return s.written == 0 })
}

// noteWritten records a confirmed acknowledgement. If its record was fetched after a loss, it shows where the partition
// has started again. An older one does not, because an acknowledgement below the start offset succeeds too.
func (d *deliveries) noteWritten(a acknowledgement) {
	s := &d.starts[a.partition]
	if d.stateLostSince(s.fetched) && !d.stateLostSince(a.record.lastFetch) {
		s.resumedAt = max(s.resumedAt, a.offset)
	}
	s.fetched = max(s.fetched, a.record.lastFetch)
	s.written = max(s.written, a.at)
}

// mayBeNew reports whether both coordinators may have lost the group, and an offset precedes its new start at the latest one.
func (d *deliveries) mayBeNew(s *shareStart, offset int64) bool {
	return d.w.set.ResetLatest && d.w.check.byID[d.state.id].everLost() && d.w.check.byID[d.w.offsets].everLost() &&
		(offset < s.resumedAt || d.stateLostSince(s.fetched))
}
