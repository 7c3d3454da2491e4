package capture

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/query"
)

// maxStaleCopies bounds how often a run copies a partition afresh because compaction was faster.
const maxStaleCopies = 3

var (
	errNoRecords  = errors.New("the broker returns no records below the partition's end")
	errLostMarker = errors.New("compaction removes markers before they are copied; raise delete.retention.ms")
	errOverlap    = errors.New("the broker returns a batch that overlaps the one before it")
)

// receive queues the writes for a response. Unless that was throttled, some partition advances or gets an err.
func (f *fetcher) receive(ctx context.Context, parts []*partition, res response) {
	f.buffer = slices.Grow(f.buffer, res.bytes)
	empty := 0
	served := false
	for i, p := range parts {
		row := res.rows[i]
		switch {
		case p.err != nil: // its last write failed
		case row == nil && res.throttle > 0:
		case row == nil:
			p.err = query.ErrIncomplete
		case row.ErrorCode != 0:
			p.err = kerr.ErrorForCode(row.ErrorCode)
		case row.PreferredReadReplica >= 0 && row.PreferredReadReplica != p.replica:
			p.replica = row.PreferredReadReplica
		default:
			first, _, err := batch.NextEntry(row.RecordBatches)
			if len(row.RecordBatches) == 0 || errors.Is(err, batch.ErrShort) {
				empty++
				continue
			}
			p.emptyFetches = 0
			p.err = err
			if err == nil && f.checkHistory(ctx, p, first) {
				f.receiveRecords(p, row, res.askedAt, served)
			}
			served = true
		}
	}
	// Otherwise another partition may have used up the response, or have made it return early.
	if empty == len(parts) && res.throttle == 0 {
		for i, p := range parts {
			f.receiveNothing(ctx, p, res.rows[i])
		}
	}
}

// receiveNothing concludes from several empty responses that compaction has removed the last batches.
func (f *fetcher) receiveNothing(ctx context.Context, p *partition, row *fetchRow) {
	mayBeHole := p.topic.compacted && len(row.RecordBatches) == 0 && row.HighWatermark >= p.end
	if mayBeHole {
		p.emptyFetches++
	}
	if !mayBeHole || p.emptyFetches < minAttempts {
		p.err = errNoRecords
		return
	}
	p.emptyFetches = 0
	if f.checkHistory(ctx, p, nil) && p.next < p.end && f.acceptHoles(p, nil) {
		f.queueWrite(p, nil, p.end)
	}
}

// checkHistory reports whether a response that begins with an entry, or is empty, continues the log. If not, the log
// is restarted or the partition has an err.
func (f *fetcher) checkHistory(ctx context.Context, p *partition, first batch.Entry) bool {
	continues := !p.needsCheck() || (first != nil && backup.AnchorOf(first) == p.log.Last)
	if !continues && p.topic.compacted && p.topic.hasID && backup.MayBeCompacted(first, p.log.Last) {
		continues, p.err = f.checkEpoch(ctx, p)
	}
	if p.err != nil {
		return false
	}
	if !continues {
		f.restart(p, reasonDiverged)
	}
	p.log.SourceEpoch = p.epoch
	return continues
}

// checkEpoch reports whether the leader epoch of the log's last batch still covers that batch's offsets.
func (r *run) checkEpoch(ctx context.Context, p *partition) (bool, error) {
	last := p.log.Last
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: p.topic.Name,
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
			{Partition: p.index, CurrentLeaderEpoch: p.epoch, LeaderEpoch: last.LeaderEpoch},
		},
	}}
	res, err := query.Call[*kmsg.OffsetForLeaderEpochResponse](ctx, r.connect(p.leader), req)
	if err != nil {
		return false, err
	}
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return false, query.ErrIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return row.LeaderEpoch == last.LeaderEpoch && row.EndOffset >= p.log.End, kerr.ErrorForCode(row.ErrorCode)
}

func (f *fetcher) receiveRecords(p *partition, row *fetchRow, askedAt time.Time, isLater bool) {
	s := selectEntries(p, row)
	switch {
	case s.overlaps:
		p.log.SourceEpoch = unchecked
		p.err = errOverlap
	case len(s.entries) == 0:
		// The response had room only for the anchor. That happens once.
		if p.next < p.end && p.stalledAt == p.next {
			p.err = errNoRecords
		}
		p.stalledAt = p.next
	case isLater && s.next < s.end && len(s.entries) < int(f.FetchBytes)/4:
		// The rest of a response would make a needlessly small chunk.
	case s.hasHoles && !f.acceptHoles(p, s.entries):
	default:
		if p.log.TotalBytes == 0 {
			p.log.Current = askedAt.UTC()
			p.log.Filling = backup.Filling{Active: true, Broker: p.replica}
		}
		p.end = s.end
		f.queueWrite(p, s.entries, s.next)
	}
}

// acceptHoles returns false if the holes in some entries may hide a tombstone or marker for records that the log holds.
// The log is then restarted, or the partition has an err.
func (r *run) acceptHoles(p *partition, entries []byte) bool {
	var reason string
	switch {
	case p.log.TotalBytes == 0:
		return true
	case hasEmptiedMarker(entries, p.log.Open):
		reason = "compaction has removed a transaction's marker"
	case r.Clock.Now().Sub(p.log.Current) >= p.topic.deleteRetention:
		reason = "their last copy is older than delete.retention.ms"
	case p.log.Filling.Active && p.log.Filling.Broker != p.replica:
		reason = "they are compacted, and moved to another broker during their first copy"
	default:
		return true
	}
	if p.staleCopies < maxStaleCopies {
		p.staleCopies++
		r.restart(p, reason)
		return false
	}
	if len(p.log.Open) > 0 {
		p.err = errLostMarker
		return false
	}
	r.omissions.add("Deleted keys may remain, because compaction was faster than the copy", p.String())
	return true
}

// hasEmptiedMarker reports whether the marker of an open transaction no longer says commit or abort.
func hasEmptiedMarker(entries []byte, open []backup.Transaction) bool {
	awaited := make(map[int64]bool, len(open))
	for _, txn := range open {
		awaited[txn.ProducerID] = true
	}
	for len(awaited) > 0 {
		e, rest, err := batch.NextEntry(entries)
		if err != nil { // the end
			break
		}
		entries = rest
		b, isBatch := e.Batch()
		if !isBatch || !b.IsControl() || !awaited[b.ProducerID()] {
			continue
		}
		if b.Count() == 0 {
			return true
		}
		delete(awaited, b.ProducerID())
	}
	return false
}

// selection is the part of a response that belongs in the log.
type selection struct {
	entries   []byte
	next, end int64
	hasHoles  bool
	overlaps  bool
}

func selectEntries(p *partition, row *fetchRow) selection {
	s := selection{next: p.next, end: p.end}
	from, to := 0, 0
	for s.next < s.end {
		e, _, err := batch.NextEntry(row.RecordBatches[to:])
		if err != nil { // the next fetch begins with this entry, and reports it if it is more than cut off
			break
		}
		to += e.Len()
		if s.next == p.next && e.LastOffset() < p.next {
			from = to
			continue
		}
		if b, ok := e.Batch(); ok && s.next == p.next {
			s.overlaps = p.log.TotalBytes > 0 && b.BaseOffset() < p.next
		}
		if backup.CountMissing(e, s.next) > 0 {
			// The record that replaced a removed one may lie beyond the end.
			s.hasHoles = true
			s.end = max(s.end, row.HighWatermark)
		}
		s.next = e.LastOffset() + 1
	}
	s.entries = row.RecordBatches[from:to]
	return s
}
