// Package otlp forwards clients' metrics to an OpenTelemetry collector, as protobuf over HTTP.
//
//	exporter.go  the bounded queue, and the goroutine that runs while it is not empty
//	settings.go  what is read from the configuration
//	send.go      requests to the collector, and their retries
//	labels.go    adds a client's identity to its metrics
package otlp

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/addon/telemetry"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/config"
)

const (
	// maxRequest limits a request that holds several pushes.
	maxRequest = 1 << 20
	// flushTimeout is how long Close waits for the queue to empty.
	flushTimeout = 2 * time.Second
)

var (
	errQueueFull = errors.New("the queue is full (weir.telemetry.queue.bytes)")
	errClosed    = errors.New("the broker is stopping")
)

// Options configure an Exporter.
type Options struct {
	config.Collector
	Timeout    time.Duration // of one request
	QueueBytes int64
	TLS        *tls.Config
	NodeID     int32
	Clock      clock.Clock
	Logger     *slog.Logger
}

// Stats count pushes, unless the name says otherwise.
type Stats struct {
	Forwarded      int64
	Overflowed     int64 // dropped because the queue was full
	Failed         int64 // dropped because the collector refused them or could not be reached
	RejectedPoints int64 // in requests that the collector accepted in part
	QueuedBytes    int64 // including the request in flight
}

// Exporter is a telemetry.Exporter. It is safe for concurrent use.
type Exporter struct {
	o      Options
	client *http.Client
	lines  *loggers.Limiter
	ctx    context.Context
	cancel context.CancelFunc

	mu     sync.Mutex
	queue  [][]byte
	idle   chan struct{} // closed when the sending goroutine ends; nil while there is none
	closed bool
	stats  Stats
}

// New returns an exporter, which connects when it has something to send.
func New(o Options) *Exporter {
	e := &Exporter{o: o, lines: loggers.NewLimiter(3, 1.0/60)}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.client = &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: o.TLS, IdleConnTimeout: time.Minute},
		// A redirect would take the secret headers to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return e
}

// Stats returns the current counters.
func (e *Exporter) Stats() Stats {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.stats
}

// Export labels a push and queues it. A push that does not fit is dropped, which is no error of the client.
func (e *Exporter) Export(labels []telemetry.Label, metrics []byte) error {
	push, err := addLabels(metrics, append(slices.Clip(labels), telemetry.Label{Name: "node_id", Value: strconv.Itoa(int(e.o.NodeID))}))
	if err != nil || len(push) == 0 {
		return err
	}
	if err := e.enqueue(push); err != nil {
		e.warn("dropped client metrics", "pushes", 1, "err", err)
	}
	return nil
}

func (e *Exporter) enqueue(push []byte) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.closed:
		e.stats.Failed++
		return errClosed
	case e.stats.QueuedBytes+int64(len(push)) > e.o.QueueBytes:
		e.stats.Overflowed++
		return errQueueFull
	}
	e.queue = append(e.queue, push)
	e.stats.QueuedBytes += int64(len(push))
	if e.idle == nil {
		e.idle = make(chan struct{})
		clock.Go(e.o.Clock, func() {
			for pushes := e.take(); len(pushes) > 0; pushes = e.take() {
				e.deliver(pushes)
			}
		})
	}
	return nil
}

// take removes the pushes of the next request from the queue. When it returns none, the goroutine must end.
func (e *Exporter) take() [][]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.queue) == 0 {
		close(e.idle)
		e.queue, e.idle = nil, nil
		return nil
	}
	n, size := 1, len(e.queue[0])
	for ; n < len(e.queue) && size+len(e.queue[n]) <= maxRequest; n++ {
		size += len(e.queue[n])
	}
	pushes := slices.Clone(e.queue[:n])
	clear(e.queue[:n])
	e.queue = e.queue[n:]
	return pushes
}

// deliver sends pushes in one request, and counts the outcome.
func (e *Exporter) deliver(pushes [][]byte) {
	body := slices.Concat(pushes...)
	rejected, err := e.send(body)
	if refusesContent(err) && len(pushes) > 1 { // one client's bad metrics must not cost the others theirs
		e.deliver(pushes[:len(pushes)/2])
		e.deliver(pushes[len(pushes)/2:])
		return
	}
	if err != nil {
		e.warn("dropped client metrics", "pushes", len(pushes), "err", err)
	} else if rejected > 0 {
		e.warn("the collector rejected some client metrics", "points", rejected)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stats.QueuedBytes -= int64(len(body))
	if err != nil {
		e.stats.Failed += int64(len(pushes))
		return
	}
	e.stats.Forwarded += int64(len(pushes))
	e.stats.RejectedPoints += rejected
}

func (e *Exporter) warn(message string, args ...any) {
	if skipped, ok := e.lines.Admit(e.o.Clock.Now()); ok {
		e.o.Logger.Warn(message, append(args, "collector", e.o.Endpoint.Host, "similar_lines_left_out", skipped)...)
	}
}

// Close sends what is queued until flushTimeout or the end of ctx, and drops the rest.
func (e *Exporter) Close(ctx context.Context) {
	e.mu.Lock()
	e.closed = true
	idle := e.idle
	e.mu.Unlock()
	defer e.client.CloseIdleConnections()
	defer e.cancel()
	if idle == nil {
		return
	}
	ctx, cancel := clock.WithTimeout(ctx, e.o.Clock, flushTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, e.cancel)()
	<-idle
}
