package client

import (
	"context"
	"errors"
	"math"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/tool/cli"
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
	e    *cli.Env
	once sync.Once
}

func unreachable(e *cli.Env) []kgo.Opt { return []kgo.Opt{kgo.WithHooks(&connectWarning{e: e})} }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *connectWarning) OnBrokerConnect(b kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed) {
		return
	}
	w.once.Do(func() { w.e.Hint("no connection to %s (%v); still trying", hostPort(b.Host, b.Port), err) })
}
