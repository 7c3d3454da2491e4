package telemetry

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/protocol/batch/compress"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api/clientmetrics"
)

// Exporter takes the metrics that clients push.
type Exporter interface {
	// Export takes an uncompressed OTLP MetricsData, which it must not keep. It does not wait. An error means invalid metrics.
	Export(labels []Label, metrics []byte) error
}

// Options configure a Service.
type Options struct {
	MaxBytes int       // telemetry.max.bytes
	Exporter Exporter  // nil: pushes are discarded, as in Kafka without a receiver plug-in
	Random   io.Reader // for instance ids; safe for concurrent use
	Clock    clock.Clock
	Logger   *slog.Logger
	Readers  *compress.Pool // bounds decompression; may be nil
}

// Stats are the counters of a Service.
type Stats struct {
	Instances            int
	Throttled            int64
	UnknownSubscriptions int64
	Exported             int64
	Invalid              int64
}

// Service implements clientmetrics.Receiver.
type Service struct {
	o             Options
	subscriptions atomic.Pointer[subscriptions]
	lines         *loggers.Limiter

	mu        sync.Mutex
	instances instances
	stats     Stats

	// exporting lets one push at a time expand, which bounds the memory however many clients push.
	exporting sync.Mutex
}

// New returns a service without subscriptions: see Apply.
func New(o Options) *Service {
	s := &Service{o: o, lines: loggers.NewLimiter(10, 0.1)}
	if o.Readers == nil {
		s.o.Readers = new(compress.Pool)
	}
	s.subscriptions.Store(newSubscriptions(0, nil, o.Logger))
	return s
}

// Exports reports whether pushes go anywhere.
func (s *Service) Exports() bool { return s.o.Exporter != nil }

// Stats returns the current counters.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.Instances = s.instances.active(s.o.Clock.Now())
	return stats
}

// Subscribe fills in the response to GetTelemetrySubscriptions. A client without an instance id gets a random one.
func (s *Service) Subscribe(ctx context.Context, c clientmetrics.Client, res *kmsg.GetTelemetrySubscriptionsResponse) {
	if c.Instance.IsZero() {
		c.Instance = uuid.Random(s.o.Random)
	}
	subs := s.subscriptions.Load()
	t, metrics, err := subs.evaluate(ctx, c)
	if err != nil {
		res.ErrorCode = kerr.RequestTimedOut.Code
		return
	}
	if refusal := s.admit(c, subs.version, t, (*instance).admitGet); refusal != nil {
		res.ErrorCode = refusal.Code
		return
	}
	res.ClientInstanceID, res.SubscriptionID, res.RequestedMetrics = c.Instance, t.id, metrics
	res.AcceptedCompressionTypes = []int8{int8(compress.Zstd), int8(compress.Lz4), int8(compress.Gzip), int8(compress.Snappy)}
	res.PushIntervalMillis, res.TelemetryMaxBytes, res.DeltaTemporality = int32(t.interval.Milliseconds()), int32(s.o.MaxBytes), true
}

// Push serves PushTelemetry, and returns nil if it accepts the push.
func (s *Service) Push(ctx context.Context, c clientmetrics.Client, req *kmsg.PushTelemetryRequest) *kerr.Error {
	if c.Instance.IsZero() || c.Instance == (uuid.UUID{15: 1}) { // the ids that Kafka reserves
		return kerr.InvalidRequest
	}
	subs := s.subscriptions.Load()
	t, err := s.termsOf(ctx, c, subs)
	if err != nil {
		return kerr.RequestTimedOut
	}
	refusal := s.admit(c, subs.version, t, func(in *instance, now time.Time) *kerr.Error { return in.admitPush(now, req, s.o.MaxBytes) })
	if refusal != nil || len(req.Metrics) == 0 || !s.Exports() {
		return refusal
	}
	if err = s.export(c, compress.Codec(req.CompressionType), req.Metrics); err != nil {
		if skipped, ok := s.lines.Admit(s.o.Clock.Now()); ok {
			s.o.Logger.Warn("refused a client's metrics", "client", c.Source, "instance", c.Instance, "err", err,
				"similar_lines_left_out", skipped)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.stats.Invalid++
		return kerr.InvalidRecord
	}
	s.stats.Exported++
	return nil
}

// termsOf prefers the terms of a known instance, because ctx may have ended: a client disconnects after its last push.
func (s *Service) termsOf(ctx context.Context, c clientmetrics.Client, subs *subscriptions) (t terms, err error) {
	s.mu.Lock()
	in := s.instances.find(s.o.Clock.Now(), c, subs.version)
	if in != nil {
		t = in.terms
	}
	s.mu.Unlock()
	if in == nil {
		t, _, err = subs.evaluate(ctx, c)
	}
	return t, err
}

// admit runs a check on the client's instance, which it creates if need be, and counts the refusals.
func (s *Service) admit(
	c clientmetrics.Client, version uint64, t terms, check func(*instance, time.Time) *kerr.Error,
) *kerr.Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.o.Clock.Now()
	in := s.instances.find(now, c, version)
	if in == nil {
		in = &instance{id: c.Instance, source: c.Source, version: version, terms: t}
		s.instances.add(now, in)
	}
	in.terms = t
	refusal := check(in, now)
	switch refusal {
	case kerr.ThrottlingQuotaExceeded:
		s.stats.Throttled++
	case kerr.UnknownSubscriptionID:
		s.stats.UnknownSubscriptions++
	}
	return refusal
}

func (s *Service) export(c clientmetrics.Client, codec compress.Codec, metrics []byte) (err error) {
	s.exporting.Lock()
	defer s.exporting.Unlock()
	if codec != compress.None {
		if metrics, err = s.decompress(codec, metrics); err != nil {
			return fmt.Errorf("decompressing %s: %w", codec, err)
		}
	}
	return s.o.Exporter.Export(labelsOf(c), metrics)
}

func (s *Service) decompress(codec compress.Codec, data []byte) ([]byte, error) {
	r, err := s.o.Readers.Open("client telemetry", codec, data, false)
	if err != nil {
		return nil, err
	}
	defer s.o.Readers.Close(r)
	plain, err := io.ReadAll(io.LimitReader(r, int64(s.o.MaxBytes)+1))
	if len(plain) > s.o.MaxBytes {
		return nil, fmt.Errorf("the result exceeds telemetry.max.bytes=%d", s.o.MaxBytes)
	}
	return plain, err
}
