package client

import (
	"context"
	"errors"
	"io"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// retryTimeout is how long requests are tried again by clients that produce and consume: a cluster may lose brokers meanwhile.
const retryTimeout = 45 * time.Second

// connections are settings that producers and consumers share.
func (s *settings) connections() []kgo.Opt {
	const idleKey = "connections.max.idle.ms"
	idleMs := s.long(idleKey, (9 * time.Minute).Milliseconds(), math.MinInt64)
	if idleMs < 0 { // never closed
		idleMs = math.MaxInt64
	}
	out := []kgo.Opt{
		kgo.RetryTimeout(retryTimeout),
		kgo.AlwaysRetryEOF(), // a broker that is stopping closes new connections too; otherwise records would fail
		kgo.MetadataMaxAge(s.millisWithin("metadata.max.age.ms", 5*time.Minute, time.Second, time.Hour)),
		kgo.ConnIdleTimeout(s.clamp(idleKey, idleMs, time.Second, 15*time.Minute)),
	}
	if rack, ok := s.get("client.rack"); ok {
		out = append(out, kgo.Rack(rack))
	}
	if _, ok := s.props["retry.backoff.ms"]; ok {
		backoff := s.millis("retry.backoff.ms", 0)
		out = append(out, kgo.RetryBackoffFn(func(int) time.Duration { return backoff }))
	}
	if !s.bool("enable.metrics.push", true) {
		out = append(out, kgo.DisableClientMetrics())
	}
	return out
}

// connectWarning tells once that a broker cannot be reached: producers and consumers go on trying, and a person should know why nothing
// happens.
type connectWarning struct {
	e      Command
	props  Properties
	once   sync.Once
	served atomic.Bool // a broker has responded to a request for metadata

	// rejected ends when a handshake or login fails before that, which means that the settings are wrong.
	rejected context.Context
	reject   context.CancelCauseFunc
}

func newConnectWarning(e Command, props Properties) *connectWarning {
	w := &connectWarning{e: e, props: props}
	w.rejected, w.reject = context.WithCancelCause(context.Background())
	return w
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *connectWarning) OnBrokerConnect(b kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	switch {
	case err == nil || errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed):
	case errors.As(err, new(*silentError)): // the dialer has reported it
	case isDropout(err): // the client moves on to another broker
	case IsRejection(err) && !w.served.Load():
		w.reject(err)
	default:
		w.warn(b, err, w.props.handshakeHint(err))
	}
}

// OnBrokerRead implements kgo.HookBrokerRead. A SASL listener responds to ApiVersions, and closes at the next request.
func (w *connectWarning) OnBrokerRead(b kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	switch {
	case key != kmsg.Metadata.Int16() || w.served.Load():
	case err == nil:
		w.served.Store(true)
	case errors.Is(err, io.EOF):
		w.warn(b, errors.New("it closes the connection at the first request"), w.props.protocolHint())
	}
}

func (w *connectWarning) warn(b kgo.BrokerMetadata, err error, hint string) {
	w.once.Do(func() {
		w.e.Hint("no connection to %s (%v); still trying", hostPort(b.Host, b.Port), err)
		if hint != "" {
			w.e.Hint("%s", hint)
		}
	})
}

// poll runs a consumer's poll, and ends it with the error of a rejected handshake or login, which the client would retry forever.
func (w *connectWarning) poll(ctx context.Context, poll func(context.Context) kgo.Fetches) kgo.Fetches {
	if w.served.Load() {
		return poll(ctx)
	}
	polling, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.rejected, cancel)()
	f := poll(polling)
	if err := context.Cause(w.rejected); err != nil && f.NumRecords() == 0 {
		if hint := w.props.handshakeHint(err); hint != "" {
			w.e.Hint("%s", hint)
		}
		return kgo.NewErrFetch(err)
	}
	return f
}
