package doctor

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/txn"
)

// Log is what the checks of groups know of a partition's records. What was not read is zero.
type Log struct {
	Start  int64
	Bytes  int64         // of its largest replica, and of what is only in remote storage
	Open   *txn.Producer // has the earliest open transaction, which begins at the last stable offset
	Oldest time.Time     // the timestamp of its first record

	// The records before these offsets are close to retention.ms, and older than delete.retention.ms.
	Expiring, PastTombstones int64
	// The records before this offset are older than farBehind.
	Overdue int64
	// Recent is the first offset within loadWindow, and Written counts the records from there on.
	Recent  *int64
	Written int64
	// Late and WrittenLate are the same for lateWindow.
	Late        *int64
	WrittenLate int64
	// Undated is set if timestamps are missing or in the future, so that they do not tell the age of records.
	Undated bool
}

func (c *Cluster) updateLog(p client.Partition, change func(*Log)) {
	if c.Logs == nil {
		c.Logs = map[client.Partition]Log{}
	}
	log := c.Logs[p]
	change(&log)
	c.Logs[p] = log
}

func (c *Cluster) addSizes(dirs admin.LogDirs) {
	for _, d := range dirs.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				c.updateLog(client.Partition{Topic: t.Topic, Partition: p.Partition}, func(l *Log) { l.Bytes = max(l.Bytes, p.Size) })
			}
		}
	}
}

// readable reports whether a partition exists and has a leader that serves it.
func (c *Cluster) readable(at client.Partition) bool {
	p := c.Partition(at.Topic, at.Partition)
	return p != nil && c.served(*p)
}

// next returns the offset at which a group would go on reading.
func (c *Cluster) next(s *group.Status, p client.Partition) int64 {
	return max(s.Positions[p].Next(), c.Logs[p].Start)
}

// backlog returns how many records of a partition a group has yet to read, or 0 if that is unknown.
func (c *Cluster) backlog(s *group.Status, p client.Partition) int64 {
	at := s.Positions[p]
	switch {
	case s.OffsetsErr != nil || at.End < 0:
		return 0
	case at.Offset < 0 && s.Kind() != group.ShareKind:
		return max(at.Retained, 0)
	}
	return max(at.Lag-at.Lost, 0)
}

func (r *reader) logStarts(ctx context.Context) error {
	var served []client.Partition
	r.EachPartition(func(_ Topic, p Partition) {
		if r.served(p) {
			served = append(served, p.Name())
		}
	})
	return r.listOffsets(ctx, served, func(Topic) int64 { return group.Earliest }, func(l *Log, offset, _ int64) { l.Start = offset })
}

// listOffsets looks up an offset in each partition, at a time that depends on its topic.
func (r *reader) listOffsets(ctx context.Context, ps []client.Partition, at func(Topic) int64, use func(l *Log, offset, timestamp int64)) error {
	var failed failures
	for leader, ps := range r.byLeader(ps) {
		req := admin.OffsetsRequest(ps, 0)
		req.TimeoutMillis = r.TimeoutMs()
		for _, t := range req.Topics {
			when := at(*r.Topic(t.Topic))
			for i := range t.Partitions {
				t.Partitions[i].Timestamp = when
			}
		}
		res, err := client.SendTo[*kmsg.ListOffsetsResponse](ctx, r.Client, "listOffsets", leader, req)
		if err != nil {
			failed.add(fmt.Sprintf("broker %d", leader), err)
			continue
		}
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				name := client.Partition{Topic: t.Topic, Partition: p.Partition}
				if err := client.Refused(p.ErrorCode, nil); err == nil {
					r.updateLog(name, func(l *Log) { use(l, p.Offset, p.Timestamp) })
				} else if !client.HasMoved(err) {
					failed.add(name, err)
				}
			}
		}
	}
	return failed.err()
}

func (c *Cluster) byLeader(ps []client.Partition) map[int32][]client.Partition {
	out := map[int32][]client.Partition{}
	for _, p := range ps {
		leader := c.Partition(p.Topic, p.Partition).Leader
		out[leader] = append(out[leader], p)
	}
	return out
}

// unreadRecords reads what explains or endangers the records that groups have not read.
func (r *reader) unreadRecords(ctx context.Context) error {
	unread, stalled := map[client.Partition]bool{}, map[client.Partition]bool{}
	for _, g := range r.Groups {
		for p, at := range g.Positions {
			if r.readable(p) && at.Offset >= 0 && r.backlog(g.Status, p) > 0 {
				unread[p] = true
			}
		}
		for _, s := range r.stalls(g) {
			stalled[s.Partition] = true
		}
	}
	return errors.Join(
		r.recordAges(ctx, group.Sorted(unread)),
		r.findOverdue(ctx, group.Sorted(stalled)),
		r.findOpen(ctx, group.Sorted(stalled)),
	)
}

// findOpen records the earliest open transaction of each partition.
func (r *reader) findOpen(ctx context.Context, ps []client.Partition) error {
	producers, err := txn.OpenProducers(ctx, r.Client, -1, ps)
	for p, active := range producers {
		r.updateLog(p, func(l *Log) {
			for i, one := range active {
				start := one.CurrentTxnStartOffset
				if l.Open == nil || start < l.Open.CurrentTxnStartOffset {
					l.Open = &active[i]
				}
			}
		})
	}
	if client.HasMoved(err) {
		return nil
	}
	return err
}

// findOldest records the timestamp of the first record in each partition.
func (r *reader) findOldest(ctx context.Context, ps []client.Partition) error {
	return r.listOffsets(ctx, ps, func(Topic) int64 { return 0 }, func(l *Log, _, ms int64) { l.Oldest = stamp(ms) })
}

// findOverdue records which records are older than farBehind. It needs the result of findOldest.
func (r *reader) findOverdue(ctx context.Context, ps []client.Partition) error {
	limit := func(Topic) int64 { return r.Now.Add(-farBehind).UnixMilli() }
	return r.listOffsets(ctx, ps, limit, func(l *Log, offset, ms int64) {
		l.Overdue = orAll(offset)
		l.Undated = l.Oldest.IsZero() || stamp(ms).After(r.Now.Add(farBehind))
	})
}

// orAll interprets the result of a search by time, which is negative if all records are older.
func orAll(offset int64) int64 {
	if offset < 0 {
		return math.MaxInt64
	}
	return offset
}

// recordAges finds the records that are old enough for retention or compaction.
func (r *reader) recordAges(ctx context.Context, ps []client.Partition) error {
	var expiring, compacted []client.Partition
	for _, p := range ps {
		cleanup := r.Topic(p.Topic).Cleanup
		if cleanup.Delete && cleanup.RetentionMs >= 0 {
			expiring = append(expiring, p)
		}
		if cleanup.Compact {
			compacted = append(compacted, p)
		}
	}
	ago := func(ms int64) int64 { return max(r.Now.UnixMilli()-ms, 0) }
	return errors.Join(
		r.findOldest(ctx, ps),
		r.listOffsets(ctx, expiring,
			func(t Topic) int64 { return ago(t.Cleanup.RetentionMs - lag.WarningMs(t.Cleanup.RetentionMs)) },
			func(l *Log, offset, _ int64) { l.Expiring = orAll(offset) }),
		r.listOffsets(ctx, compacted, func(t Topic) int64 { return ago(t.Cleanup.TombstoneMs) },
			func(l *Log, offset, _ int64) { l.PastTombstones = orAll(offset) }),
	)
}
