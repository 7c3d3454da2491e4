package broker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/config"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api"
	"weir/internal/node/broker/peers"
	"weir/internal/node/broker/quotas"
	"weir/internal/node/coordinator/statetopics"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metadata/liveness"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/quota/clients"
)

// openQuorum opens the metadata log, which a broker alone only follows, and joins
// the controller to it where there is one.
func (b *Broker) openQuorum() error {
	s, n := b.o.Static, b.o.Node
	meta := b.dirs.MetadataDir()
	voters := quorum.StaticVoters(n)
	book := quorum.NewBook(n.ControllerListeners[0], voters)
	b.peers.SetCluster(b.dirs.ClusterID())
	b.silence = b.peers.NewSilenceMonitor(book, adjust(b, liveness.MonitorOptions{
		Clock: b.clock, Logger: b.log(loggers.Lifecycle),
		Heartbeat: func() {
			if b.running() { // other phases have their own pace
				b.lifecycle.Wake()
			}
		},
	}.WithSettings(s, n)))
	b.transport = quorum.NewTransport(quorum.TransportOptions{
		Contacts: b.silence,
		Dial:     b.counters.QuorumDialer(b.o.Dial),
		NodeID:   n.NodeID, ClusterID: b.dirs.ClusterID(), Book: book,
		Endpoints: ControllerEndpoints(n),
		Security:  b.peers.Controllers().Security,
		Failures:  b.peers.Controllers().Failures,
		Clock:     b.clock, Logger: b.log(loggers.Controller),
	}.WithSettings(s, n))
	var err error
	b.metalog, err = metalog.Open(adjust(b, metalog.Options{
		FS: b.o.FS, Dir: meta.Path, Self: kraft.Replica{ID: n.NodeID, Dir: meta.ID},
		Endpoints: ControllerEndpoints(n), Voters: voters, Seeds: len(b.transport.Bootstrap()),
		Clock: b.clock, Rand: b.o.Rand(), Logger: b.log(loggers.Controller), Transport: b.transport, DeletionTime: b.deletionTime,
		CheckLevels: func(levels metalog.Levels) error { return format.CheckLevels(b.served(), levels) },
	}.WithSettings(s)))
	if err != nil {
		return fmt.Errorf("metadata log in %s: %w", filepath.Join(meta.Path, metalog.PartitionDir), err)
	}
	b.resizeReserve()
	b.dirs.BorrowFrom(b.metalog.Reserve())
	b.transport.Bind(b.metalog)
	o := quorum.Options{
		NodeID: n.NodeID, ClusterID: b.dirs.ClusterID(), Log: b.metalog, Book: book, Transport: b.transport, Dial: b.o.Dial,
		Rand: b.o.Rand(), Clock: b.clock, Logger: b.log(loggers.Controller),
		Security: b.peers.Controllers().Security,
		Failures: b.peers.Controllers().Failures,
	}
	if n.Controller {
		o.Join = &quorum.JoinOptions{Self: kraft.Replica{ID: n.NodeID, Dir: meta.ID}, Endpoints: ControllerEndpoints(n)}
		if o.Core, err = b.controllerCore(); err != nil {
			return err
		}
		b.liveness = liveness.New(liveness.Options{
			NodeID: n.NodeID, Dial: b.o.Dial, Routes: b.peers.LivenessRoutes, Active: func() bool { return b.quorum.Active() },
			Fence: func(ctx context.Context, dead []controller.BrokerRef) error { return b.quorum.FenceDead(ctx, dead) },
			Clock: b.clock, Logger: b.log(loggers.Lifecycle),
			ClusterID: b.dirs.ClusterID(),
			Failures:  b.peers.Brokers().Failures,
		})
		o.Activated = b.liveness.Lead
		o.AskBroker = b.peers.AskBroker
	}
	b.quotas = clients.New(b.clock, clients.ClientWindow(s), clients.MutationWindow(s))
	o.Contacts, o.Quotas, o.ClockGuard = b.silence, b.quotas, b.clockGuard
	o.SharedClock, o.PartitionLimit = b.o.SharedClock, b.state.partitions
	b.quorum = quorum.New(adjust(b, o.WithSettings(s)))
	b.security.Attach(b.dirs.ClusterID(), b.metalog, b.quorum.Images())
	b.quorum.Subscribe(b.security) // first, so that no disk delays a revocation
	b.quorum.Subscribe(quotas.Updater{Quotas: b.quotas, Logger: b.logger})
	b.quorum.Subscribe(b.silence)
	b.quorum.Subscribe(b.state.tokens)
	b.quorum.Subscribe(b.state.partitions)
	if b.liveness != nil {
		b.quorum.Subscribe(b.liveness)
	}
	return nil
}

