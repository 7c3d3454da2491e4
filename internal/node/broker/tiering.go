package broker

import (
	"context"
	"errors"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/backend"
	"weir/internal/addon/tier/logview"
	"weir/internal/addon/tier/manager"
	"weir/internal/addon/tier/reader"
	"weir/internal/common/base/loggers"
	"weir/internal/node/api"
	"weir/internal/node/coordinator"
	"weir/internal/node/network"
	"weir/internal/node/replication"
	"weir/internal/node/replication/wholelog"
)

// tiering is a broker's tiered storage. Without it all fields are zero.
type tiering struct {
	store   string
	archive *archive.Archive
	topic   manager.Topic
	manager *manager.Manager
	reader  *reader.Reader
}

// remote returns nil without tiered storage. A nil *reader.Reader in the interface would not be nil.
func (t *tiering) remote() wholelog.Remote {
	if t.reader == nil {
		return nil
	}
	return t.reader
}

func (t *tiering) usage() []tier.Usage {
	if t.manager == nil {
		return nil
	}
	return t.manager.Usage()
}

func (b *Broker) checkTiering(s Scope) []error {
	if s.Depth < CheckKeys {
		return []error{errorOf(manager.TopicOf(b.o.Static)), errorOf(backend.Parse(b.o.Static))}
	}
	return []error{b.openStore()}
}

// openStore refuses settings that Weir cannot serve. It does not contact the store, which may be down.
func (b *Broker) openStore() error {
	topic, topicErr := manager.TopicOf(b.o.Static)
	settings, err := backend.Parse(b.o.Static)
	if err := errors.Join(err, topicErr); err != nil {
		return err
	}
	b.tiering = tiering{store: settings.String(), topic: topic}
	b.tiering.archive, err = settings.Open(b.o.FS)
	for _, w := range settings.Warnings {
		b.logger.Warn("a setting of tiered storage has no effect", "key", w.Key, "reason", w.Message)
	}
	return err
}

func (b *Broker) openTiering() {
	t, logger := &b.tiering, b.log(loggers.Storage)
	topic := api.NewCoordinated(nil, api.InternalTopic{
		Name: tier.MetadataTopic, Partitions: t.topic.Partitions, Replicas: t.topic.Replicas, Configs: t.topic.Configs,
	})
	t.manager = manager.New(adjust(b, manager.Options{
		NodeID: b.o.Node.NodeID, Archive: t.archive, Store: t.store, Config: b.eff, CatchUp: b.quorum.CatchUp, DeletionTime: b.deletionTime,
		ClusterID:   b.dirs.ClusterID(),
		Connect:     func(node int32, clientID string) coordinator.Node { return b.peers.Connect(node, clientID) },
		CreateTopic: func() { topic.CreateTopic(b.clock, b.quorum.Images(), b.quorum, logger) },
		Clock:       b.clock, Rand: b.o.Rand(), Logger: logger, Buffers: b.buffers,
	}.WithSettings(b.o.Static)))
	b.quorum.Subscribe(t.manager)

	o := reader.DefaultOptions(network.BudgetOf(b.o.Static))
	o.Archive, o.View, o.Config = t.archive, t.manager.View, b.currentConfig
	o.Clock, o.Buffers, o.Logger, o.Charge = b.clock, b.buffers, logger, func(n int64) { b.clients.Charge(n) }
	t.reader = reader.New(adjust(b, o))
	logger.Info("tiered storage is on", "store", t.store)
}

// withTiering lets the replicas see the remote segments, and the manager their leaderships.
func (b *Broker) withTiering(o replication.Options) replication.Options {
	if t := &b.tiering; t.manager != nil {
		o.Remote = logview.Remote{Source: t.manager, State: t.reader.State, Batches: t.reader.Batches, ConfirmLoss: t.manager.ConfirmLoss}
		o.Leaderships = replication.AllLeaderships{o.Leaderships, t.manager}
	}
	return o
}

func (b *Broker) runTiering(ctx context.Context) error {
	return b.runOnceCaughtUp(ctx, b.tiering.manager.Run)
}

func (b *Broker) closeTiering(context.Context, ending) error {
	b.tiering.reader.Stop()
	return nil
}
