// Package broker wires a node together. Its parts are one ordered list, in parts.go, which the start, Check and every kind
// of stop walk through (sequence.go). The other files connect them; each part reads its own settings.
// Decisions are made in the packages below it: preflight, secure, authorizer, quotas, peers, zklistener and observe.
//
// The listeners for clients accept connections only when the broker is unfenced
// and its image has caught up: no client is told that a topic does not exist
// because this node has not heard of it yet.
package broker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"time"

	"weir/internal/addon/registry/checker"
	"weir/internal/addon/registry/rest"
	"weir/internal/addon/registry/service"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/pace"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/api"
	"weir/internal/node/broker/authorizer"
	"weir/internal/node/broker/observe"
	"weir/internal/node/broker/peers"
	"weir/internal/node/broker/registryport"
	"weir/internal/node/broker/secure"
	"weir/internal/node/broker/zklistener"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/sharestore"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/measure/traffic/meter"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metadata/liveness"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/metrics"
	"weir/internal/node/network"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/network/window"
	"weir/internal/node/quota/clients"
	"weir/internal/node/replication"
	"weir/internal/node/replication/cutoff"
	"weir/internal/node/replication/watchdog"
	"weir/internal/node/share/delivery"
	"weir/internal/node/storage/cleaner"
	"weir/internal/node/storage/dirs"
)

// Options is what a Broker is made of.
type Options struct {
	Static *config.Static
	Node   *config.Node
	FS     vfs.FS
	Clock  clock.Clock
	// SharedClock says that all nodes of the cluster read one wall clock, so that comparing them proves nothing.
	SharedClock bool
	// Loggers are those of the parts; their levels change while the node runs.
	Loggers *loggers.Set
	// OpenFiles bounds the files that logs keep open.
	OpenFiles int
	// Connections bounds the accepted connections of all listeners; 0 leaves it to max.connections.
	Connections int
	// Cores is how many cores fetchers, cleaners and log directories are sized for; 0 is like one.
	Cores int
	// Console says that the process also serves the web console, which takes a share of Connections.
	Console bool
	// Limits holds the limits of other parts of the process, to which the node adds its own. It may be nil.
	Limits *limit.Set
	// JavaProperties are the -D properties in KAFKA_OPTS, which name the JAAS file and krb5.conf.
	JavaProperties map[string]string
	// Version is the program's, which the ZooKeeper listener reports.
	Version string
	// Waiting, if set, is called every few seconds with the reason why Start has not returned yet.
	Waiting func(reason string)

	Environment
}

// Broker is one running node. A node that is only a controller has no cleaner,
// replicas, groups, lifecycle and clients; one that is only a broker no control.
type Broker struct {
	o       Options
	tuning  Tuning
	clock   clock.Clock
	logger  *slog.Logger
	buffers *batch.Pool
	windows *window.Budget // shared by everything that fetches from other nodes
	limits  *limit.Set
	notices *notice.Board
	state   stateLimits

	cleaner    *cleaner.Cleaner
	dirs       *dirs.Set
	metalog    *metalog.Log
	transport  *quorum.Transport
	quorum     *quorum.Node
	fileConfig *config.Effective // without dynamic values
	configs    api.Configs
	replicas   *replication.Manager
	groups     *groupruntime.Groups
	txns       *txnruntime.Coordinator
	ids        *api.ProducerIDs
	waits      *api.ControllerWaits
	pinger     *peers.Pinger
	markers    *api.Markers

	shareState *sharestore.Coordinator
	delivery   *delivery.Manager
	tiering    tiering
	mirroring  mirroring
	caughtUp   chan struct{} // closed at the end of a broker's start, when its image is current

	lifecycle  *lifecycle.Lifecycle
	liveness   *liveness.Watch
	silence    *peers.SilenceMonitor
	watchdog   *watchdog.Watchdog
	cutOff     *cutoff.Monitor
	clockGuard *clockguard.Guard
	maxSkew    maxSkew
	clients    network.Service
	control    network.Service
	metrics    *metrics.Server
	quotas     *clients.Quotas
	accessLog  *accesslog.Log
	traffic    *meter.Recorder // nil on a node that is only a controller
	peers      *peers.Dialer
	security   *secure.Security
	disks      *watchdog.FS
	counters   *observe.Counters // nil without weir.metrics.listener
	telemetry  clientTelemetry

	authorizer *authorizer.Authorizer // nil without authorizer.class.name
	zooKeeper  *zklistener.Listener   // nil without weir.zookeeper.listener

	registry      *service.Service // nil without weir.registry.listener
	registryPort  *registryport.Port
	schemaAudit   rest.Auditor
	schemaChecker *checker.Checker

	started      []part // those whose start was called, in order
	tasksStarted bool
	cancel       context.CancelFunc
	tasks        *clock.Group
	life         context.Context // of the tasks; it also ends when one has failed

	recovers bool // logs are opened while the node runs, see recover

	verdict   dirs.Verdict // what the logs have kept of the last run
	plan      image.Origin // by which the logs were restored from a backup, or ""
	lastEpoch int64        // goes into the clean-shutdown markers

	votersStopped bool // the shutdown has found that no leader can be elected
}

