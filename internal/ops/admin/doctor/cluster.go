package doctor

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/survey"
	"weir/internal/addon/registry"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
	"weir/internal/common/config/inforce"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/software"
	"weir/internal/common/security/sasl"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
)

// The model's types, which every check uses.
type (
	Broker       = admin.Broker
	Dir          = admin.Dir
	Topic        = admin.Topic
	Partition    = admin.Partition
	Reassignment = admin.Reassignment
)

// Cluster is the model of a cluster, with the evidence that only the doctor collects.
type Cluster struct {
	admin.Cluster

	seeksSlowBrokers bool

	ControllersOnly bool // it was read through a controller's listener
	AllPartitions   bool // it was not read for one partition only

	ConnectFlags  string    // how it was reached, for the commands
	Now           time.Time // when the examination began
	Quorum        Quorum
	Balancing     balance.RunRecord
	MoveLedger    moving.Ledger // the throttles that weir move has set
	Disks         map[int32][]balance.Disk
	Growth        map[balance.ID]int64 // bytes written per second, during throttled moves
	Throttles     []Throttle
	Hanging       []Hanging
	Open          []txn.Open
	Groups        []Group  // in order of their ids
	Holds         hold.Set // the work for weir restore --finish
	Logs          map[client.Partition]Log
	Remote        admin.RemoteUsage
	Mirrors       *survey.View // nil without links
	Later         *Cluster     // the topics after the groups were read; nil if they were not read again
	Settings      map[int32]Settings
	TopicSettings map[string]Settings
	Requirements  Requirements
	NodeSettings  []inforce.Node
	Listeners     inforce.Listeners
	Notices       map[notice.Kind]map[string]Notice // by kind and subject
	Libraries     software.Connections              // of all brokers
	Registries    map[int32]*registry.Health
	Policy        admin.Policy
	Unready       []Unready
	Disabled      []string // features that are off although every live broker supports them
	HasELR        bool
	Disputes      []Dispute
	Access        Access
	OAuth         map[int32]sasl.OAuthStatus // of the live brokers that report it
	Slow          []admin.SlowBroker
	Drains        admin.Drains
	DrainLags     map[int32]admin.DrainLag // nil if they were not measured
	Obstacles     []logend.Obstacle
	Connections   Connections
	Waste         Waste
	Filling       Filling
	Leaks         Leaks
	Unread        []string // what could not be read, and why
	Denied        []string // for a client with Rights, what would otherwise be in Unread for lack of rights
	Unauthorized  bool     // something was not examined for lack of rights

	PartitionMemory footprint.Report // of all brokers

	OtherClusters []string // those that some of the bootstrap servers belong to

	Unlisted []int32 // brokers that run, but lack the listener that this client uses
	Listener string  // the name of that listener; read only if a broker lacks it

	withinRights bool               // what the client may not read is no finding, but is listed in Denied
	unreadFrom   map[string][]int32 // the brokers whose absence explains an entry of Unread
}

// Quorum is what the active controller says of the controllers. It is empty when it could not be read.
type Quorum struct {
	Lost          bool // no controller answers as the leader
	Leader        int32
	HighWatermark int64
	Voters        []Voter
	Observers     []int32 // those that have fetched lately
	Twins         string  // what the leader says about a second cluster with this id; "" when it knows none
}

// Voter is a controller with a vote.
type Voter struct {
	ID        int32
	Directory string // its directory id; "" with static voters
	End       int64
	Seen      time.Time // when it last fetched
	CaughtUp  time.Time // when it last had all that the leader had
	Stalled   bool      // it did not fetch while it was watched

	Reformatted bool // its node has since fetched with another directory id
}

// Throttle is a setting that slows replication, of a broker or of a topic.
type Throttle struct {
	Entity, Name, Key string // "brokers", "1" ("" for the default of all), "leader.replication.throttled.rate"
}

// Hanging is an open transaction that no coordinator knows of.
type Hanging struct {
	Partition
	ProducerID int64
	Start      int64 // offset of its first record
	Since      time.Time
}

// skip records that something could not be examined, perhaps for want of some brokers. The text becomes one line.
func (c *Cluster) skip(what string, why error, absent ...int32) {
	denied := client.IsUnauthorized(why) ||
		errors.Is(why, kerr.GroupAuthorizationFailed) || errors.Is(why, kerr.TransactionalIDAuthorizationFailed)
	c.Unauthorized = c.Unauthorized || denied
	if denied && c.withinRights {
		c.Denied = append(c.Denied, what)
		return
	}
	c.Unread = append(c.Unread, what+": "+escape.Text(strings.ReplaceAll(why.Error(), "\n", "; ")))
	if c.unreadFrom == nil {
		c.unreadFrom = map[string][]int32{}
	}
	c.unreadFrom[c.Unread[len(c.Unread)-1]] = absent
}

// failures summarizes the errors of many similar things, so that the report stays short.
type failures struct {
	n     int
	first error
}

func (f *failures) add(what any, err error) {
	if f.n++; f.n == 1 {
		f.first = fmt.Errorf("%v: %w", what, err)
	}
}

func (f *failures) err() error {
	if f.n > 1 {
		return fmt.Errorf("%w (and %d more)", f.first, f.n-1)
	}
	return f.first
}
