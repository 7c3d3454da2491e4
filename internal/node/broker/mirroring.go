package broker

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/addon/mirror/copier"
	"weir/internal/addon/mirror/link"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/source/connect"
	"weir/internal/common/base/loggers"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
)

// mirroring is a broker's part in copying other clusters.
type mirroring struct {
	copier   *copier.Copier
	links    *link.Manager
	replicas func() *replication.Manager
}

// MirrorStatus returns the partitions of a mirror topic that the broker leads.
func (m *mirroring) MirrorStatus(topic uuid.UUID) []mirror.Status {
	return slices.Concat(m.copier.Status(topic), m.replicas().MirrorBlocked(topic), m.replicas().MirrorFailedOver(topic))
}

func (b *Broker) openMirroring() {
	m, logger := &b.mirroring, b.log(loggers.Replication)
	m.replicas = func() *replication.Manager { return b.replicas }
	m.copier = copier.New(adjust(b, copier.Options{
		ClusterID: b.dirs.ClusterID(), Connect: b.connectToSource, Windows: b.windows, Buffers: b.buffers,
		Read: func(r *partition.Replica, q partition.ReadRequest) (partition.Read, error) {
			return wholelog.OrLocal(b.tiering.remote()).Read(r, q)
		},
		Clock: b.clock, Logger: logger, Tuning: copier.DefaultTuning(),
	}))
	m.links = link.New(adjust(b, link.Options{
		NodeID: b.o.Node.NodeID, ClusterID: b.dirs.ClusterID(), Dial: b.connectToSource, Controller: b.quorum, Image: b.image, CatchUp: b.quorum.CatchUp,
		Connect: func(node int32) coordinator.Node {
			return b.peers.Connect(node, fmt.Sprintf("broker-%d-mirror", b.o.Node.NodeID))
		},
		Clock: b.clock, Logger: logger,
	}.WithSettings(b.o.Static)))
	b.quorum.Subscribe(m.copier)
	b.quorum.Subscribe(m.links)
}

func (b *Broker) stopLinks(ctx context.Context, _ ending) error {
	b.mirroring.links.Stop(ctx)
	return nil
}

func (b *Broker) connectToSource(s mirror.Source) (source.Dialer, error) {
	o := connect.Options{JavaProperties: b.o.JavaProperties, Dial: b.o.Dial, Clock: b.clock, Logger: b.log(loggers.Peer)}
	return connect.NewDialer(s.Properties(), o.WithSettings(b.o.Static))
}

// withMirroring lets the copier see the leaderships.
func (b *Broker) withMirroring(o replication.Options) replication.Options {
	o.Leaderships = replication.AllLeaderships{o.Leaderships, b.mirroring.copier}
	return o
}

// runCopier waits for a current image, because an older one may name a source that was replaced.
func (b *Broker) runCopier(ctx context.Context) error {
	return b.runOnceCaughtUp(ctx, b.mirroring.copier.Run)
}
