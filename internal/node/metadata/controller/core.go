package controller

import (
	"crypto/sha256"
	"io"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/quota"
)

// Rand is the dice that a step may throw: new topic ids and the order of equally good brokers.
type Rand interface {
	io.Reader
	Shuffle(n int, swap func(i, j int))
}

// ConfigRules knows the configuration keys. It is implemented over package config by whoever builds the Core.
type ConfigRules interface {
	// Validate checks all values that a resource will have after a change. An error's text goes to the client with
	// INVALID_CONFIG, or INVALID_REQUEST when it is a *config.Invalid that says so.
	Validate(res image.Resource, values map[string]string) error
	// Default returns the static value or the default of a key, "" when it has none.
	Default(res image.Resource, key string) string
	// DescribeTopic returns every setting of a topic by name, with its source, given the dynamic values of this node, the
	// cluster-wide ones and the topic's own.
	DescribeTopic(node, cluster, topic map[string]string) []kmsg.CreateTopicsResponseTopicConfig
	// Resolve puts the stored configs of the cluster and of one broker over this node's file.
	Resolve(cluster, broker map[string]string) policy.Defaults
}

// Options configures a Core. Intervals are in milliseconds; an interval of 0 or less turns that duty off.
type Options struct {
	NodeID    int32
	ClusterID string

	// BrokerHere says that the broker with this node id runs in this process. It holds the lock of its directories, so an earlier
	// incarnation cannot be alive.
	BrokerHere bool
	// FastDetection lets a session end before SessionTimeoutMs; see supersedes.
	FastDetection bool

	SessionTimeoutMs       int64 // broker.session.timeout.ms
	NoOpIntervalMs         int64 // metadata.max.idle.interval.ms
	UncleanIntervalMs      int64 // unclean.leader.election.interval.ms: how often leaderless partitions are looked at
	RecoveryTimeoutMs      int64 // weir.unclean.recovery.timeout.ms: when a majority of the replicas is enough to elect from
	RebalanceIntervalMs    int64 // leader.imbalance.check.interval.seconds; off unless auto.leader.rebalance.enable
	RebalanceAfterReturnMs int64 // how long after a broker is in sync again it gets its leaders back; needs RebalanceIntervalMs > 0
	AddressWaitMs          int64 // how long after a registration clients may still have the broker's old address
	NewHostWaitMs          int64 // the least such wait for a broker that advertises another host than before
	RecoveredAfterMs       int64 // how long a broker must not be slow before its first automatic drain ends

	DefaultPartitions        int32 // num.partitions
	DefaultReplicationFactor int16 // default.replication.factor; 0 if it is not set
	NoTopicDeletion          bool  // delete.topic.enable=false

	Supported []image.FeatureRange // features this node supports, metadata.version and kraft.version included

	Bootstrap       []records.Versioned // what an empty log starts with
	BootstrapMinISR string              // the min.insync.replicas to store if they enable the ELR; "": the file's
	BootstrapSource string              // where they come from, for the log
	BootstrapLost   bool                // the directory had none, so they are the defaults

	Raise []RaisedTopic // internal topics whose replication factor grows with the cluster
	Grow  bool          // so do the topics that got fewer replicas than the default

	Balancer BalancerOptions
	Tokens   TokenOptions

	// PartitionLimit counts the requests that are refused for lack of memory. It may be nil.
	PartitionLimit *limit.Limit

	Config ConfigRules
}

// Core is the controller's logic with its soft state. One goroutine uses it.
type Core struct {
	o    Options
	soft soft
}

// soft is the state that no record holds. It is lost when the controller changes, as in Kafka.
type soft struct {
	active        bool
	activeSinceMs int64
	brokers       map[int32]*session
	nextNoOpMs    int64
	nextUncleanMs int64
	nextBalanceMs int64
	balancer      balancer
	nextRaiseMs   int64

	nextTokenCheckMs int64
	tokenIDs         map[[sha256.Size]byte]string // by the digest of their HMAC; nil until needed

	recoveries         map[image.PartitionID]*recovery
	probers            map[BrokerRef]*prober
	registeredMs       map[int32]int64 // registrations within the last session timeout
	recheckMs          map[int32]int64 // when to check the leaderless partitions of a broker
	nextRecoveryWarnMs int64

	slowStates    map[int32]*slowState
	nextVerdictMs int64

	deleted deletedTopics
}

func newSoft(active bool) soft {
	return soft{
		active:       active,
		brokers:      map[int32]*session{},
		recoveries:   map[image.PartitionID]*recovery{},
		probers:      map[BrokerRef]*prober{},
		registeredMs: map[int32]int64{},
		recheckMs:    map[int32]int64{},
		slowStates:   map[int32]*slowState{},
	}
}