func (b *Broker) controllerCore() (*controller.Core, error) {
	s, n := b.o.Static, b.o.Node
	bootstrap, err := b.metalog.Bootstrap()
	lost := err == nil && len(bootstrap) == 0
	if lost { // they are used only if the log is empty
		bootstrap, err = format.DefaultBootstrap()
	}
	if err != nil {
		return nil, err
	}
	return controller.New(adjust(b, quorum.WithCoreSettings(controller.Options{
		NodeID: n.NodeID, ClusterID: b.dirs.ClusterID(), BrokerHere: n.Broker,
		Supported: b.served(), Bootstrap: bootstrap, BootstrapSource: "the formatted directory", BootstrapLost: lost,
		Tokens: controller.TokenOptions{Random: rand.Reader, Limit: b.state.tokens.Limit}, Raise: statetopics.Raised(s),
		PartitionLimit: b.state.partitions.Limit,
	}, s))), nil
}

// resignFor is how long a leader of the quorum that stops waits for its successor.
const resignFor = 2 * time.Second

// resign hands the leadership of the quorum on, when this node has it and there
// is somebody to take it.
func (b *Broker) resign(ctx context.Context, how ending) error {
	if how != shutDown || b.votersStopped {
		return nil
	}
	ctx, cancel := clock.WithTimeout(ctx, b.clock, resignFor)
	defer cancel()
	defer clock.OnDone(b.life, b.clock, cancel)()
	if err := b.quorum.Resign(ctx); err != nil && !errors.Is(err, context.Canceled) {
		b.logger.Warn("stopping before the quorum has elected a new leader", "err", err)
	}
	return nil
}

// ControllerEndpoints returns the controller listeners of a node as it announces them to the quorum.
func ControllerEndpoints(n *config.Node) []kraft.Endpoint {
	var out []kraft.Endpoint
	for _, l := range n.ControllerAddresses {
		host := l.Host
		if host == "" {
			host = hostName()
		}
		out = append(out, kraft.Endpoint{Name: l.Name, Host: host, Port: uint16(l.Port)})
	}
	return out
}

// controllerRegistration is what this node's controller tells of itself.
func (b *Broker) controllerRegistration() lifecycle.ControllerOptions {
	return lifecycle.ControllerOptions{
		NodeID: b.o.Node.NodeID, Incarnation: uuid.Random(b.o.Rand()), Endpoints: reachable(b.o.Node.ControllerAddresses, b.control),
		Features:   slices.Concat(b.served(), b.state.partitions.Features, quorum.ListFileFeatures(b.o.Static)),
		Controller: b.quorum, Images: b.quorum.Images(), Clock: b.clock, Logger: b.log(loggers.Lifecycle),
	}
}

func (b *Broker) kraftVersion() int16 {
	_, level := b.metalog.Voters()
	return level
}

func (b *Broker) listVoters() []int32 {
	voters, _ := b.metalog.Voters()
	var ids []int32
	for _, v := range voters.Voters() {
		ids = append(ids, v.ID)
	}
	return ids
}

func (b *Broker) collectObstacles(ctx context.Context) []logend.Obstacle {
	return b.peers.CollectObstacles(ctx, b.listVoters(), b.quorum.ControllerAddresses)
}

func (b *Broker) announceLogEnds(ctx context.Context) {
	self := &api.LocalNode{Images: b.quorum.Images(), Replicas: b.servedReplicas(), Clock: b.clock}
	b.peers.AnnounceLogEnds(ctx, peers.Announcer{Self: self.Do, Controller: b.quorum.Do, BrokerEpoch: b.lifecycle.Epoch})
}
