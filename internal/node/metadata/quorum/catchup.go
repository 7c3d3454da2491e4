package quorum

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
)

// minRoundTimeout is the default of controller.quorum.request.timeout.ms. A sole voter works with any lower value.
const minRoundTimeout = 2 * time.Second

var errNoConfirmation = errors.New("the voters have not responded")

// CatchUp returns when the image and all subscribers have applied everything that was committed before the call.
// It asks the voters even on the quorum's leader, which cannot know by itself whether it has been replaced.
// Concurrent callers share their requests.
func (n *Node) CatchUp(ctx context.Context) error {
	failure := errNoConfirmation
	for {
		r := n.rounds.join()
		if !clock.Wait(ctx, n.o.Clock, r.done) {
			return fmt.Errorf("read the end of the metadata log: %w: %w", context.Cause(ctx), failure)
		}
		if r.err == nil {
			return n.awaitImage(ctx, r.poll.committedEnd, r.poll.leader.Epoch)
		}
		failure = r.err
	}
}

// runRounds polls the voters for the callers of CatchUp, one round at a time, until ctx ends.
func (n *Node) runRounds(ctx context.Context) {
	var retry backoff.Delay[time.Duration]
	for clock.Wait(ctx, n.o.Clock, n.rounds.wanted) {
		r := n.rounds.begin()
		changed, leader := n.leaderChanged(), n.Leader()
		if leader.ID == kraft.None {
			r.err = &NotControllerError{Leader: kraft.None}
		} else {
			r.poll, r.err = n.runRound(ctx, r, changed)
		}
		close(r.done)
		if r.err == nil {
			retry.Reset()
		} else {
			n.pause(ctx, changed, leader.ID, retry.Next(retryFirst, retryMost))
		}
	}
}

// runRound ends when the voters or a new commit confirm the leader, or when changed is closed.
func (n *Node) runRound(ctx context.Context, r *round, changed <-chan struct{}) (poll, error) {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	fromLeader := make(chan voterView, 1)
	read := func(id int32, leader kraft.LeaderAndEpoch) voterView {
		view := n.readViewInTurn(ctx, id, leader, r)
		if id == leader.ID {
			fromLeader <- view
		}
		return view
	}
	watch := func() voterView { return voterView{id: kraft.None, isNewCommit: n.awaitCommit(running, fromLeader)} }
	return n.pollVoters(ctx, n.getRoundTimeout(), changed, read, watch)
}

// awaitCommit reports whether the leader has committed a record that it appended after its response. A majority was
// then still in its epoch. This serves a node that reaches too few voters itself.
func (n *Node) awaitCommit(ctx context.Context, fromLeader <-chan voterView) bool {
	view, err := clock.Receive(ctx, n.o.Clock, fromLeader, nil)
	if err != nil || !view.leads || view.logEnd == 0 {
		return false
	}
	isNew := func(img *image.Image) bool {
		return img.Provenance.Epoch == view.epoch && img.Provenance.Offset >= view.logEnd
	}
	return isNew(n.images.WaitFor(ctx, isNew))
}

func (n *Node) getRoundTimeout() time.Duration { return max(n.o.RequestTimeout, minRoundTimeout) }

// readViewInTurn sends a voter one request at a time, so that requests do not pile up at a silent one while the others
// confirm round after round. It sends nothing once its round has ended.
func (n *Node) readViewInTurn(ctx context.Context, id int32, leader kraft.LeaderAndEpoch, r *round) voterView {
	turn := n.rounds.getTurn(id)
	if clock.Select(ctx, n.o.Clock, r.done, turn, nil) != turn {
		return voterView{id: id, err: errNoConfirmation}
	}
	if wake.IsClosed(r.done) { // Select chooses at random if both are ready
		wake.Signal(turn)
		return voterView{id: id, err: errNoConfirmation}
	}
	view := n.readView(ctx, id, catchUps, leader, n.getRoundTimeout())
	if view.err == nil {
		wake.Signal(turn)
	} else { // or each round would dial a stopped voter
		n.o.Clock.AfterFunc(retryFirst, func() { wake.Signal(turn) })
	}
	return view
}

// awaitImage also waits for the leader's epoch. A new leader's high watermark may be stale, but the first record
// of its epoch follows all that was committed before.
func (n *Node) awaitImage(ctx context.Context, end int64, epoch int32) error {
	reached := func(img *image.Image) bool { return img.Provenance.Offset >= end-1 && img.Provenance.Epoch >= epoch }
	if img := n.images.WaitFor(ctx, reached); !reached(img) {
		return fmt.Errorf("the metadata is applied up to offset %d of %d: %w",
			img.Provenance.Offset, end-1, context.Cause(ctx))
	}
	return nil
}

// buildEndFetch returns a fetch beyond the log's end. It diverges, so the response comes at once and has no records.
// DescribeQuorum would need a permission that nodes may lack.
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
