package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/escape"
	"weir/internal/metadata/balance"
	"weir/internal/protocol/logend"
	"weir/internal/storage/salvage"
	"weir/internal/tool/client"
)

// Cluster is what a client can learn of a cluster.
type Cluster struct {
	ControllersOnly bool // it was read through a controller's listener

	ConnectFlags  string // how it was reached, for the commands
	ID            string
	Brokers       []Broker // in order of their ids; also those that are known only as replicas
	Quorum        Quorum
	Topics        []Topic        // in order of their names, their partitions in order of their ids
	Reassignments []Reassignment // in order of topic and partition
	Balancing     balance.Journal
	Throttles     []Throttle
	Hanging       []Hanging
	Stuck         []Stuck
	ShareTroubles []ShareTrouble
	Unready       []Unready
	Disabled      []string // features that are off although every live broker supports them
	Disputes      []Dispute
	Access        Access
	Unread        []string // what could not be read, and why
	Unauthorized  bool     // some of Unread is for lack of rights
}

// Broker is a node that keeps replicas.
type Broker struct {
	ID    int32
	Alive bool // registered, not fenced, and it answers
	Dirs  []Dir
	Seen  time.Time // when it last fetched the metadata; zero when that is not known

	Truncated salvage.Report
	Damage    salvage.DamageReport
	Clock     Clock

	Unresponsive bool   // it is not fenced, but did not respond
	Rejection    string // why the TLS handshake or login with it failed

	FencedAddress string // host:port; empty unless it is fenced
	Responds      bool   // at that address
	Silent        bool   // that address neither responds nor refuses connections
}

// Dir is a log directory.
type Dir struct {
	Path         string
	Error        string
	Total, Free  int64  // bytes; 0 when the broker does not tell
	LargestTopic string // of the replicas in it
	Stalled      bool   // its disk is hung or very slow
	Cordoned     bool
	Receiving    bool // a replica is being moved here from another directory
}

// Quorum is what the active controller says of the controllers. It is empty when it could not be read.
type Quorum struct {
	Lost          bool // no controller answers as the leader
	Leader        int32
	HighWatermark int64
	Voters        []Voter
	Twins         string // what the leader says about a second cluster with this id; "" when it knows none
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

// Topic is a topic with what matters of its settings.
type Topic struct {
	Name       string
	ID         [16]byte
	Internal   bool
	MinInSync  int     // min.insync.replicas
	Unclean    bool    // unclean.leader.election.enable, set for this topic
	MinSource  bool    // min.insync.replicas is set for this topic
	Cleanup    Cleanup // read only for the coordinators' topics
	Partitions []Partition
}

// Partition is one partition as the metadata has it.
type Partition struct {
	Topic    string
	ID       int32
	Leader   int32 // -1: none
	Replicas []int32
	InSync   []int32
	Offline  []int32 // on a fenced broker, or in a failed log directory
	Damaged  []int32 // taken offline by a live broker, by its own report
	Eligible []int32 // ELR: not in sync, but with every committed record
	LastELR  []int32 // who was eligible before the last was lost

	Epoch int32                // the leader epoch
	Ends  map[int32]logend.End // without a leader: how far the replicas reach that have reported
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.ID) }

func (p Partition) compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.ID, q.ID))
}

// need is how many replicas must be in sync for acks=all.
func (t Topic) need(p Partition) int { return min(t.MinInSync, len(p.Replicas)) }

// Reassignment is a reassignment that goes on.
type Reassignment struct {
	Partition
	Adding, Removing []int32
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

// Stuck is a partition that a group's member has and makes no progress on.
type Stuck struct {
	Partition
	Group, Member, Host string
	Committed, End      int64
}

func (c *Cluster) alive(id int32) bool {
	i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == id })
	return i >= 0 && c.Brokers[i].Alive
}

// topic returns nil for a topic that is not known.
func (c *Cluster) topic(name string) *Topic {
	if i, ok := slices.BinarySearchFunc(c.Topics, name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) }); ok {
		return &c.Topics[i]
	}
	return nil
}

// partition returns nil for a partition that is not known.
func (c *Cluster) partition(topic string, id int32) *Partition {
	if t := c.topic(topic); t != nil {
		if i, ok := slices.BinarySearchFunc(t.Partitions, Partition{Topic: topic, ID: id}, Partition.compare); ok {
			return &t.Partitions[i]
		}
	}
	return nil
}

// skip records that something could not be examined. The text becomes one line.
func (c *Cluster) skip(what string, why error) {
	c.Unauthorized = c.Unauthorized || client.IsUnauthorized(why) ||
		errors.Is(why, kerr.GroupAuthorizationFailed) || errors.Is(why, kerr.TransactionalIDAuthorizationFailed)
	c.Unread = append(c.Unread, what+": "+escape.Text(strings.ReplaceAll(why.Error(), "\n", "; ")))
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

// partitions calls f with every partition and its topic.
func (c *Cluster) partitions(f func(Topic, Partition)) {
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			f(t, p)
		}
	}
}
