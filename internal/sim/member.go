package sim

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/format"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/lifecycle"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/dirs"
)

// join starts the broker's registration and heartbeats.
func (n *node) join(previousEpoch int64) {
	incarnation := uuid.Random(n.w.dice)
	n.member = lifecycle.New(lifecycle.Options{
		NodeID:        n.id,
		ClusterID:     n.w.clusterID(),
		Incarnation:   incarnation,
		Before:        n.dirs.TakeOver(incarnation),
		Endpoints:     n.endpoints(),
		Rack:          n.rack(),
		Features:      func() []image.FeatureRange { return format.Served(false) },
		Dirs:          idsOf(n.dirs.Dirs()),
		Cordoned:      n.dirs.Cordoned,
		PreviousEpoch: previousEpoch,
		Controller:    controllerLink{n},
		Images:        steppedImages{n},
		Interval:      n.w.timeout(heartbeatMs, 2000),
		Clock:         n.clock,
		Logger:        n.logger,
		WantFence:     n.watchdog.WantFence,
		Ready:         n.replicas.Ready,
		OfflineDirs:   func() []uuid.UUID { return idsOf(n.dirs.OfflineDirs()) },
	})
	n.tasks.Go(func() { n.failed = n.member.Run(context.Background()) })
}

func idsOf(list []*dirs.Dir) (ids []uuid.UUID) {
	for _, d := range list {
		if d.ID != uuid.Zero { // offline from the start
			ids = append(ids, d.ID)
		}
	}
	return ids
}

// shutDown begins a controlled shutdown.
func (n *node) shutDown() {
	if !n.up || n.stopping || n.member.Epoch() < 0 {
		return
	}
	n.stopping = true
	n.tasks.Go(func() {
		ctx, cancel := clock.WithTimeout(context.Background(), n.clock, 3*sessionMs*time.Millisecond)
		defer cancel()
		n.logger.Info("- stopping", "err", n.member.Shutdown(ctx))
		n.stopBackground()
		run := n.run
		n.w.after(0, func() { // a task cannot end its own process
			if n.run == run {
				n.leave()
			}
		})
	})
	n.w.touch(n)
}

// serving reports whether the broker is unfenced and stays.
func (n *node) serving() bool { return n.up && !n.stopping && n.member.Phase() == lifecycle.Running }

// controllerLink carries a task's requests to the active controller.
type controllerLink struct{ n *node }

// Do implements lifecycle.Controller.
func (l controllerLink) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	var res kmsg.Response
	done := false
	l.n.tasks.Until(func() bool { return l.n.q.Leader().ID != kraft.None || ctx.Err() != nil })
	l.n.control("heartbeat", req, func(r kmsg.Response) { res, done = r, true })
	l.n.tasks.Until(func() bool { return done || ctx.Err() != nil })
	if res == nil {
		return nil, errCut
	}
	return res, nil
}

// steppedImages lets tasks wait for a node's images.
type steppedImages struct{ n *node }

// Image implements lifecycle.Images.
func (s steppedImages) Image() *image.Image { return s.n.q.Images().Image() }

// Current implements lifecycle.Images.
func (s steppedImages) Current(img *image.Image) bool { return s.n.q.Images().Current(img) }

// WaitFor implements lifecycle.Images. Like quorum.Images, it tests each image once.
func (s steppedImages) WaitFor(ctx context.Context, ok func(*image.Image) bool) (img *image.Image) {
	s.n.tasks.Until(func() bool {
		tested := img
		img = s.Image()
		return img != tested && ok(img) || ctx.Err() != nil
	})
	return img
}
