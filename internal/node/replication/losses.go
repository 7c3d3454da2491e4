package replication

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
	"weir/internal/node/replication/partition"
)

// A replica that comes back with fewer records has lost only a copy. The partition loses them when that replica leads before it
// has fetched them again. So the new leader reports the loss, whichever controller has elected it.

// shortfall is the evidence that a replica had more records before its broker started.
type shortfall struct {
	end   int64 // a log that ends below this lacks records
	cause string
}

// findShortfall examines a replica that is being opened. listed is the directory that should hold it.
func (b *workBatch) findShortfall(p *placement, listed uuid.UUID) shortfall {
	log, _ := b.o.Dirs.Log(p.name())
	if log == nil && b.m.joined.Load() { // it is new, or was set aside
		return shortfall{}
	}
	if log == nil && listed != uuid.Zero && !listed.Reserved() && b.m.disks.byID(listed) == nil {
		return shortfall{1, fmt.Sprintf("the log directory with directory.id=%s is no longer in log.dirs, or was emptied", listed)}
	}
	end := b.o.Dirs.FormerEnd(p.name())
	switch {
	case end == 0:
		return shortfall{}
	case log == nil:
		return shortfall{end, fmt.Sprintf("the partition's folder is missing; it reached offset %d", end)}
	}
	return shortfall{end, fmt.Sprintf("the log reached offset %d before the broker started", end)}
}

// reportLoss says what the partition loses because this replica becomes its leader.
func (b *workBatch) reportLoss(r *partition.Replica, p *image.Partition, had shortfall) {
	end, img := r.Log().LogEnd(), b.m.image.Load()
	if had != (shortfall{}) {
		b.m.ledger.updateOpen(r, func(s *state) { s.shortfall = shortfall{} })
	}
	if end < had.end {
		notice.Report(b.o.Logger, notice.RecordsLost, r.Topic(),
			"partition", r.String(), "log_end", end, "cause", had.cause,
			"hint", notice.LogOnly("keep the old files; weir doctor says how to get the records back"))
		return
	}
	if !p.Recovering {
		b.recallLoss(img, r)
		return
	}
	absent := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return id == b.o.NodeID || standing.IsOnline(img, p, id)
	})
	if len(absent) > 0 {
		notice.Report(b.o.Logger, notice.ReplicasSkipped, r.Topic(),
			"partition", r.String(), "log_end", end, "absent", absent)
		return
	}
	notice.Report(b.o.Logger, notice.TailUnverified, r.Topic(), "partition", r.String(), "log_end", end)
}

// recallLoss keeps a stored loss known to the doctor, because the broker that reported it may have restarted.
// The metadata does not say whether records were missing, so it is recalled as a doubt.
func (b *workBatch) recallLoss(img *image.Image, r *partition.Replica) {
	losses := img.Losses(replicaKey(r))
	if len(losses) == 0 || r.Log().FlushesEveryRecord() {
		return
	}
	last := losses.Last()
	notice.Recall(b.o.Logger, notice.TailUnverified, r.Topic(), time.UnixMilli(last.TimeMs),
		"partition", r.String(), "leader_epoch", last.Epoch)
}
