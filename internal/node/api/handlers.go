package api

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/api/clientmetrics"
	"weir/internal/node/api/recordcheck"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/quota/clients"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/share/delivery"
)

// Node is what the handlers of one node are wired to.
type Node struct {
	NodeID     int32
	ClusterID  string
	Images     Images
	Replicas   Replicas
	Controller Controller
	Configs    Configs
	CatchUp    func(context.Context) error // see Forward
	Waits      *ControllerWaits            // nil without the broker role
	// Here is the controller of this node alone, and Raft its replica of the
	// metadata log: for controller listeners, nil without the controller role.
	Here      Controller
	Raft      Raft
	Quorum    Quorum
	Leader    func() int32 // of the quorum, -1 when unknown
	LogDirs   LogDirs
	Epoch     func() int64 // registered broker epoch
	Supported []image.FeatureRange
	KRaft     func() int16 // level of kraft.version
	Clock     clock.Clock
	Buffers   *batch.Pool
	Logger    *slog.Logger
	Loggers   Loggers       // whose levels clients may change
	Changes   *adminlog.Log // may be nil

	// Authorizer is nil if none is configured: then everything is allowed.
	Authorizer Authorizer
	// BrokerOnly is set on a node without the controller role, which sends all forwarded requests in Envelopes.
	BrokerOnly bool
	// Cores is how many cores the default number of cleaners is sized for.
	Cores int
	// ValidateSecurity, see AlterConfigs.
	ValidateSecurity func(values map[string]string, perBroker bool) error
	// IsRegistryEmpty is nil without a schema registry; see DeleteTopics.
	IsRegistryEmpty func(context.Context) (bool, error)
	// Checker, see Produce.
	Checker recordcheck.Checker
	// Voters, see DescribeConfigs.
	Voters func() []int32
	// NodeUsers, see AlterUserScramCredentials.
	NodeUsers map[int8][]string
	// AccessLog may be nil.
	AccessLog *accesslog.Log
	// Quotas may be nil.
	Quotas *clients.Quotas
	// TokenSecret is delegation.token.secret.key, empty if tokens are disabled.
	TokenSecret string
	// Telemetry serves clients' metrics (KIP-714).
	Telemetry clientmetrics.Receiver

	Groups Groups
	Txns   Transactions
	IDs    *ProducerIDs
	// How __consumer_offsets and __transaction_state are created.
	GroupTopic, TxnTopic InternalTopic
	Markers              *Markers
	// TxnBackoff and TxnBackoffMax, see Verification.
	TxnBackoff, TxnBackoffMax time.Duration

	ShareState      ShareCoordinator
	ShareStateTopic InternalTopic
	Delivery        *delivery.Manager

	ShareGroups ShareGroups
	// Remote is nil without tiered storage.
	Remote wholelog.Remote

	Gone, Doubted    func(*image.Broker) bool // see Metadata
	Ping             Ping                     // see Metadata
	Moving           Moving                   // see Metadata
	CutOff           CutOff
	Throttle         Throttle                 // of leaders, see Fetch
	Followers        Followers                // see Fetch
	FencedItself     func(*image.Broker) bool // see DescribeCluster
	Starts           Starts                   // see Fetch
	NearRacks        bool                     // replica.selector.class
	AutoCreateTopics bool                     // auto.create.topics.enable
	CreatedTopics    NewTopic                 // see Metadata
	FindReserved     FindReserved             // see Metadata
	CheckMemory      CheckMemory              // see Metadata
	FetchMaxBytes    int                      // fetch.max.bytes
	SessionSlots     int                      // max.incremental.fetch.session.cache.slots
	MaxPartitions    int32                    // max.request.partition.size.limit
	Unstable         bool                     // unstable.api.versions.enable

	// ControllerReports are served on the controller listeners, and Reports on the others.
	Reports, ControllerReports []Report
}

