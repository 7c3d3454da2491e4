package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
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