// New makes a Core; it refuses everything until Activate.
func New(o Options) *Core { return &Core{o: o, soft: newSoft(false)} }

// Step is the moment at which a method is called.
type Step struct {
	NowMs      int64
	WallMs     int64               // since 1970, for times that are stored
	ClockLagMs int64               // by how much the time for deletions is behind WallMs
	Principal  principal.Principal // the sender of a delegation token request
	Rand       Rand
	Image      *image.Image // all that has been appended, committed or not
	NextOffset int64        // the offset that the next record will get
	Quorum     Quorum
	Direct     bool // a client sent the request to the controller itself, so no broker has validated it
	Forwarded  bool // a broker passes the request on for a client, and does not make it itself
	// Client describes the sender for the log. It is empty for a node's own request.
	Client string
	// Mutations is what the client's quota allows it to create or delete; nil: no limit.
	Mutations *quota.Allowance
}

// Quorum is what the consensus core says of the controllers at a Step: no record of the metadata does.
type Quorum struct {
	Voters       []int32 // ids
	KRaftVersion int16
}

// Result is what a method decided. Its records are appended in order. When Atomic is set they become visible together: in one
// batch, or wrapped in a metadata transaction when they do not fit.
type Result struct {
	Records  []records.Versioned
	Response any // the kmsg response, nil for methods without a request
	Atomic   bool
	Err      *Error // the refusal of the whole request, also in Response as far as it has room for it
	Notes    []string
	Warnings []string
	Survey   *Survey

	Measurements []Measurement
	Probes       []Probe
	Compared     []image.PartitionID // elections among Records that compared every replica
}

// Error is a refusal: Kafka's error code and the text for the client, "" for none.
type Error struct {
	Code    int16
	Message string
}

// Error returns the text.
func (e *Error) Error() string {
	if e.Message == "" {
		return "Kafka error " + strconv.Itoa(int(e.Code))
	}
	return e.Message
}

func (e *Error) text() *string {
	if e.Message == "" {
		return nil
	}
	return &e.Message
}

// Active reports whether Activate was called after the last Deactivate.
func (c *Core) Active() bool { return c.soft.active }

// Deactivate forgets the soft state when another node leads the quorum.
func (c *Core) Deactivate() { c.soft = newSoft(false) }

func active(img *image.Image, broker int32) bool {
	b, ok := img.Broker(broker)
	return ok && b.Active()
}

// defaultDir is the directory of a new replica: the only one of the broker, or to be assigned by it.
func defaultDir(img *image.Image, broker int32) uuid.UUID {
	b, ok := img.Broker(broker)
	switch {
	case !ok:
		return uuid.DirUnassigned
	case len(b.Dirs) == 0:
		return uuid.DirMigrating
	case len(b.Dirs) == 1:
		return b.Dirs[0]
	}
	return uuid.DirUnassigned
}

// topicConfig returns the effective value of a topic key that has the same name as a broker key: topic, this node, cluster, static.
func (c *Core) topicConfig(img *image.Image, topic, key string) string {
	for _, m := range []map[string]string{
		img.Configs(image.ResourceTopic, topic),
		img.Configs(image.ResourceBroker, strconv.Itoa(int(c.o.NodeID))),
		img.Configs(image.ResourceBroker, ""),
	} {
		if v, ok := m[key]; ok {
			return v
		}
	}
	return c.o.Config.Default(image.Resource{Type: image.ResourceTopic, Name: topic}, key)
}

const (
	keyMinISR   = "min.insync.replicas"
	keyCordoned = "cordoned.log.dirs"
	keyUnclean  = "unclean.leader.election.enable"
)

// minISR is min(min.insync.replicas, replication factor) of a topic.
func (c *Core) minISR(img *image.Image, t *image.Topic) int {
	n := c.configuredMinISR(img, t)
	if p, ok := t.Partition(0); ok {
		n = min(n, len(p.Replicas))
	}
	return n
}

func (c *Core) configuredMinISR(img *image.Image, t *image.Topic) int {
	n, err := strconv.Atoi(config.Trim(c.topicConfig(img, t.Name, keyMinISR)))
	if err != nil {
		return 1 // Kafka's default; a stored value was validated when it was set
	}
	return n
}

func (c *Core) uncleanEnabled(img *image.Image, topic string) bool {
	return config.IsTrue(c.topicConfig(img, topic, keyUnclean))
}

func ptr[T any](v T) *T { return &v }
