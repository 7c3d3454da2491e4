package broker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/loggers"
	"weir/internal/base/rng"
	"weir/internal/config"
	"weir/internal/coordinator/statetopics"
	"weir/internal/metadata/controller"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/lifecycle"
	"weir/internal/metadata/liveness"
	"weir/internal/metadata/metalog"
	"weir/internal/metadata/quorum"
	"weir/internal/protocol/uuid"
	"weir/internal/quota/clients"
)

// openQuorum opens the metadata log, which a broker alone only follows, and joins
// the controller to it where there is one.
func (b *Broker) openQuorum() error {
	s, n := b.o.Static, b.o.Node
	meta := b.dirs.MetadataDir()
	voters := staticVoters(n)
	book := quorum.NewBook(n.ControllerListeners[0], voters)
	b.silence = b.peers.NewSilenceMonitor(book, func() {
		if b.running() { // other phases have their own pace
			b.lifecycle.Wake()
		}
	}, b.log(loggers.Lifecycle))
	b.transport = quorum.NewTransport(quorum.TransportOptions{
		Contacts: b.silence,
		Dial:     b.counters.QuorumDialer(),
		NodeID:   n.NodeID, ClusterID: b.dirs.ClusterID(), Book: book, Static: ids(voters), Bootstrap: bootstrapServers(n),
		Endpoints:      ControllerEndpoints(n),
		Security:       b.peers.Controllers().Security,
		Failures:       b.peers.Controllers().Failures,
		RequestTimeout: ms(s.Long("controller.quorum.request.timeout.ms")), Clock: b.clock, Logger: b.log(loggers.Controller),
	})
	var err error
	b.metalog, err = metalog.Open(metalog.Options{
		FS: b.o.FS, Dir: meta.Path, Self: kraft.Replica{ID: n.NodeID, Dir: meta.ID},
		Endpoints: ControllerEndpoints(n), Voters: voters, Timeouts: timeouts(s), Limits: metadataLimits(s),
		Clock: b.clock, Rand: rng.System(), Logger: b.log(loggers.Controller), Transport: b.transport, DeletionTime: b.deletionTime,
	})
	if err != nil {
		return fmt.Errorf("metadata log in %s: %w", filepath.Join(meta.Path, metalog.PartitionDir), err)
	}
	b.transport.Bind(b.metalog)
	o := quorum.Options{
		NodeID: n.NodeID, ClusterID: b.dirs.ClusterID(), Log: b.metalog, Book: book, Transport: b.transport, RequestTimeout: ms(s.Long("controller.quorum.request.timeout.ms")),
		Rand: rng.System(), Clock: b.clock, Logger: b.log(loggers.Controller),
		SnapshotBytes: s.Long("metadata.log.max.record.bytes.between.snapshots"), SnapshotInterval: ms(s.Long("metadata.log.max.snapshot.interval.ms")),
		Security: b.peers.Controllers().Security,
		Failures: b.peers.Controllers().Failures,
	}
	if n.Controller {
		o.Join = &quorum.JoinOptions{
			Self: kraft.Replica{ID: n.NodeID, Dir: meta.ID}, Endpoints: ControllerEndpoints(n),
			Auto: s.Bool("controller.quorum.auto.join.enable"), Every: ms(s.Long("controller.quorum.fetch.timeout.ms")),
		}
		if o.Core, err = b.controllerCore(); err != nil {
			return err
		}
		b.liveness = liveness.New(liveness.Options{
			NodeID: n.NodeID, Routes: b.peers.LivenessRoutes, Active: func() bool { return b.quorum.Active() },
			Fence: func(ctx context.Context, dead []controller.BrokerRef) error { return b.quorum.FenceDead(ctx, dead) },
			Clock: b.clock, Logger: b.log(loggers.Lifecycle),
			Failures: b.peers.Brokers().Failures,
		})
		o.Activated = b.liveness.Lead
		o.AskBroker = b.peers.AskBroker
	}
	b.quotas = clients.New(b.clock, clients.ClientWindow(s), clients.MutationWindow(s))
	o.Contacts, o.Quotas, o.ClockGuard = b.silence, b.quotas, b.clockGuard
	o.SharedClock = b.o.SharedClock
	b.quorum = quorum.New(o)
	b.security.Attach(b.dirs.ClusterID(), b.metalog, b.quorum.Images())
	b.quorum.Subscribe(clients.Updater{Quotas: b.quotas, Logger: b.logger})
	b.quorum.Subscribe(b.silence)
	if b.liveness != nil {
		b.quorum.Subscribe(b.liveness)
	}
	return nil
}

