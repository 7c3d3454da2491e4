package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer"
)

// A controller executes the requests of a connection one after another, and the only way to stop waiting for one is to close the
// connection. So each forwarded request has a connection to itself: whatever happens to it, no other request waits or is repeated.

const (
	// maxForwarded is how many requests a node forwards at once. Further ones wait, each until its own timeout. With 1,024 files,
	// a combined node has 32 controller connections, which must hold the lanes and all other connections of two nodes.
	maxForwarded = 8
	// abandonedWait is how long a connection waits for a response that its client no longer wants. Closing it at once would let
	// a client with a short timeout cause a handshake and a login for each request.
	abandonedWait = time.Second
	// maxHangUps is how often the leader of one epoch may close the connection on an Envelope before the request fails.
	maxHangUps = 3
)

// errHungUp marks an Envelope whose connection the controller closed without a response.
var errHungUp = errors.New("the controller closed the connection without a response")

// forwardingLanes hands out the lanes from forwarding on, each to one request at a time.
type forwardingLanes struct {
	turns *limit.Limit // shares the lanes among clients

	mu   sync.Mutex
	busy [maxForwarded]bool
}

// acquire returns the lowest free lane, so that a quiet node keeps one connection.
func (f *forwardingLanes) acquire(ctx context.Context, c clock.Clock) (l lane, release func(), err error) {
	var client string
	if from, ok := originOf(ctx); ok {
		client = from.Principal.String() + " " + string(from.Host)
	}
	if err := f.turns.AcquireOn(ctx, c, client, 1); err != nil {
		return 0, nil, fmt.Errorf("%w while other requests were waiting for the controller", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.Index(f.busy[:], false)
	f.busy[i] = true
	return forwarding + lane(i), func() {
		f.mu.Lock()
		f.busy[i] = false
		f.mu.Unlock()
		f.turns.Release(client, 1)
	}, nil
}

// forward sends a request to the leader on a lane of its own, in an Envelope if it is a client's.
func (n *Node) forward(ctx context.Context, leader int32, req kmsg.Request) (kmsg.Response, error) {
	l, release, err := n.lanes.acquire(ctx, n.o.Clock)
	if err != nil {
		return nil, err
	}
	c := n.controllerClient(leader, l)
	from, forwarded := originOf(ctx)
	switch {
	case !forwarded:
		defer release()
		return c.Do(ctx, req)
	case !Forwardable(kmsg.Key(req.Key())): // the node's own request, for a client that may leave
		return n.sendOnLane(ctx, c, req, release)
	}
	v, err := innerVersion(ctx, c, req)
	if err != nil {
		release()
		return nil, err
	}
	wrapped := wrap(from, req, v)
	if wrapped == nil {
		release()
		return nil, fmt.Errorf("%w: %w", ErrTooLargeToForward, wire.ErrLongString)
	}
	res, err := n.sendOnLane(ctx, c, wrapped, release)
	env, _ := res.(*kmsg.EnvelopeResponse)
	switch {
	case peer.KindOf(err) == peer.TooLarge:
		return nil, fmt.Errorf("%w: %w", ErrTooLargeToForward, err)
	case peer.KindOf(err) == peer.Disconnected:
		return nil, fmt.Errorf("%w: %w", errHungUp, err)
	case err != nil:
		return nil, err
	case env.ErrorCode == 0:
		return unwrap(req, v, env)
	case env.ErrorCode == kerr.NotController.Code:
		return nil, &NotControllerError{Leader: leader}
	}
	return nil, fmt.Errorf("the controller refused the envelope of %s: %w", kmsg.NameForKey(req.Key()), kerr.ErrorForCode(env.ErrorCode))
}

// ErrTooLargeToForward refuses a request that, inside its Envelope, exceeds the controller's socket.request.max.bytes.
var ErrTooLargeToForward = errors.New("the request is too large to forward to the controller; split it")

// sendOnLane returns when the response arrives or ctx ends. It calls release once the connection is free again, and may use req
// until then.
func (n *Node) sendOnLane(ctx context.Context, c *peer.Client, req kmsg.Request, release func()) (kmsg.Response, error) {
	var res kmsg.Response
	var err error
	sending, finish := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	clock.Go(n.o.Clock, func() {
		defer close(done)
		defer finish()
		defer release()
		res, err = c.Do(sending, req)
	})
	if clock.Wait(ctx, n.o.Clock, done) {
		return res, err
	}
	n.o.Clock.AfterFunc(abandonedWait, finish)
	return nil, fmt.Errorf("%w while waiting for the controller's response", ctx.Err())
}

// innerVersion is the version of the request inside an envelope: the client's,
// unless the controller is an Apache node that no longer knows one so old.
func innerVersion(ctx context.Context, c *peer.Client, req kmsg.Request) (int16, error) {
	own := req.GetVersion()
	low, high, err := c.Range(ctx, req.Key())
	return max(low, min(own, high)), err
}
