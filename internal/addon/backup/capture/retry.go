package capture

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
)

const (
	firstDelay = 20 * time.Millisecond
	maxDelay   = time.Second
	// minAttempts keeps one slow round from using up the whole timeout.
	minAttempts = 3
	// parallelRequests bounds the requests other than fetches that are sent at a time.
	parallelRequests = 16
	namesPerRequest  = 200
)

var errNoLeader = errors.New("no leader is known")

// connect returns a client whose error is kerr.UnsupportedVersion if the broker does not know a request's API.
func (r *run) connect(broker int32) query.Client {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		version, err := r.Client.MaxVersion(ctx, broker, kmsg.Key(req.Key()))
		if err != nil {
			return nil, err
		}
		if version < 0 {
			return nil, kerr.UnsupportedVersion
		}
		return r.Client.Do(ctx, broker, req)
	}
}

// callEach sends a request to several brokers, and returns a response or an error for each.
func callEach[R kmsg.Response](ctx context.Context, r *run, brokers []int32, req kmsg.Request) ([]R, []error) {
	responses := make([]R, len(brokers))
	errs := make([]error, len(brokers))
	clock.All(r.Clock, len(brokers), parallelRequests, func(i int) {
		responses[i], errs[i] = query.Call[R](ctx, r.connect(brokers[i]), req)
	})
	return responses, errs
}

// callAny retries until some broker responds, and aborts the run if none does. It reports whether there is a
// response, which a cluster without that API does not give.
func callAny[R kmsg.Response](ctx context.Context, r *run, req kmsg.Request) (res R, ok bool) {
	err := r.retry(ctx, func() (err error) {
		res, err = query.Call[R](ctx, r.connect(source.AnyBroker), req)
		ok = err == nil
		if errors.Is(err, kerr.UnsupportedVersion) {
			return nil
		}
		return err
	})
	if err != nil {
		r.abort(err)
	}
	return res, ok
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// currentTimeout is short once something has timed out, so that one outage does not hold up every step in turn.
func (r *run) currentTimeout() time.Duration {
	if r.hasTimedOut {
		return r.Timeout / 10
	}
	return r.Timeout
}

func (r *run) retry(ctx context.Context, try func() error) error {
	return r.retryFor(ctx, r.currentTimeout(), try)
}

func (r *run) retryFor(ctx context.Context, timeout time.Duration, try func() error) error {
	deadline := r.Clock.Now().Add(timeout)
	var delay backoff.Delay[time.Duration]
	for attempt := 1; ctx.Err() == nil; attempt++ {
		err := try()
		if err == nil {
			return nil
		}
		if attempt >= minAttempts && !r.Clock.Now().Before(deadline) {
			r.hasTimedOut = true
			return err
		}
		r.Client.Rotate()
		clock.Sleep(ctx, r.Clock, delay.Next(firstDelay, maxDelay))
	}
	return context.Cause(ctx)
}

// retryPartitions calls try until it has left each partition without an err, or the partition is deleted or has
// a fault.
func (r *run) retryPartitions(ctx context.Context, parts []*partition, try func([]*partition)) {
	parts = keepActive(parts)
	for _, p := range parts {
		p.failures = 0
	}
	var delay backoff.Delay[time.Duration]
	for len(parts) > 0 && ctx.Err() == nil {
		for _, p := range parts {
			p.err = p.checkLeader()
		}
		try(keepSuccessful(parts))
		parts = r.countFailures(parts)
		if len(parts) == 0 {
			return
		}
		r.Client.Rotate()
		clock.Sleep(ctx, r.Clock, delay.Next(firstDelay, maxDelay))
		r.refresh(ctx)
		parts = keepActive(parts)
	}
}

// countFailures returns the partitions to retry.
func (r *run) countFailures(parts []*partition) []*partition {
	var again []*partition
	now := r.Clock.Now()
	timeout := r.currentTimeout()
	for _, p := range parts {
		if p.err == nil {
			continue
		}
		if p.failures == 0 {
			p.failingSince = now
		}
		p.failures++
		switch {
		case p.failures < minAttempts:
			again = append(again, p)
		case isDenied(p.err):
			p.fault = p.err
		case now.Sub(p.failingSince) >= timeout:
			p.fault = p.err
			r.hasTimedOut = true
		default:
			again = append(again, p)
		}
	}
	return again
}

// askLeaders calls ask for each leader with its partitions, concurrently.
func (r *run) askLeaders(parts []*partition, ask func(leader int32, led []*partition)) {
	led := map[int32][]*partition{}
	for _, p := range parts {
		if p.leader >= 0 {
			led[p.leader] = append(led[p.leader], p)
		}
	}
	leaders := slices.Sorted(maps.Keys(led))
	clock.All(r.Clock, len(leaders), parallelRequests, func(i int) { ask(leaders[i], led[leaders[i]]) })
}
