// Package move is the engine of all moves that a command or the console makes. It reviews plans, and starts, lists,
// throttles and cancels moves, with Kafka's requests alone. Its only state is in the cluster, so any process can finish
// what another has begun: the throttles of single moves (package moving), and the record of a run (balance.RunRecord).
//
//	plan.go      plans for chosen replicas; place.go chooses their brokers, and rights.go checks the client's rights
//	review.go    what any plan will do, in words
//	run.go       starts moves, and follows them to their end
//	runner.go    runs the plan of a rebalance or a decommission in batches; batch.go runs one of those
//	events.go    what a run tells and asks its user; cordon.go keeps new replicas off the brokers that leave
//	cancel.go    takes back moves; cancelrun.go takes back a whole run
//	list.go      the running moves, and what holds them up; progress.go watches them over time
//	throttle.go  sets, changes and removes throttles
//	cluster.go   reads brokers, partitions and disks; configs.go reads and changes configs
package move

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/poll"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	slowestPoll   = 2 * time.Second
	retryInterval = 250 * time.Millisecond
	// retryTimeout outlasts a failover or a quick restart.
	retryTimeout = time.Minute
	// lagTimeout is how long a broker's metadata may be behind the controller's.
	lagTimeout = 5 * time.Second
	// cleanupTimeout leaves time to remove the throttles after a move could not be cancelled.
	cleanupTimeout = 2 * retryTimeout
)

// Engine reads and changes a cluster. It is for one goroutine.
type Engine struct {
	c    *client.Client
	hint func(format string, args ...any)

	brokerTimeout   time.Duration // of askEach
	drained         []int32
	hasNoDrains     bool           // the cluster or this client cannot know any
	ignoresDefaults map[int32]bool // of the brokers that have told their version
}

// Connect returns an engine for a cluster.
func Connect(ctx context.Context, c *client.Client) (*Engine, error) {
	// This settles on a bootstrap server that responds. The client would otherwise wait for a frozen one.
	if _, err := c.Cluster(ctx, "describeCluster", true); err != nil {
		return nil, err
	}
	e := newEngine(c)
	return e, e.readDrains(ctx)
}

func newEngine(c *client.Client) *Engine {
	return &Engine{c: c, hint: c.HintOnce, brokerTimeout: quickTimeout, ignoresDefaults: map[int32]bool{}}
}

// readDrains updates the drained brokers. A client that may not read them sees none.
func (e *Engine) readDrains(ctx context.Context) error {
	if e.hasNoDrains {
		return nil
	}
	const noBroker = -1
	d, err := admin.OpenDrainer(ctx, e.c, noBroker)
	if errors.Is(err, admin.ErrNoDrains) || client.IsUnauthorized(err) {
		e.hasNoDrains = true
		return nil
	}
	if err != nil {
		return err
	}
	d.Close()
	e.drained = slices.Sorted(maps.Keys(d.Drained))
	return nil
}

func (e *Engine) isDrained(broker int32) bool { return slices.Contains(e.drained, broker) }

// finalError is a failure that no retry can cure.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

func isFinal(err error) bool {
	refusal, isRefused := errors.AsType[*client.Error](err)
	return errors.As(err, new(finalError)) || isRefused && !kerr.IsRetriable(kerr.ErrorForCode(refusal.Code))
}

// retry repeats an idempotent step until it succeeds, is refused permanently or has failed for retryTimeout.
func retry(ctx context.Context, step func() error) error {
	for deadline := time.Now().Add(retryTimeout); ; {
		err := step()
		if err == nil || isFinal(err) || time.Now().After(deadline) {
			return err
		}
		clock.Sleep(ctx, clock.System{}, retryInterval)
		if ctx.Err() != nil {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// await repeats a step until it reports that it is done. It bears failures for as long as a failover takes.
func await(ctx context.Context, step func() (done bool, _ error)) error {
	return poll.Until(ctx, slowestPoll, func() (done bool, _ error) {
		err := retry(ctx, func() (err error) {
			done, err = step()
			return err
		})
		return done, err
	})
}
