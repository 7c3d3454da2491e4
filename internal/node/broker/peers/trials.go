package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/reach"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/network/peer"
)

const (
	// trialDialTimeout allows for one lost SYN.
	trialDialTimeout = 2 * time.Second
	// connectionTrialTimeout covers all addresses of a peer.
	connectionTrialTimeout = 5 * time.Second
	// keepSuccess spares the peers a login for each run of a script that polls.
	keepSuccess = 10 * time.Second
	// maxKeepRefusal is the longest pause between attempts that leave a line in the peer's log.
	maxKeepRefusal = 30 * time.Second
)

// destination is what a trial connects to. A restart or a new address makes it another one, which is tried at once.
type destination struct {
	role        reach.Role
	node        int32
	incarnation uuid.UUID
	addresses   []string
}

// verdict is the result of a trial.
type verdict struct {
	outcome reach.Outcome
	cause   string
	logged  bool // the peer has probably logged it
}

// trial is the last attempt at one destination.
type trial struct {
	done    chan struct{} // closed when verdict is set
	verdict verdict

	expires time.Time // zero while it runs
	pause   backoff.Delay[time.Duration]
}

// trials lets all requests for the report share the attempts, so that their rate is bounded however often tools ask.
type trials struct {
	mu   sync.Mutex
	last map[string]*trial
}

// share returns the recent verdict on a destination, or else that of try.
func (t *trials) share(ctx context.Context, c clock.Clock, to destination, try func() verdict) verdict {
	current, isNew := t.claim(fmt.Sprint(to), c.Now())
	if isNew {
		t.finish(current, try(), c)
	}
	if !clock.Wait(ctx, c, current.done) {
		return verdict{outcome: reach.Unknown}
	}
	return current.verdict
}

func (t *trials) claim(key string, now time.Time) (current *trial, isNew bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.last, func(_ string, old *trial) bool {
		return !old.expires.IsZero() && now.Sub(old.expires) > maxKeepRefusal
	})
	previous := t.last[key]
	if previous != nil && (previous.expires.IsZero() || now.Before(previous.expires)) {
		return previous, false
	}
	current = &trial{done: make(chan struct{})}
	if previous != nil && previous.verdict.logged {
		current.pause = previous.pause
	}
	if t.last == nil {
		t.last = map[string]*trial{}
	}
	t.last[key] = current
	return current, true
}

func (t *trials) finish(current *trial, v verdict, c clock.Clock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	keep := reach.RetryAfter
	switch {
	case v.logged:
		keep = current.pause.Next(reach.RetryAfter, maxKeepRefusal)
	case v.outcome == reach.Connected:
		keep = keepSuccess
	}
	current.verdict, current.expires = v, c.Now().Add(keep)
	close(current.done)
}

// trialOptions returns a connection that only observes: its failure starts no election, and delays no other connection.
func (d *Dialer) trialOptions(to destination) peer.Options {
	security := d.brokers.Security
	if to.role == reach.Controller {
		security = d.controllers.Security
	}
	return peer.Options{
		Node: to.node, Cluster: d.cluster, ClientID: fmt.Sprintf("node-%d-doctor", d.o.Node.NodeID),
		Addresses: func() []string { return to.addresses }, Security: security,
		Dial: d.o.Dial, DialTimeout: trialDialTimeout, Clock: d.o.Clock, Logger: slog.New(slog.DiscardHandler),
	}
}

// tryConnection opens a connection as a failover would, with TLS, the login and the check of the peer's identity.
func (d *Dialer) tryConnection(ctx context.Context, to destination) verdict {
	if len(to.addresses) == 0 {
		return verdict{outcome: reach.Unknown}
	}
	return d.trials.share(ctx, d.o.Clock, to, func() verdict {
		ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, connectionTrialTimeout)
		defer cancel()
		var accepted atomic.Bool
		o := d.trialOptions(to)
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := d.dial(ctx, address)
			if err == nil {
				accepted.Store(true)
			}
			return conn, err
		}
		c := peer.New(o)
		defer c.Close()
		err := c.Connect(ctx)
		if err == nil && to.role == reach.Controller { // a broker's listener has the right ids too
			_, err = c.Version(ctx, int16(kmsg.Vote), 0)
		}
		if err != nil && ctx.Err() != nil {
			return verdict{outcome: reach.Unknown}
		}
		return classifyError(err, accepted.Load())
	})
}

// classifyError says what the error of a new connection proves. accepted reports whether TCP had connected.
func classifyError(err error, accepted bool) verdict {
	if err == nil {
		return verdict{outcome: reach.Connected}
	}
	v := verdict{outcome: reach.Unknown}
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	switch kind := peer.KindOf(err); {
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE): // this node is the crowded one
	case kind == peer.Rejected && !timedOut:
		v = verdict{outcome: reach.Rejected, logged: true}
	case kind == peer.WrongPeer, kind == peer.BadAnswer, kind == peer.UnsupportedVersion:
		v = verdict{outcome: reach.BadAddress, logged: true}
	case accepted:
	case kind == peer.Refused, kind == peer.Unreachable:
		v.outcome = reach.BadAddress
	case kind == peer.Timeout:
		v.outcome = reach.NoResponse
	}
	if v.outcome.Failed() {
		v.cause = fmt.Sprintf("%.500s", err)
	}
	return v
}

// tryOwnListener shows whether this broker's listener takes connections. The network may not lead from a node to its
// own advertised address, so a failure proves nothing, and the wait is short.
func (d *Dialer) tryOwnListener(ctx context.Context, self destination) verdict {
	return d.trials.share(ctx, d.o.Clock, self, func() verdict {
		ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, probeTimeout)
		defer cancel()
		for _, address := range self.addresses {
			conn, err := d.dial(ctx, address)
			if err == nil {
				err = conn.Close()
			}
			if err == nil {
				return verdict{outcome: reach.Connected}
			}
		}
		return verdict{outcome: reach.Unknown}
	})
}

func (d *Dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	if d.o.Dial == nil {
		return peer.DialTCP(ctx, address)
	}
	return d.o.Dial(ctx, address)
}