func (b *Broker) controllerCore() (*controller.Core, error) {
	s, n := b.o.Static, b.o.Node
	bootstrap, err := b.metalog.Bootstrap()
	if err != nil {
		return nil, err
	}
	return controller.New(controller.Options{
		NodeID: n.NodeID, ClusterID: b.dirs.ClusterID(), BrokerHere: n.Broker,
		SessionTimeoutMs: s.Long("broker.session.timeout.ms"), NoOpIntervalMs: s.Long("metadata.max.idle.interval.ms"),
		UncleanIntervalMs: uncleanEvery(s), RebalanceIntervalMs: rebalanceEvery(s), RebalanceAfterReturnMs: 10_000,
		DefaultPartitions: s.Int("num.partitions"), DefaultReplicationFactor: int16(s.Int("default.replication.factor")),
		NoTopicDeletion: !s.Bool("delete.topic.enable"),
		Supported:       b.served(), Bootstrap: bootstrap, BootstrapSource: "bootstrap.checkpoint",
		FastDetection:     s.FastDetection("broker.session.timeout.ms"),
		RecoveryTimeoutMs: s.Long("weir.unclean.recovery.timeout.ms"),
		Balancer:          balancerOptions(s),
		Tokens: controller.TokenOptions{
			Secret: s.String("delegation.token.secret.key"), MaxLifetimeMs: s.Long("delegation.token.max.lifetime.ms"),
			ExpiryMs: s.Long("delegation.token.expiry.time.ms"), CheckIntervalMs: s.Long("delegation.token.expiry.check.interval.ms"),
			Random: rand.Reader,
		},
		Raise:  statetopics.Raised(s),
		Config: quorum.NewConfigRules(s),
	}), nil
}

// staticVoters is controller.quorum.voters.
func staticVoters(n *config.Node) []kraft.Voter {
	var out []kraft.Voter
	for _, v := range n.QuorumVoters {
		out = append(out, kraft.Voter{
			Replica:   kraft.Replica{ID: v.ID},
			Endpoints: []kraft.Endpoint{{Name: n.ControllerListeners[0], Host: v.Host, Port: uint16(v.Port)}},
		})
	}
	return out
}

func ids(voters []kraft.Voter) []int32 {
	var out []int32
	for _, v := range voters {
		out = append(out, v.ID)
	}
	return out
}

// bootstrapServers is controller.quorum.bootstrap.servers without this node's own
// address: there is nothing to learn from oneself.
func bootstrapServers(n *config.Node) []string {
	var out []string
	for _, a := range n.QuorumBootstrap {
		own := slices.ContainsFunc(n.ControllerAddresses, func(l config.Listener) bool { return l.Host == a.Host && l.Port == a.Port })
		if !own {
			out = append(out, a.String())
		}
	}
	return out
}

// resignFor is how long a leader of the quorum that stops waits for its successor.
const resignFor = 2 * time.Second

// resign hands the leadership of the quorum on, when this node has it and there
// is somebody to take it.
func (b *Broker) resign(ctx context.Context, how ending) error {
	if how != shutDown {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resignFor)
	defer cancel()
	go func() {
		select {
		case <-b.failed:
			cancel()
		case <-ctx.Done():
		}
	}()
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

const (
	// reserveBytes of disk space are kept for the metadata log.
	reserveBytes = 1 << 20
	// formationTimeouts is how many election timeouts a new cluster waits for an absent voter, which may have metadata.
	formationTimeouts = 15
)

func timeouts(s *config.Static) kraft.Timeouts {
	return kraft.Timeouts{
		ElectionMs: s.Long("controller.quorum.election.timeout.ms"), FetchMs: s.Long("controller.quorum.fetch.timeout.ms"),
		RetryMs: s.Long("controller.quorum.retry.backoff.ms"), FormationMs: formationTimeouts * s.Long("controller.quorum.election.timeout.ms"),
		// An idle leader must respond several times within the fetch timeout.
		MaxWaitMs: min(500, max(1, s.Long("controller.quorum.fetch.timeout.ms")/4)),
		MaxFetch:  s.Int("controller.quorum.fetch.max.bytes"), BackoffMaxMs: s.Long("controller.quorum.election.backoff.max.ms"),
	}
}

func metadataLimits(s *config.Static) metalog.Limits {
	segment := s.Int("metadata.log.segment.bytes")
	if !s.Null("internal.metadata.log.segment.bytes") {
		segment = s.Int("internal.metadata.log.segment.bytes")
	}
	return metalog.Limits{
		SegmentBytes: segment, SegmentMs: s.Long("metadata.log.segment.ms"),
		RetentionBytes: s.Long("metadata.max.retention.bytes"), RetentionMs: s.Long("metadata.max.retention.ms"),
		MaxBatchBytes: s.Int("internal.metadata.max.batch.size.in.bytes"),
		DeleteDelayMs: ms(s.Long("internal.metadata.delete.delay.millis")).Milliseconds(),
	}
}

func uncleanEvery(s *config.Static) int64 {
	return ms(s.Long("unclean.leader.election.interval.ms")).Milliseconds()
}

func rebalanceEvery(s *config.Static) int64 {
	if !s.Bool("auto.leader.rebalance.enable") {
		return 0
	}
	return clock.Duration(s.Long("leader.imbalance.check.interval.seconds"), time.Second).Milliseconds()
}

// controllerRegistration is what this node's controller tells of itself.
func (b *Broker) controllerRegistration() lifecycle.ControllerOptions {
	return lifecycle.ControllerOptions{
		NodeID: b.o.Node.NodeID, Incarnation: uuid.Random(rng.System()), Endpoints: reachable(b.o.Node.ControllerAddresses, b.control),
		Features: b.served(), Controller: b.quorum, Images: b.quorum.Images(), Clock: b.clock, Logger: b.log(loggers.Lifecycle),
	}
}

func (b *Broker) kraftVersion() int16 {
	_, level := b.metalog.Voters()
	return level
}
