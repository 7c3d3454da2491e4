package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/uuid"
	"weir/internal/replication/partition"
)

// Moving returns the topics in which this broker is handing over or taking over a leadership.
type Moving func() map[uuid.UUID]bool

// awaitMovingTopics holds a request whose response would name a leader that a running transfer replaces.
func (m *Metadata) awaitMovingTopics(ctx context.Context, req *kmsg.MetadataRequest) {
	if m.Moving == nil || len(m.Moving()) == 0 {
		return
	}
	for t := range topicsOf(m.Images.Image(), req) {
		awaitNextImage(ctx, m.Clock, m.Images, m.Images.Image(), func() bool { return m.Moving()[t.ID] })
	}
}

// awaitTakeover holds a refused write if its replica is about to lead, and reports whether to repeat the append.
func (d *produced) awaitTakeover(ctx context.Context, r *partition.Replica, err error) bool {
	if _, refused := errors.AsType[*partition.NotLeaderError](err); !refused || !r.TakingOver() {
		return false
	}
	// Unlike the replica's mark, Moving also ends if the disk hangs.
	expected := func() bool { return r.TakingOver() && d.p.Moving()[r.TopicID()] }
	d.img = awaitNextImage(ctx, d.p.Clock, d.p.Images, d.p.Images.Image(), expected)
	return true
}
