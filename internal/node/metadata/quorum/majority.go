package quorum

import (
	"context"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/network/peer"
)

const (
	voterProbeTime    = time.Second
	voterProbeBackoff = 100 * time.Millisecond
)

// HasLostMajority reports whether so many voters accept no connection for a second that the rest can elect no leader.
// It sends no request, so that a slow voter counts as running: its kernel still accepts.
func (t *Transport) HasLostMajority(ctx context.Context) bool {
	set, _ := t.log.Voters()
	var others [][]string
	for _, voter := range set.Voters() {
		if voter.ID != t.o.NodeID {
			others = append(others, t.o.Book.Addresses(voter.ID))
		}
	}
	stopped := t.countStopped(ctx, others)
	return ctx.Err() == nil && stopped > 0 && 2*stopped >= set.Len()
}

// countStopped takes the addresses of each voter. One without a known address may be running.
func (t *Transport) countStopped(ctx context.Context, voters [][]string) (stopped int) {
	ctx, cancel := clock.WithTimeout(ctx, t.o.Clock, voterProbeTime)
	defer cancel()
	var probes clock.WaitGroup
	running := make([]atomic.Bool, len(voters))
	for i, addresses := range voters {
		for _, address := range addresses {
			probes.Go(t.o.Clock, func() {
				if t.awaitListener(ctx, address) {
					running[i].Store(true)
				}
			})
		}
	}
	probes.Wait(t.o.Clock)
	for i, addresses := range voters {
		if len(addresses) > 0 && !running[i].Load() {
			stopped++
		}
	}
	return stopped
}

// awaitListener reports whether the address accepts a connection before ctx ends.
func (t *Transport) awaitListener(ctx context.Context, address string) bool {
	dial := t.o.Dial
	if dial == nil {
		dial = peer.DialTCP
	}
	for ctx.Err() == nil {
		conn, err := dial(ctx, address)
		if err == nil {
			_ = conn.Close() // nothing was written
			return true
		}
		clock.Sleep(ctx, t.o.Clock, voterProbeBackoff)
	}
	return false
}
