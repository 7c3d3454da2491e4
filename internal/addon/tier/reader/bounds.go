package reader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
)

// Highest returns the last offset of a replica's log that is in the remote tier, or -1 (KIP-1005).
func (r *Reader) Highest(replica *partition.Replica) (int64, error) {
	src, err := r.sourceOf(replica)
	if err != nil {
		return -1, err
	}
	return src.view.Highest(src.history), nil
}

// OffsetsBefore is Replica.OffsetsBefore for both tiers. A remote segment's largest timestamp stands for the time of its last change.
func (r *Reader) OffsetsBefore(replica *partition.Replica, timestamp int64, limit int) ([]int64, error) {
	offsets, err := replica.OffsetsBefore(timestamp, limit)
	if err != nil || len(offsets) == limit || !wholelog.HasRemote(replica) {
		return offsets, err
	}
	src, err := r.sourceOf(replica)
	if err != nil {
		return nil, err
	}
	below, logStart := src.localStart, replica.Log().LogStart()
	if len(offsets) > 0 {
		below = offsets[len(offsets)-1]
	}
	for _, s := range slices.Backward(slices.Collect(src.view.From(src.history, logStart))) {
		if start := max(s.StartOffset, logStart); start < below && len(offsets) < limit && (len(offsets) > 0 || s.MaxTimestamp <= timestamp) {
			offsets, below = append(offsets, start), start
		}
	}
	return offsets, nil
}

// State returns the leader epoch checkpoint and the producer snapshot of a segment, for a follower that starts after it.
// It calls the store itself, so that a follower never waits behind consumers.
func (r *Reader) State(ctx context.Context, s *tier.Segment) (epochs, producers []byte, err error) {
	ctx, cancel := clock.WithTimeout(ctx, r.o.Clock, r.o.Timeout)
	defer cancel()
	remote, err := r.o.Archive.Open(ctx, s)
	if err == nil {
		epochs, err = remote.Index(ctx, archive.LeaderEpochs)
	}
	if err == nil {
		producers, err = remote.Index(ctx, archive.ProducerSnapshot)
	}
	if err != nil {
		if err = classify("manifest or index", err); !errors.Is(context.Cause(ctx), context.Canceled) {
			r.report(s, err)
		}
		return nil, nil, fmt.Errorf("%w: %s: %w", wholelog.ErrUnavailable, describe(s), err)
	}
	return epochs, producers, nil
}

// Batches passes the verified batches of a segment to visit, until that fails. It bypasses the cache.
func (r *Reader) Batches(ctx context.Context, s *tier.Segment, visit func(batch.Entry) error) error {
	opening, cancel := clock.WithTimeout(ctx, r.o.Clock, r.o.Timeout)
	remote, err := r.o.Archive.Open(opening, s)
	if cancel(); err != nil {
		return classify("manifest", err)
	}
	for m := (mark{offset: s.StartOffset}); m.position < s.Size; {
		reading, cancel := clock.WithTimeout(ctx, r.o.Clock, r.o.Timeout)
		data, err := remote.ReadLog(reading, m.position, max(r.o.PieceBytes, remote.ChunkBytes(), m.need)+peekLen, nil)
		if cancel(); err != nil {
			return classify("log", err)
		}
		p, err := parsePiece(s, m, data)
		if long, ok := errors.AsType[*longBatchError](err); ok && long.size <= maxBatchBytes {
			m.need = long.size
			continue
		} else if err != nil {
			return &damageError{describe(s), err}
		}
		for i := range p.count() {
			if err := visit(p.batch(i)); err != nil {
				return err
			}
		}
		m = mark{offset: p.next, position: p.end}
	}
	return nil
}
