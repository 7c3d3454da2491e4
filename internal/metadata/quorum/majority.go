package quorum

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/network/peer"
)

const voterProbeTimeout = time.Second

// HasLostMajority probes the other voters, and reports whether so many have stopped that the rest can elect no leader.
// It is false for fewer than three voters, which lose their majority in every rolling restart.
func (t *Transport) HasLostMajority(ctx context.Context, img *image.Image) bool {
	set, _ := t.log.Voters()
	if set.Len() < 3 {
		return false
	}
	ctx, cancel := clock.WithTimeout(ctx, t.o.Clock, voterProbeTimeout)
	defer cancel()
	var probes clock.WaitGroup
	var stopped atomic.Int32
	for _, voter := range set.Voters() {
		if voter.ID == t.o.NodeID {
			continue
		}
		probes.Go(t.o.Clock, func() {
			if t.hasStopped(ctx, img, voter.ID) {
				stopped.Add(1)
			}
		})
	}
	probes.Wait(t.o.Clock)
	return 2*int(stopped.Load()) >= set.Len()
}

func (t *Transport) hasStopped(ctx context.Context, img *image.Image, voter int32) bool {
	client := t.link(linkKey{node: voter, probe: true})
	if client == nil {
		return false
	}
	request := kmsg.NewPtrApiVersionsRequest()
	request.Version = 2 // later versions must name the software
	_, err := client.Do(ctx, request)
	switch peer.KindOf(err) {
	case peer.Refused:
		return true
	case peer.Timeout, peer.Unreachable:
		// A stopped container is silent, but so is a slow node. Only the metadata tells them apart.
		broker, registered := img.Broker(voter)
		return registered && !broker.Active()
	default:
		return false
	}
}
