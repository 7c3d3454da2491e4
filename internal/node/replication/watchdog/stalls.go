package watchdog

import (
	"context"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/handover"
)

const (
	// isolateFor is how long a directory keeps its own fetchers after it has stalled. Each change costs new fetch
	// sessions, which the leaders keep for a while.
	isolateFor handover.Ticks = 240
	// yieldFor bounds how long requests wait for the image that shows a release.
	yieldFor handover.Ticks = 4
)

// containStalls keeps the data directories that stall away from the others, and notes in h if that has failed.
func (w *Watchdog) containStalls(h *Health, img *image.Image) {
	if w.dataDirs < 2 {
		return
	}
	var isolated []uuid.UUID
	for _, d := range w.disks {
		if !d.Data {
			continue
		}
		w.o.Replicas.SetStalled(d.ID, d.core.Stalling())
		if d.core.Stalling() {
			d.isolatedUntil = h.now + isolateFor
		}
		if h.now < d.isolatedUntil {
			isolated = append(isolated, d.ID)
		}
	}
	w.o.Replicas.Isolate(isolated)

	if img.Provenance.Offset >= w.awaited.offset {
		w.awaited = awaitedImage{offset: w.o.Log.HighWatermark() - 1, since: h.now}
	}
	if slices.ContainsFunc(h.Dirs, func(d DirHealth) bool { return d.Fault.Stalls() }) {
		imageStuck := w.duration(h.now-w.awaited.since) >= w.o.DiskTimeout
		h.uncontained = imageStuck || !img.Features().Directories()
	}
}

// awaitedImage is a committed offset of the metadata log, with the time from which an image with it was due.
type awaitedImage struct {
	offset int64
	since  handover.Ticks
}

// yield is a leadership that this broker has just released.
type yield struct {
	partition image.PartitionID
	until     handover.Ticks
}

// noteYield remembers the last leadership of a release, since the controller moves them in order.
func (w *Watchdog) noteYield(h *Health, img *image.Image, released []image.PartitionID) {
	if h.MetadataFault() != handover.Healthy { // no image will come
		return
	}
	for _, id := range slices.Backward(released) {
		if img.Partition(id).Leader == w.o.NodeID {
			w.yield.Store(&yield{partition: id, until: h.now + yieldFor})
			return
		}
	}
}

// Yielding reports whether the image still names this broker as the leader of replicas that it has just released.
func (w *Watchdog) Yielding() bool {
	y := w.yield.Load()
	if y == nil || w.Health().now >= y.until {
		return false
	}
	p := w.o.Image().Partition(y.partition)
	return p != nil && p.Leader == w.o.NodeID
}

// Interruptible runs a request that this broker makes to itself, and reports whether it has completed. A handover
// because of a disk cancels it and does not wait, just as it closes the connections of other brokers.
func (w *Watchdog) Interruptible(ctx context.Context, request func(context.Context)) bool {
	if w.dataDirs < 2 { // the caller has no other disk to serve
		request(ctx)
		return true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	interrupted := *w.interrupted.Load()
	done := make(chan struct{})
	clock.Go(w.o.Clock, func() {
		request(ctx)
		close(done)
	})
	return clock.Select(context.WithoutCancel(ctx), w.o.Clock, done, interrupted, nil) == done
}

// interrupt ends the running calls of Interruptible.
func (w *Watchdog) interrupt() {
	previous := w.interrupted.Swap(new(make(chan struct{})))
	close(*previous)
}