func (b *Broker) eff() *config.Effective { return b.configs.Effective() }

func (b *Broker) image() *image.Image { return b.quorum.Images().Image() }

// newBroker returns a node that has opened nothing.
func newBroker(o Options) *Broker {
	o.Environment = o.withDefaults()
	b := &Broker{
		o: o, clock: o.Clock, notices: notice.NewBoard(o.Clock.Now), buffers: new(batch.Pool), lastEpoch: -1,
	}
	b.tuning = adjust(b, Tuning{ClockCheck: time.Second, ReserveBytes: 1 << 20, RedirectProducers: 2 * time.Second})
	b.fileConfig = config.NewEffective(o.Static, nil, nil)
	b.prepareTasks()
	b.logger = b.log(loggers.Broker)
	b.accessLog = accesslog.New(b.log(loggers.Admin), b.clock)
	b.limits = cmp.Or(o.Limits, limit.NewSet(b.clock.Now, b.logger))
	b.state = newStateLimits(b.limits, o.Static, o.Node)
	b.caughtUp = make(chan struct{})
	b.windows = window.NewBudget(network.BudgetOf(o.Static) / 2)
	b.buffers.Readers.SetBudget(b.limits, "decompression", min(max(network.DefaultBudget()/2, 32<<20), 1<<30))
	b.buffers.Turns = pace.NewTurns(b.clock, runtime.GOMAXPROCS(0))
	b.buffers.MaxCheckBytes = int(limit.Heap() / 2)
	if o.Node.MetricsListener != nil {
		b.counters = new(observe.Counters)
	}
	b.security = secure.New(secure.Options{
		Static: o.Static, Node: o.Node, Config: b.currentConfig, JavaProperties: o.JavaProperties,
		Clock: b.clock, Logger: b.logger, TLSLogger: b.log(loggers.Network),
	})
	b.peers = peers.New(peers.Options{
		Static: o.Static, Node: o.Node, Logins: b.security, Image: b.image, Refused: func(node int32) { b.metalog.Refused(node) },
		Clock: b.clock, Logger: b.logger, PeerLogger: b.log(loggers.Peer), Dial: o.Dial,
	})
	return b
}

// Start builds a node and returns when it serves clients, or cannot. The caller
// then waits on Failed and ends with Shutdown.
func Start(ctx context.Context, o Options) (*Broker, error) {
	b := newBroker(o)
	if err := b.start(ctx, b.parts()); err != nil {
		ctx, cancel := clock.WithTimeout(context.Background(), b.clock, abandonTimeout)
		defer cancel()
		return nil, errors.Join(err, b.stop(ctx, abandoned))
	}
	return b, nil
}

const abandonTimeout = 5 * time.Second

// Shutdown leaves the cluster and stops everything: the broker first, while there
// is a controller to ask, then the leadership of the quorum.
// When ctx ends early the rest is done without waiting for others. The error is
// that of a part that had failed, or of what could not be closed.
func (b *Broker) Shutdown(ctx context.Context) error { return b.stop(ctx, shutDown) }

// Failed is closed when a part of the node has failed, or after Shutdown.
func (b *Broker) Failed() <-chan struct{} { return b.life.Done() }

// Addresses are where clients connect, by listener; none for a controller alone.
func (b *Broker) Addresses() []image.Endpoint {
	if b.clients == nil {
		return nil
	}
	return reachable(b.o.Node.Advertised, b.clients)
}

// ClusterID is the id of the cluster.
func (b *Broker) ClusterID() string { return b.dirs.ClusterID() }
