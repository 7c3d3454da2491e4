// Package admin is what commands, the doctor and the console share: one model of a cluster, one definition of a partition's
// health, and operations. It uses only Kafka's requests, so it works with Apache Kafka too.
//
//	cluster.go        the model: plain data; read.go fills in its brokers, topics and reassignments
//	health.go         the health of a partition, and the roles of its replicas
//	judge.go          the risks of changes; judgeacls.go and acleffects.go: of ACLs; risk.go: of settings
//	nodeaccess.go               what the judge reads
//	drains.go         draining a broker; drainpreview.go: what that changes; slowbrokers.go: which broker is slow
//	drainwatch.go     measures how far a drained broker is behind; drainlag.go: what that means
//	topics.go, logdirs.go, offsets.go, remote.go, mirrors.go, reassignments.go, acls.go, users.go    small operations
//
// Larger operations are packages below it: client (connections), doctor, group, move, reader, rebalance,
// setting, topic and txn.
package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin/client"
)

// Cluster is what a client has learned of a cluster. What it has not read is zero.
type Cluster struct {
	ID            string
	Brokers       []Broker       // in order of their ids; also those that are known only as replicas
	Topics        []Topic        // in order of their names, their partitions in order of their ids
	Reassignments []Reassignment // in order of topic and partition
}

// BrokerState is how a broker appears to the cluster and to this client.
type BrokerState int

// The states of a broker.
const (
	Down BrokerState = iota // fenced or not registered
	Up
	Silent // not fenced, but it does not respond
)

// Broker is a node that keeps replicas.
type Broker struct {
	ID      int32
	Address string // host:port; empty if it is not registered
	Rack    string
	State   BrokerState
	Bytes   int64 // in its logs, where they are measured; -1 if that has failed
	Dirs    []Dir
	Seen    time.Time // when it last fetched the metadata; zero when that is not known

	Drain drain.Origin // "" unless it is drained; see SetDrains

	Truncated salvage.Report
	Damage    salvage.DamageReport
	Clock     Clock
	Limits    []limit.Pressure

	Rejection  string // why the TLS handshake or login with it failed
	LeadsTo    string // the node that responds at its address, if that is another one
	Unresolved bool   // looking up its host name failed
	Refuses    bool   // its address refuses connections
	ProbeError string // why it is Silent, unless another node responds
	Fetches    bool   // it is Silent, but keeps fetching metadata from the controller

	Responds    bool // it is fenced, but responds at its address
	Unreachable bool // it is fenced, and its address neither responds nor refuses connections
}

// Alive reports whether the broker is registered, is not fenced, and responds.
func (b Broker) Alive() bool { return b.State == Up }

// Dir is a log directory.
type Dir struct {
	Path        string
	Error       string
	Total, Free int64 // bytes; 0 when the broker does not tell
	Stalled     bool  // its disk is hung or very slow
	Cordoned    bool
	Receiving   bool // a replica is being moved here from another directory
}

// Topic is a topic with what matters of its settings.
type Topic struct {
	Name       string
	ID         uuid.UUID
	Internal   bool
	MinInSync  int     // min.insync.replicas; 0 if unknown
	Unclean    bool    // unclean.leader.election.enable, set for this topic
	MinSource  bool    // min.insync.replicas is set for this topic
	Cleanup    Cleanup // read only by the doctor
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

	HidesLeader bool // it has a leader, which lacks this client's listener

	LacksPrefix []int32 // without their oldest segments, by their brokers' own reports

	Rate  float64              // records a second, where they are measured
	Epoch int32                // the leader epoch
	Ends  map[int32]logend.End // without a leader: how far the replicas reach that have reported
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.ID) }

// Name returns the topic and the number.
func (p Partition) Name() client.Partition { return client.Partition{Topic: p.Topic, Partition: p.ID} }

// Compare orders partitions by topic and number.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.ID, q.ID))
}

// Reassignment is a reassignment that goes on.
type Reassignment struct {
	Partition
	Adding, Removing []int32
}

// State returns the state of a broker.
func (c *Cluster) State(broker int32) BrokerState {
	if i, ok := slices.BinarySearchFunc(c.Brokers, broker, func(b Broker, id int32) int { return cmp.Compare(b.ID, id) }); ok {
		return c.Brokers[i].State
	}
	return Down
}

// Alive reports whether a broker is Up.
func (c *Cluster) Alive(broker int32) bool { return c.State(broker) == Up }

// Living returns the ids of the brokers that are Up.
func (c *Cluster) Living() (ids []int32) {
	for _, b := range c.Brokers {
		if b.Alive() {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Reassignment returns the reassignment of a partition, if one runs.
func (c *Cluster) Reassignment(p Partition) (Reassignment, bool) {
	if i, ok := slices.BinarySearchFunc(c.Reassignments, p, Reassignment.Compare); ok {
		return c.Reassignments[i], true
	}
	return Reassignment{}, false
}

// IsLeaving reports whether a move will remove p's replica from a broker.
func (c *Cluster) IsLeaving(p Partition, broker int32) bool {
	move, _ := c.Reassignment(p)
	return slices.Contains(move.Removing, broker)
}

// UsersFirst returns the topics with the internal ones last, so that a shortened list names those that an
// operator knows.
func (c *Cluster) UsersFirst() []Topic {
	var users, internal []Topic
	for _, t := range c.Topics {
		if t.Internal {
			internal = append(internal, t)
		} else {
			users = append(users, t)
		}
	}
	return append(users, internal...)
}

// EachPartition calls f with every partition and its topic, those of internal topics last.
func (c *Cluster) EachPartition(f func(Topic, Partition)) {
	for _, t := range c.UsersFirst() {
		for _, p := range t.Partitions {
			f(t, p)
		}
	}
}

// Topic returns nil for a topic that is not known.
func (c *Cluster) Topic(name string) *Topic {
	if i, ok := slices.BinarySearchFunc(c.Topics, name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) }); ok {
		return &c.Topics[i]
	}
	return nil
}

// Partition returns nil for a partition that is not known.
func (c *Cluster) Partition(topic string, id int32) *Partition {
	if t := c.Topic(topic); t != nil {
		if i, ok := slices.BinarySearchFunc(t.Partitions, Partition{Topic: topic, ID: id}, Partition.Compare); ok {
			return &t.Partitions[i]
		}
	}
	return nil
}

// Clock is a broker's wall clock. It is zero for a broker that does not report it.
type Clock struct {
	clockguard.Verdict
	OffsetMs int64 // by how much it is ahead of this machine's
}

// Cleanup is what a topic's settings would have deleted.
type Cleanup struct {
	Delete, Compact             bool
	RetentionMs, RetentionBytes int64
	TombstoneMs                 int64 // delete.retention.ms
}

// Set records cleanup.policy, retention.ms, retention.bytes or delete.retention.ms.
func (c *Cleanup) Set(key, value string) {
	if key == "cleanup.policy" {
		c.Delete, c.Compact = strings.Contains(value, "delete"), strings.Contains(value, "compact")
		return
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		n = -1 // a broker deletes nothing by an invalid limit
	}
	switch key {
	case "retention.ms":
		c.RetentionMs = n
	case "delete.retention.ms":
		c.TombstoneMs = n
	default:
		c.RetentionBytes = n
	}
}
