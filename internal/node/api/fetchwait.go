package api

import (
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication"
)

// maxRetirementWait bounds the wait for the image that explains a retired replica.
const maxRetirementWait = time.Second

func (f *fetchState) hasEnough() bool {
	return f.isUrgent || f.isExhausted || f.size >= int64(f.minBytes)
}

func (f *fetchState) shouldWait() bool {
	return !f.hasEnough() && f.req.MaxWaitMillis > 0 && len(f.session.parts) > 0
}

func (f *fetchState) maxWait() time.Duration {
	return time.Duration(f.req.MaxWaitMillis) * time.Millisecond
}

// awaitRecords reads what changes until there is enough for a response. It returns limit if that has passed, or else 0.
// The channel newLeadership, which may be nil, ends the wait unless a partition is held.
func (f *fetchState) awaitRecords(
	ctx context.Context, limit time.Duration, newLeadership <-chan struct{},
) time.Duration {
	timeout, stop := clock.After(f.handler.Clock, limit)
	defer stop()
	for !f.hasEnough() {
		switch clock.Select(ctx, f.handler.Clock, f.session.wake, newLeadership, timeout) {
		case nil:
			return 0
		case newLeadership:
			newLeadership = nil
			if len(f.held) == 0 {
				f.readNews()
				return 0
			}
		case f.session.wake:
			f.readAfterWake(ctx)
		case timeout:
			f.readNews() // a high watermark does not wake a follower
			return limit
		}
	}
	return 0
}

func (f *fetchState) readAfterWake(ctx context.Context) {
	f.img = f.awaitRetirements(ctx)
	f.wasWoken = true
	f.readNews()
}

// awaitRetirements returns the image to read by. A replica is retired before the image without it is published, which
// takes seconds if thousands are deleted. Waiting for that image lets the response say that the topic is gone.
// A follower does not need that, and the commits of its other partitions would wait too.
func (f *fetchState) awaitRetirements(ctx context.Context) *image.Image {
	h := f.handler
	if f.session.follower {
		return h.Images.Image()
	}
	for _, p := range f.session.pending() {
		if p.replica == nil {
			continue
		}
		_, err := h.Replicas.Replica(p.topicID, p.key.partition)
		if _, isRetired := errors.AsType[*replication.NotHostedError](err); isRetired {
			return f.awaitRemoval(ctx, p) // the others are almost always in the same image
		}
	}
	return h.Images.Image()
}

func (f *fetchState) awaitRemoval(ctx context.Context, p *fetchPart) *image.Image {
	h := f.handler
	limited, cancel := clock.WithTimeout(ctx, h.Clock, maxRetirementWait)
	defer cancel()
	return h.Images.WaitFor(limited, func(next *image.Image) bool {
		state := partitionOf(next, p)
		return state == nil || !slices.Contains(state.Replicas, h.NodeID)
	})
}
