package api

import (
	"sync/atomic"
	"testing"

	"weir/internal/protocol/uuid"
	"weir/internal/storage"
)

type extentCounter struct {
	pending atomic.Bool
	writes  atomic.Int32
}

func (c *extentCounter) Record(uuid.UUID, storage.Extent) { c.pending.Store(true) }

func (c *extentCounter) Forget() {}

func (c *extentCounter) Write() {
	if c.pending.Swap(false) {
		c.writes.Add(1)
	}
}

func TestProduceWritesExtentsOnceBeforeItResponds(t *testing.T) {
	r := newRig(t, 3, 1)
	r.extents.writes.Store(0)
	r.produce(t.Context(), produceRequest(1, 0, 1, 2))
	if writes, pending := r.extents.writes.Load(), r.extents.pending.Load(); writes != 1 || pending {
		t.Errorf("%d writes, extents pending: %t", writes, pending)
	}
}
