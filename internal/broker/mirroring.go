package broker

import (
	"context"

	"weir/internal/base/loggers"
	"weir/internal/mirror"
	"weir/internal/mirror/copier"
	"weir/internal/mirror/source"
	"weir/internal/mirror/source/connect"
	"weir/internal/protocol/uuid"
	"weir/internal/replication"
)

// mirroring is a broker's part in copying other clusters.
type mirroring struct {
	copier *copier.Copier
	// caughtUp is closed when the image is current. An older one may name a source that was replaced.
	caughtUp chan struct{}
}

// MirrorStatus implements api.MirrorReporter.
func (m *mirroring) MirrorStatus(topic uuid.UUID) []mirror.Status { return m.copier.Status(topic) }

// LinkStatus implements api.MirrorReporter.
func (m *mirroring) LinkStatus() []mirror.LinkStatus { return nil }

func (b *Broker) openMirroring() {
	b.mirroring = mirroring{caughtUp: make(chan struct{}), copier: copier.New(copier.Options{
		ClusterID: b.dirs.ClusterID(), Connect: b.connectToSource, Windows: b.windows, Buffers: b.buffers,
		Clock: b.clock, Logger: b.log(loggers.Replication), Tuning: copier.DefaultTuning(),
	})}
	b.quorum.Subscribe(b.mirroring.copier)
}

func (b *Broker) connectToSource(s mirror.Source) (source.Dialer, error) {
	o := connect.Options{JavaProperties: b.o.JavaProperties, Clock: b.clock, Logger: b.log(loggers.Peer)}
	return connect.NewDialer(s.Properties(), o.WithSettings(b.o.Static))
}

// withMirroring lets the copier see the leaderships.
func (b *Broker) withMirroring(o replication.Options) replication.Options {
	o.Leaderships = leaderships{o.Leaderships, b.mirroring.copier}
	return o
}

func (b *Broker) runCopier(ctx context.Context) error {
	select {
	case <-b.mirroring.caughtUp:
		b.mirroring.copier.Run(ctx)
	case <-ctx.Done():
	}
	return nil
}