// BrokerTable is what the listeners for clients serve.
func (n *Node) BrokerTable() *Table {
	versions := &ApiVersions{Images: n.Images, Supported: n.Supported, KRaft: n.KRaft, Broker: &BrokerIdentity{n.ClusterID, n.NodeID}, Clock: n.Clock}
	prompts := Prompts{n.NodeID, n.Configs}
	handlers := []Handler{
		versions,
		&Produce{
			Images: n.Images, Replicas: n.Replicas, Clock: n.Clock, Doubted: n.Doubted, Moving: n.Moving,
			Waits: n.Waits, Prompts: prompts, CutOff: n.CutOff, Configs: n.Configs, Checker: n.Checker,
			Verification: Verification{Txns: n.Txns, Configs: n.Configs, Backoff: n.TxnBackoff, BackoffMax: n.TxnBackoffMax, Clock: n.Clock},
		},
		&Fetch{
			NodeID: n.NodeID,
			Images: n.Images, Replicas: n.Replicas, Sessions: NewSessions(n.Clock, n.SessionSlots),
			Clock: n.Clock, Buffers: n.Buffers, MaxBytes: n.FetchMaxBytes, NearRacks: n.NearRacks, Throttle: n.Throttle, Starts: n.Starts,
			Followers: n.Followers, Remote: n.Remote, Prompts: prompts, CutOff: n.CutOff,
		},
		&ListOffsets{Images: n.Images, Replicas: n.Replicas, Remote: n.Remote, Clock: n.Clock},
		&Metadata{
			Images: n.Images, Controller: n.Controller, ClusterID: n.ClusterID, Gone: n.Gone, Doubted: n.Doubted, FindReserved: n.FindReserved,
			AutoCreate: n.AutoCreateTopics, Created: n.CreatedTopics, Internal: []InternalTopic{n.GroupTopic, n.TxnTopic, n.ShareStateTopic},
			Clock: n.Clock, Logger: n.Logger, FailureLines: loggers.NewLimiter(1, 1/createFailureLogInterval.Seconds()),
			Waits: n.Waits, Moving: n.Moving, NodeID: n.NodeID, Ping: n.Ping, CheckMemory: n.CheckMemory,
		},
		&DescribeTopicPartitions{Images: n.Images, MaxPartitions: n.MaxPartitions},
		&OffsetForLeaderEpoch{Images: n.Images, Replicas: n.Replicas},
		&DeleteRecords{Images: n.Images, Replicas: n.Replicas, Clock: n.Clock},
		&DescribeProducers{Images: n.Images, Replicas: n.Replicas},
		&DescribeConfigs{
			Images: n.Images, Configs: n.Configs, NodeID: n.NodeID, Loggers: n.Loggers, Reports: n.Reports,
			Voters: n.Voters,
		},
		&ListConfigResources{Images: n.Images},
		&GetTelemetrySubscriptions{n.Telemetry},
		&PushTelemetry{n.Telemetry},
		&DescribeClientQuotas{Images: n.Images},
		&DescribeCluster{FencedItself: n.FencedItself, Images: n.Images, ClusterID: n.ClusterID, Leader: n.Leader},
		&DescribeLogDirs{Images: n.Images, Dirs: n.LogDirs},
		&AlterReplicaLogDirs{Images: n.Images, Dirs: n.LogDirs},
	}
	for _, k := range []kmsg.Key{kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs} {
		handlers = append(handlers, &AlterConfigs{
			Forward: *n.forwardChange(k, n.Controller), NodeID: n.NodeID, Configs: n.Configs, Cores: n.Cores, Loggers: n.Loggers,
			ValidateSecurity: n.ValidateSecurity, Leader: n.Leader, Checker: n.Checker,
		})
	}
	handlers = append(handlers, n.groups()...)
	handlers = append(handlers, n.transactions()...)
	handlers = append(handlers, n.shareStateHandlers()...)
	handlers = append(handlers, n.shareDelivery()...)
	handlers = append(handlers, n.consumers()...)
	handlers = append(handlers, n.shareGroups()...)
	handlers = append(handlers, n.streamsGroups()...)
	handlers = append(handlers, &Forward{API: kmsg.DescribeQuorum, Clock: n.Clock, Controller: n.Controller})
	t := n.table(versions, append(handlers, n.administration(n.Controller)...))
	t.waits = n.Waits
	return t
}

// groups is what members of groups use.
func (n *Node) groups() []Handler {
	return []Handler{
		&FindCoordinator{
			Images: n.Images, Clock: n.Clock, Controller: n.Controller, Logger: n.Logger,
			Groups: NewCoordinated(n.Groups, n.GroupTopic), Txns: NewCoordinated(n.Txns, n.TxnTopic),
			Shares: NewCoordinated(n.ShareState, n.ShareStateTopic), FencedItself: n.FencedItself, CutOff: n.CutOff,
		},
		&JoinGroup{n.Groups},
		&SyncGroup{n.Groups},
		&Heartbeat{n.Groups},
		&LeaveGroup{n.Groups},
		&OffsetCommit{n.Images, n.Groups},
		&OffsetFetch{n.Images, n.Groups},
		&OffsetDelete{n.Images, n.Groups},
		&DescribeGroups{n.Groups},
		&ListGroups{n.Groups},
		&DeleteGroups{n.Groups, n.Clock},
	}
}

// transactions is what transactional producers use, and those who look after them.
func (n *Node) transactions() []Handler {
	return []Handler{
		&InitProducerID{n.IDs, n.Txns},
		&AddPartitionsToTxn{n.Images, n.Replicas, n.Txns, n.Clock},
		&AddOffsetsToTxn{n.Txns, n.Groups},
		&EndTxn{n.Txns},
		&TxnOffsetCommit{n.Images, n.Groups, n.Configs},
		&WriteTxnMarkers{n.Markers},
		&DescribeTransactions{n.Txns},
		&ListTransactions{n.Txns, n.Clock},
	}
}

func (n *Node) table(versions *ApiVersions, handlers []Handler) *Table {
	t := NewTable(n.Logger, append(handlers, &SASLHandshake{}, &SASLAuthenticate{})...)
	t.unstable, t.authorizer, t.brokerOnly = n.Unstable, n.Authorizer, n.BrokerOnly
	t.quotas, t.clock, t.configs, t.images, t.changes = n.Quotas, n.Clock, n.Configs, n.Images, n.Changes
	t.accessLog = n.AccessLog
	versions.Bind(t)
	return t
}

// administration is what both kinds of listener serve, of the given controller.
func (n *Node) administration(c Controller) []Handler {
	handlers := []Handler{&Forward{API: kmsg.ListPartitionReassignments, Clock: n.Clock, Controller: c}, n.newDeleteTopics(c)}
	handlers = append(handlers, &createTopics{*n.forwardChange(kmsg.CreateTopics, c), n.Checker})
	for _, k := range []kmsg.Key{
		kmsg.CreatePartitions, kmsg.UpdateFeatures, kmsg.ElectLeaders,
		kmsg.AlterPartitionAssignments, kmsg.UnregisterBroker, kmsg.UnregisterController, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter,
	} {
		handlers = append(handlers, n.forwardChange(k, c))
	}
	return append(handlers, n.security(c)...)
}

// forwardChange returns the handler of an API that changes the metadata.
func (n *Node) forwardChange(k kmsg.Key, c Controller) *Forward {
	return &Forward{API: k, Clock: n.Clock, Controller: c, Images: n.Images, CatchUp: n.CatchUp, Logger: n.Logger}
}
