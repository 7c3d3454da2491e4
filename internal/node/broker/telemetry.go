package broker

import (
	"context"
	"crypto/rand"

	"weir/internal/addon/telemetry"
	"weir/internal/addon/telemetry/otlp"
	"weir/internal/common/base/loggers"
	"weir/internal/node/api"
	"weir/internal/node/metrics"
)

// clientTelemetry holds the parts of KIP-714.
type clientTelemetry struct {
	service  *telemetry.Service
	exporter *otlp.Exporter // nil without weir.telemetry.otlp.endpoint
}

// exporterOptions loads the settings and TLS files for the collector.
func (b *Broker) exporterOptions() (otlp.Options, error) {
	return otlp.Options{NodeID: b.o.Node.NodeID, Clock: b.clock, Logger: b.logger}.WithSettings(b.o.Static)
}

func (b *Broker) openTelemetry(node *api.Node) error {
	collector, err := b.exporterOptions()
	if err != nil {
		return err
	}
	o := telemetry.Options{Random: rand.Reader, Readers: &b.buffers.Readers, Clock: b.clock, Logger: b.log(loggers.Network)}.WithSettings(b.o.Static)
	if collector.Endpoint != nil {
		b.telemetry.exporter = otlp.New(collector)
		o.Exporter = b.telemetry.exporter
	}
	b.telemetry.service = telemetry.New(o)
	b.quorum.Subscribe(b.telemetry.service)
	node.Telemetry = b.telemetry.service
	return nil
}

func (t clientTelemetry) close(ctx context.Context) {
	if t.exporter != nil {
		t.exporter.Close(ctx)
	}
}

func (t clientTelemetry) registerMetrics(r *metrics.Registry) {
	if t.exporter == nil {
		return
	}
	r.RegisterTelemetry(func() metrics.Telemetry {
		s, e := t.service.Stats(), t.exporter.Stats()
		return metrics.Telemetry{
			Instances: s.Instances, Throttled: s.Throttled, UnknownSubscriptions: s.UnknownSubscriptions,
			Exported: s.Exported, Invalid: s.Invalid,
			Forwarded: e.Forwarded, Overflowed: e.Overflowed, Failed: e.Failed, RejectedPoints: e.RejectedPoints, QueuedBytes: e.QueuedBytes,
		}
	})
}
