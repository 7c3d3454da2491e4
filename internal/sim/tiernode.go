package sim

import (
	"context"
	"time"

	"weir/internal/config"
	"weir/internal/coordinator"
	"weir/internal/metadata/image"
	"weir/internal/replication"
	"weir/internal/tier/archive"
	"weir/internal/tier/logview"
	"weir/internal/tier/manager"
	"weir/internal/tier/reader"
	"weir/internal/tier/store"
)

// tiering is the tiered storage of one process. It is zero in other runs.
type tiering struct {
	manager *manager.Manager
	reader  *reader.Reader
}

func (w *World) openBucket() {
	w.bucket = newBucket(w)
	w.copies = &copies{w: w, archive: w.newArchive(w.bucket), byID: map[string]*remoteCopy{}}
}

func (w *World) newArchive(s store.Store) *archive.Archive {
	o := archive.Options{Layout: archive.Aiven, ChunkBytes: w.set.Tier.ChunkBytes, Compress: w.set.Tier.Compress}
	if w.set.Tier.LocalLayout {
		o.Layout = archive.Local
	}
	return archive.New(s, o)
}

// openTiering makes the manager and the reader, and connects them to the replicas, as package broker does.
func (n *node) openTiering(o *replication.Options) {
	const ms = time.Millisecond
	w, t := n.w, &n.tiering
	objects, effective := w.newArchive(storeLink{n}), func() *config.Effective { return w.effective }
	t.manager = manager.New(manager.Options{
		NodeID: n.id, Clock: n.clock, Rand: w.random().Split(), Logger: n.logger, Buffers: w.batches, Archive: objects,
		CatchUp: n.catchUp, Partitions: 1, Config: effective, DeletionTime: n.guard.DeletionTime,
		Connect:     func(to int32, who string) coordinator.Node { return link{n, to, who} },
		CreateTopic: func() {}, // the simulation's admin creates it
		Interval:    300 * ms, Backoff: 60 * ms, MaxBackoff: 300 * ms, RequestTimeout: requestMs * 2 / 3 * ms,
		FetchWait: fetchWaitMs * ms, StoreTimeout: storeMs * ms, Tick: 100 * ms, Grace: 400 * ms, Jitter: 0.2,
	})
	t.reader = reader.New(reader.Options{
		Archive: objects, View: t.manager.View, Config: effective, Clock: n.clock, Buffers: w.batches, Logger: n.logger,
		CacheBytes: w.set.Tier.CacheBytes, PieceBytes: 400, ReadAhead: 4, Timeout: storeMs * ms, Backoff: 50 * ms, Hold: 100 * ms, Idle: time.Second,
	})
	o.Remote, o.Leaderships = logview.Remote{Source: t.manager, State: t.reader.State, Delay: 800 * ms}, t.manager
	o.Fetch.Timeout = 2 * storeMs * ms // of a follower's read from the store
	n.q.Subscribe(t.manager)
}

// catchUp returns when the node's image has all that is committed now.
func (n *node) catchUp(ctx context.Context) error {
	committed := n.w.check.meta.image.Provenance.Offset
	steppedImages{n}.WaitFor(ctx, func(img *image.Image) bool { return img.Provenance.Offset >= committed })
	return context.Cause(ctx)
}

// runTiering runs the manager from the moment at which the broker has caught up with the controller.
func (n *node) runTiering(ctx context.Context) {
	n.tasks.Until(func() bool { return n.serving() || ctx.Err() != nil })
	n.tiering.manager.Run(ctx)
	n.tiering.reader.Stop()
}
