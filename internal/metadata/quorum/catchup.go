package quorum

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/backoff"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/kraft/rpc"
)

// CatchUp returns when the image and all subscribers have applied everything that was committed before the call.
func (n *Node) CatchUp(ctx context.Context) error {
	var retry backoff.Delay[time.Duration]
	for {
		changed, leader := n.leaderChanged(), n.Leader()
		end, err := n.fetchCommittedEnd(ctx, leader)
		if err == nil {
			return n.awaitImage(ctx, end, leader.Epoch)
		}
		if !again(err) && !n.wasReplaced(err) {
			return fmt.Errorf("read the end of the metadata log: %w", err)
		}
		if n.pause(ctx, changed, leader.ID, retry.Next(retryFirst, retryMost)); ctx.Err() != nil {
			return fmt.Errorf("read the end of the metadata log: %w: %w", context.Cause(ctx), err)
		}
	}
}

// awaitImage also waits for the leader's epoch. A new leader's high watermark may be stale, but the first record of its epoch
// follows all that was committed before.
func (n *Node) awaitImage(ctx context.Context, end int64, epoch int32) error {
	reached := func(img *image.Image) bool { return img.Provenance.Offset >= end-1 && img.Provenance.Epoch >= epoch }
	if img := n.images.WaitFor(ctx, reached); !reached(img) {
		return fmt.Errorf("the metadata is applied up to offset %d of %d: %w", img.Provenance.Offset, end-1, context.Cause(ctx))
	}
	return nil
}

// isStillLeader reports whether a majority knows of no successor.
func (n *Node) isStillLeader(ctx context.Context) bool {
	// The caller's end must not close the connections, which leases use too.
	p, err := n.pollVoters(context.WithoutCancel(ctx), maxSilence, n.leaderChanged())
	return err == nil && p.leader.ID == n.o.NodeID
}

// fetchCommittedEnd returns the leader's high watermark. It uses Fetch, because DescribeQuorum needs a permission that nodes may lack.
func (n *Node) fetchCommittedEnd(ctx context.Context, leader kraft.LeaderAndEpoch) (int64, error) {
	switch {
	case leader.ID == kraft.None:
		return 0, &NotControllerError{Leader: kraft.None}
	case leader.ID == n.o.NodeID && n.hasJustWoken() && !n.isStillLeader(ctx):
		return 0, &NotControllerError{Leader: kraft.None}
	case leader.ID == n.o.NodeID && n.machine != nil:
		return max(n.machine.Committed().Offset+1, n.o.Log.HighWatermark()), nil // brokers may learn of a commit before the machine
	}
	res, err := n.remote(ctx, leader.ID, n.buildEndFetch(leader.Epoch))
	if err != nil {
		return 0, err
	}
	fetched, err := decodeEndFetch(res)
	if err != nil {
		return 0, err
	}
	if fetched.Code != kraft.OK {
		return 0, &NotControllerError{Leader: fetched.Leader.ID}
	}
	return fetched.HighWatermark, nil
}

// buildEndFetch returns a fetch beyond the log's end. It diverges, so the response comes at once and has no records.
func (n *Node) buildEndFetch(epoch int32) kmsg.Request {
	req, _ := rpc.EncodeRequest(kraft.FetchRequest{
		Replica: kraft.Replica{ID: kraft.None}, Epoch: epoch, Offset: math.MaxInt64, LastEpoch: epoch, MaxBytes: 1,
	}, n.o.ClusterID, 0) // version 0 lets the client choose
	return req
}

// decodeEndFetch returns an error unless the response says which leader its sender knows.
func decodeEndFetch(res kmsg.Response) (kraft.FetchResponse, error) {
	body, _, err := rpc.DecodeResponse(res)
	if err != nil {
		return kraft.FetchResponse{}, err
	}
	fetched := body.(kraft.FetchResponse)
	switch fetched.Code {
	case kraft.OK, kraft.NotLeader, kraft.FencedLeaderEpoch, kraft.UnknownLeaderEpoch:
		return fetched, nil
	default:
		return fetched, kerr.ErrorForCode(int16(fetched.Code))
	}
}
