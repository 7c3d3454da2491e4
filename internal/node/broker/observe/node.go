// Package observe reads the parts of a running node for /metrics and the health routes. It changes nothing in them.
package observe

import (
	"log/slog"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/broker/peers"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/sharestore"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/metrics"
	"weir/internal/node/network"
	"weir/internal/node/quota/clients"
	"weir/internal/node/replication"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/watchdog"
	"weir/internal/node/share/delivery"
	"weir/internal/node/storage/cleaner"
	"weir/internal/node/storage/dirs"
)

// Node is the parts of a node, all of them opened.
type Node struct {
	ID     int32
	Broker bool
	Failed <-chan struct{} // closed when a part has failed
	Clock  clock.Clock
	Logger *slog.Logger

	Limits         *limit.Set
	Buffers        *batch.Pool
	MaxConnections int           // of the metrics port; 0: its default
	Guard          metrics.Guard // of that port; may be nil

	ClockGuard *clockguard.Guard
	Counters   *Counters
	Dirs       *dirs.Set
	Metalog    *metalog.Log
	Transport  *quorum.Transport
	Quorum     *quorum.Node
	Peers      *peers.Dialer
	Quotas     *clients.Quotas
	Watchdog   *watchdog.Watchdog
	Silence    *peers.SilenceMonitor
	Servers    []network.Service
	// CheckLogins fails while a listener cannot check credentials.
	CheckLogins func() error

	// Only a broker has the rest.
	Replicas   *replication.Manager
	Served     Replicas
	Cleaner    *cleaner.Cleaner
	Groups     *groupruntime.Groups
	Txns       *txnruntime.Coordinator
	ShareState *sharestore.Coordinator
	Delivery   *delivery.Manager
	Lifecycle  *lifecycle.Lifecycle

	tally trafficTally
}

// Replicas finds a replica as request handlers do.
type Replicas interface {
	Replica(topic uuid.UUID, partition int32) (*partition.Replica, error)
}

// Serve adds the node's metrics to r, and serves them and the health routes at an address.
func (node *Node) Serve(address string, r *metrics.Registry, s *config.Static) (*metrics.Server, error) {
	r.Register(metrics.Sources{
		State: node.state, Topics: node.topics(), Traffic: node.traffic, Replicas: node.replicaCounts, Controller: node.controllerCounts,
		Logs: node.logs(), Dirs: node.logDirs(), Requests: node.requestCounts(), Listeners: node.connections(), Network: node.networkCounts,
	})
	node.observeBalancer(r)
	node.observeQuorum(r)
	node.observeClock(r)
	r.RegisterRaft(node.raftMetrics)
	r.RegisterProcess()
	for _, server := range node.Servers {
		server.Stats().Errors.Enable()
	}
	r.RegisterQuotas(node.Quotas)
	node.registerLoginMetrics(r)
	r.RegisterHandover(node.handoverMetrics)
	if node.Broker {
		r.RegisterCapacity(node.Replicas.ForecastDisks)
		r.RegisterRefusedTopics(node.Replicas.VisitRefusals)
		r.RegisterSyncWaits(node.Replicas.VisitSyncWaits)
		node.cleanerMetrics(r)
		node.damageMetrics(r)
		r.RegisterSlowness(node.ID, node.Watchdog.Slowness, node.isDrained)
		node.groupMetrics(r)
		node.txnMetrics(r)
		node.shareStateMetrics(r)
		r.RegisterShareDelivery(node.deliveryMetrics)
		r.RegisterFlushes(func() metrics.Distribution { return distribution([]*network.Latency{&node.Counters.flushes}) })
		offsets := &offsetMetrics{node: node, limit: int(s.Int("weir.metrics.offsets.limit")), times: newLagTimes(node)}
		r.RegisterOffsets(metrics.ShareRead(offsets.read))
	}
	routes := metrics.Routes{Live: node.live, Ready: node.ready, InSync: node.newInSyncCheck(s.AddressWait()), Pprof: s.Bool("weir.metrics.pprof.enable")}
	routes.Limits, routes.MaxConnections, routes.Guard = node.Limits, node.MaxConnections, node.Guard
	return metrics.Serve(address, r, routes)
}
