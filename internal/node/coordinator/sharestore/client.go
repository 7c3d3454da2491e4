package sharestore

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/backoff"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
)

// The first pause before a retry, which doubles up to the longest.
const (
	firstBackoff = 10 * time.Millisecond
	maxBackoff   = 250 * time.Millisecond
)

// Client calls the share coordinator. It is safe for concurrent use.
//
// A call is retried for up to Options.RetryFor while its coordinator is missing, loading, moving or unreachable. Then it
// fails with COORDINATOR_NOT_AVAILABLE, and may or may not have taken effect. Retries can reorder concurrent calls.
//
// The callbacks of Read and Write are called once, possibly before the method returns, and must not block. Callbacks of
// other calls can run inside any method, so the caller must not hold a lock that they take.
type Client struct {
	local  *Coordinator
	o      *Options
	life   context.Context
	cancel context.CancelFunc
	lanes  [lanes]*coordinator.Outbox[*call]
}

func newClient(local *Coordinator) *Client {
	c := &Client{local: local, o: &local.o}
	c.life, c.cancel = context.WithCancel(context.Background())
	for i := range c.lanes {
		c.lanes[i] = coordinator.NewOutbox(c.o.Clock, c.connect, c.deliver)
	}
	return c
}

func (c *Client) stop() {
	c.cancel()
	for _, lane := range c.lanes {
		lane.Stop()
	}
}

// Initialize creates or resets the state of share partitions. The results are in the order of inits.
func (c *Client) Initialize(ctx context.Context, inits []sharestate.Init) []sharestate.Result {
	return gather(ctx, c.o.Clock, len(inits), func(i int, done func(sharestate.Result)) {
		u := sharestate.Update{Key: inits[i].Key, StateEpoch: inits[i].StateEpoch, StartOffset: inits[i].StartOffset}
		c.start(ctx, sharestate.OpInitialize, u, done)
	})
}

// Delete removes the state of share partitions. A share partition without state is no error.
func (c *Client) Delete(ctx context.Context, keys []sharestate.Key) []sharestate.Result {
	return c.forKeys(ctx, sharestate.OpDelete, keys)
}

// Summary returns the state of share partitions without the batches. Without state the start offset is sharestate.Unset.
func (c *Client) Summary(ctx context.Context, keys []sharestate.Key) []sharestate.Result {
	return c.forKeys(ctx, sharestate.OpSummary, keys)
}

// Read returns the state of a share partition, and fences the leaders of earlier epochs.
func (c *Client) Read(key sharestate.Key, leaderEpoch int32, done func(sharestate.Result)) {
	c.start(c.life, sharestate.OpRead, sharestate.Update{Key: key, LeaderEpoch: leaderEpoch}, done)
}

// Write stores an update. It uses u.Batches until it calls done.
func (c *Client) Write(u sharestate.Update, done func(sharestate.Result)) {
	c.start(c.life, sharestate.OpWrite, u, done)
}

func (c *Client) forKeys(ctx context.Context, op sharestate.Op, keys []sharestate.Key) []sharestate.Result {
	return gather(ctx, c.o.Clock, len(keys), func(i int, done func(sharestate.Result)) {
		c.start(ctx, op, sharestate.Update{Key: keys[i]}, done)
	})
}

// call is one request with its retries.
type call struct {
	client   *Client
	ctx      context.Context
	request  sharestate.Request
	deadline time.Time
	backoff  backoff.Delay[time.Duration]
	done     func(sharestate.Result)
}

func (c *Client) start(ctx context.Context, op sharestate.Op, u sharestate.Update, done func(sharestate.Result)) {
	k := &call{
		client: c, ctx: ctx, request: sharestate.Request{Op: op, Update: u},
		deadline: c.o.Clock.Now().Add(c.o.RetryFor), done: done,
	}
	k.attempt()
}

func (k *call) attempt() {
	c := k.client
	if k.abandoned() {
		k.done(unavailable("The call was canceled."))
		return
	}
	img := c.o.Image()
	t, ok := img.Topic(Topic)
	if !ok {
		c.o.CreateTopic()
		k.settle(unavailable("The topic " + Topic + " does not exist yet."))
		return
	}
	id := coordinator.PartitionOf(k.request.Key.String(), int32(t.NumPartitions()))
	p, ok := t.Partition(id)
	switch {
	case !ok || p.Leader < 0:
		k.settle(unavailable("The partition of " + Topic + " has no leader."))
	case p.Leader == c.o.NodeID:
		c.local.submit(id, &k.request, k.settle)
	case !c.lanes[coordinator.PartitionOf(k.request.Key.Group, lanes)].Put(p.Leader, k):
		k.settle(unavailable("The broker is stopping."))
	}
}

func (k *call) abandoned() bool { return k.ctx.Err() != nil || k.client.life.Err() != nil }

// settle ends an attempt: it completes the call or schedules a retry.
func (k *call) settle(r sharestate.Result) {
	c := k.client
	switch pause := k.backoff.Next(firstBackoff, maxBackoff); {
	case r.Err == nil || !k.retriable(r.Err):
		k.done(r)
	case k.abandoned() || c.o.Clock.Now().Add(pause).After(k.deadline):
		k.done(unavailable(r.Message))
	default:
		c.o.Clock.AfterFunc(pause, k.attempt)
	}
}

func (k *call) retriable(err *kerr.Error) bool {
	switch err {
	case kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.RequestTimedOut:
		return true
	case kerr.UnknownTopicOrPartition:
		return k.client.local.exists(k.request.Key.Topic, k.request.Key.Partition) // one of the two images is behind
	}
	return false
}

func unavailable(why string) sharestate.Result {
	r := sharestate.Failure(kerr.CoordinatorNotAvailable)
	r.Message = why
	return r
}
