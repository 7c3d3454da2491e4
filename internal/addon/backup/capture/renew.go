package capture

import (
	"context"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
)

// maxDefragmentedBytes spreads the renewal of fragmented copies over several runs.
const maxDefragmentedBytes = 256 << 20

// RenewalError means that a run could not store an object, perhaps because its renewed copies have filled the store.
type RenewalError struct {
	error
	Topics []uuid.UUID
}

func (e *RenewalError) Unwrap() error { return e.error }

// addRenewals returns a RenewalError if the run has renewed any copy.
func (r *run) addRenewals(err error) error {
	var topics []uuid.UUID
	for _, p := range r.listPartitions() {
		if p.isRenewed {
			topics = append(topics, p.topic.ID)
		}
	}
	if len(topics) == 0 {
		return err
	}
	return &RenewalError{error: err, Topics: topics}
}

// renew replaces the copies that have aged. The partitions' sizes must have been read before their ends.
func (r *run) renew(ctx context.Context, parts []*partition) {
	var renewedBytes int64
	var trimmed []*partition
	for _, p := range keepActive(parts) {
		if p.log.IsEmpty() { // so is every log that does not continue the previous point
			continue
		}
		r.noteCompaction(p)
		isFragmented := r.writer.IsFragmented(p.log) && renewedBytes < maxDefragmentedBytes
		isStale := r.isDue(p, p.log.CompactedAt)
		isTrimmed := r.isDue(p, p.log.TrimmedAt)
		switch {
		case p.size > 0 && p.log.Bytes() >= 2*p.size:
			r.restart(p, "compaction has halved them")
		case r.Keep == 0, !isStale && !isFragmented && !isTrimmed, r.Clock.Now().Sub(p.log.RenewalFailedAt) < r.Keep:
		case r.PostponeRenewal:
			r.postponeRenewal(p, "the store may lack the space")
		case isStale || isFragmented:
			renewedBytes += p.log.Bytes()
			p.isRenewed = true
			r.restart(p, "their copies had many small objects, or values that compaction may have removed")
		default:
			p.isRenewed = true
			trimmed = append(trimmed, p)
		}
	}
	clock.All(r.Clock, len(trimmed), parallelFetches, func(i int) {
		p := trimmed[i]
		var err error
		p.log, err = r.writer.DropTrimmed(ctx, &p.topic.Topic, p.log)
		if err != nil {
			r.abort(err)
		}
	})
}

// postponeRenewal continues the previous copy, so that new records are still backed up.
func (r *run) postponeRenewal(p *partition, reason string) {
	r.omissions.add("Removed records stay longer in the copies that could not be renewed ("+reason+")", p.String())
	p.previous.RenewalFailedAt = r.Clock.Now().UTC() // a later fault falls back to this copy too
	p.log = *p.previous
}

// noteCompaction assumes that compaction has removed records, unless the source has the copy's end and size.
func (r *run) noteCompaction(p *partition) {
	switch {
	case !p.topic.compacted:
	case p.end == p.log.End && p.size == p.log.Bytes():
		p.log.CompactedAt = time.Time{}
	case p.log.CompactedAt.IsZero():
		p.log.CompactedAt = r.Clock.Now().UTC()
	}
}

// isDue reports whether Keep has passed since a time. Each partition waits up to half as long again, so that no run has
// to renew them all.
func (r *run) isDue(p *partition, since time.Time) bool {
	if since.IsZero() {
		return false
	}
	const steps = 1000
	step := crc32.ChecksumIEEE([]byte(p.String())) % steps
	return r.Clock.Now().Sub(since) >= r.Keep+r.Keep/2/steps*time.Duration(step)
}

// measureCompacted reads the sizes of the compacted partitions that have a copy.
func (r *run) measureCompacted(ctx context.Context, parts []*partition) {
	parts = keep(keepActive(parts), func(p *partition) bool { return p.topic.compacted && !p.log.IsEmpty() })
	r.askLeaders(parts, func(leader int32, led []*partition) {
		sizes, err := r.readSizes(ctx, leader, led)
		if err != nil {
			r.notes.add("The copies of compacted topics cannot shrink while their sizes are unknown", explain(err))
		}
		for _, p := range led {
			p.size = sizes[p.key()]
		}
	})
}

func (r *run) readSizes(ctx context.Context, broker int32, parts []*partition) (map[partitionKey]int64, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for _, some := range splitByTopic(parts) {
		t := kmsg.DescribeLogDirsRequestTopic{Topic: some[0].topic.Name, Partitions: listIndexes(some)}
		req.Topics = append(req.Topics, t)
	}
	res, err := query.Call[*kmsg.DescribeLogDirsResponse](ctx, r.connect(broker), req)
	if err != nil {
		return nil, err
	}
	sizes := map[partitionKey]int64{}
	for _, dir := range res.Dirs {
		for _, t := range dir.Topics {
			for _, q := range t.Partitions {
				if !q.IsFuture {
					sizes[partitionKey{t.Topic, q.Partition}] = q.Size
				}
			}
		}
	}
	return sizes, kerr.ErrorForCode(res.ErrorCode)
}
