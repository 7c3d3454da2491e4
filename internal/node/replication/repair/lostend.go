package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

// giveUpLostEnd lets readers pass the end of a segment that no replica has; see storage.LostEnd. Every other replica
// must say so itself, because one that is down may have the records.
func (m *Repairer) giveUpLostEnd(ctx context.Context, job *job, d *storage.Damage) (gaveUp bool, err error) {
	r := job.replica
	lost, ok, err := d.LostEnd()
	if !ok {
		return false, err
	}
	for _, id := range m.partitionOf(r).Replicas {
		if id != m.o.NodeID && !m.lacksToo(ctx, job, id, lost) {
			return false, nil
		}
	}
	if err := d.GiveUpEnd(ctx); err != nil {
		if ctx.Err() != nil {
			return false, nil
		}
		return false, err
	}
	m.reindexed.Add(1)
	cause := fmt.Sprintf("%s ends before its indexes, and no replica has offsets %d to %d",
		d.File, lost.From, lost.End-1)
	if job.log.Config().CleanupCompact {
		m.o.Logger.Warn("rebuilt the indexes of a compacted segment; either they were damaged, or records are lost",
			"partition", r.String(), "cause", cause)
	} else {
		notice.Report(m.o.Logger, notice.RecordsLost, r.Topic(), "partition", r.String(), "cause", cause)
	}
	return true, nil
}

// isOutsideLog also recognizes the response of a follower that has not caught up.
func isOutsideLog(err error) bool {
	return errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.ReplicaNotAvailable)
}

// lacksToo reports whether a broker serves the partition, but neither the first nor the last of the lost offsets.
// With only the first, one damaged batch there would count as the loss of all.
func (m *Repairer) lacksToo(ctx context.Context, job *job, id int32, lost storage.LostEnd) bool {
	if b, ok := m.o.Host.Image().Broker(id); !ok || b.Fenced {
		return false
	}
	peer := m.o.Host.Connect(id)
	defer peer.Close()
	fetch := func(offset int64) ([]byte, error) { return m.fetchCommitted(ctx, peer, job.replica, offset) }
	lacks := func(raw []byte, err error) bool {
		if err != nil {
			return errors.Is(err, kerr.KafkaStorageError) || isOutsideLog(err)
		}
		// If compaction has made the peer's gap, this log may have lost the tombstones for records that it still has.
		e, _, err := batch.NextEntry(raw)
		return err == nil && e.CheckCRC() && e.HeaderOffset() >= lost.End && !job.log.Config().CleanupCompact
	}
	// An offline replica returns the same error as one with this damage, but at every offset. It may be opened or
	// closed at any time, so it must serve both before and after the questions.
	serves := func() bool {
		_, err := fetch(max(job.log.HighWatermark(), lost.End))
		return err == nil || errors.Is(err, errNoRecords) || isOutsideLog(err)
	}
	if !serves() {
		return false
	}
	raw, err := fetch(lost.From)
	if errors.Is(err, kerr.ReplicaNotAvailable) { // it has not got that far, or has not loaded its remote segments
		return false
	}
	endsThere := errors.Is(err, errNoRecords) // a follower that cannot get past the damage
	if !endsThere && !lacks(raw, err) {
		return false
	}
	return lacks(fetch(lost.End-1)) && serves()
}
