package api

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// ProducerIDs hands out single producer ids from blocks that the controller allocates to this broker.
type ProducerIDs struct {
	Controller Controller
	NodeID     int32
	// Epoch is this broker's registered epoch.
	Epoch  func() int64
	Images Images
	Clock  clock.Clock
	Waits  *ControllerWaits

	once sync.Once
	turn chan struct{} // holds a token while nobody refills; the simulation cannot wait for a mutex

	mu         sync.Mutex
	next, last int64 // [next, last) is left of the block
}

// Next returns an id that no other producer has. It asks the controller for a new block when the present one is used up, or a
// new mirror link or a loss has retired it.
func (p *ProducerIDs) Next(ctx context.Context) (int64, error) {
	const name = "producer ids"
	refill := func(ctx context.Context) failures { return failures{name: p.refill(ctx)} }
	for {
		id, ok := p.take()
		if ok {
			return id, nil
		}
		failed := p.Waits.awaitChange(ctx, kmsg.InitProducerID, []string{name}, maxControllerWait, refill)
		if failed[name] != nil {
			return 0, failed[name]
		}
	}
}

func (p *ProducerIDs) take() (id int64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.hasIDsLocked() {
		return 0, false
	}
	p.next++
	return p.next - 1, true
}

func (p *ProducerIDs) hasIDsLocked() bool {
	return p.next < p.last && p.next >= p.Images.Image().RetiredBelow()
}

// refill gets a new block, unless a concurrent call has done so.
func (p *ProducerIDs) refill(ctx context.Context) error {
	p.once.Do(func() {
		p.turn = make(chan struct{}, 1)
		p.turn <- struct{}{}
	})
	if _, err := clock.Receive(ctx, p.Clock, p.turn, nil); err != nil {
		return err
	}
	defer func() { p.turn <- struct{}{} }()
	p.mu.Lock()
	refilled := p.hasIDsLocked()
	p.mu.Unlock()
	if refilled {
		return nil
	}

	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = p.NodeID, p.Epoch()
	r, err := p.Controller.Do(ctx, req)
	if err != nil {
		return err
	}
	res := r.(*kmsg.AllocateProducerIDsResponse)
	if err := kerr.ErrorForCode(res.ErrorCode); err != nil {
		return err
	}
	// The block is used only once this broker has seen it committed, so that an id is never given out twice.
	end := res.ProducerIDStart + int64(res.ProducerIDLen)
	img := p.Images.WaitFor(ctx, func(i *image.Image) bool { return i.NextProducerID() >= end })
	if img.NextProducerID() < end {
		return context.Cause(ctx)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next, p.last = res.ProducerIDStart, end
	return nil
}
