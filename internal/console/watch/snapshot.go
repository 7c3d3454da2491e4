// Package watch keeps a live model of a cluster for the console's pages, from requests that any Kafka supports.
// Each identity has one collection, which runs only while pages ask for it. No broker can hold up what is known of the others.
//
//	snapshot.go  what pages see: plain, immutable data
//	model.go     turns responses into snapshots, rates and events; no I/O
//	events.go    the differences between two snapshots
//	collect.go   the loops that ask
//	pool.go      connections by address
package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/client"
)

// Snapshot is the cluster at one moment. Do not modify it.
type Snapshot struct {
	At         time.Time // when a broker last described the cluster; zero if none has yet
	Err        error     // why the latest attempt failed
	ClusterID  string
	Brokers    []Broker    // by id
	Partitions []Partition // by topic and number, internal topics last
	Topics     int
	Quorum     Quorum

	Since    time.Time // when watching began
	Events   []Event   // oldest first
	Samples  []Sample  // oldest first
	SizesErr error     // why no broker reports log sizes
}

// BrokerState is how a broker appears to the cluster and to the console.
type BrokerState int

// The states of a broker.
const (
	Up     BrokerState = iota
	Silent             // not fenced, but the console gets no response
	Down               // fenced or not registered
)

// Broker is a registered broker, or one that replicas are assigned to.
type Broker struct {
	ID      int32
	Address string // empty if it is not registered
	Rack    string
	State   BrokerState
	Bytes   int64 // in its logs; -1 if unknown
}

// Partition is a partition as the metadata describes it.
type Partition struct {
	Topic    string
	ID       int32
	TopicID  [16]byte
	Internal bool
	Leader   int32 // -1 for none
	Epoch    int32
	Replicas []int32
	ISR      []int32
	Offline  []int32
	Rate     float64 // records a second
}

// Name returns the topic and the number.
func (p *Partition) Name() client.Partition { return client.Partition{Topic: p.Topic, Partition: p.ID} }

// Quorum is the metadata quorum as its leader describes it.
type Quorum struct {
	kmsg.DescribeQuorumResponseTopicPartition
	At  time.Time // zero if it has never been described
	Err error     // why the latest attempt failed
}

// Sample is the cluster's throughput.
type Sample struct {
	At      time.Time
	Records float64 // a second, from end offsets
	Bytes   float64 // a second, from the sizes of the leaders' logs; -1 if unknown
}

// State returns the state of a broker.
func (s *Snapshot) State(broker int32) BrokerState {
	if i, ok := slices.BinarySearchFunc(s.Brokers, broker, func(b Broker, id int32) int { return cmp.Compare(b.ID, id) }); ok {
		return s.Brokers[i].State
	}
	return Down
}

// Role is the state of a replica.
type Role int

// The states of a replica.
const (
	NoReplica Role = iota
	Leader
	InSync
	Lagging      // on a working broker, but not in the ISR
	Unresponsive // its broker is Silent
	Offline
)

// Role returns the state of p's replica on a broker.
func (s *Snapshot) Role(p *Partition, broker int32) Role {
	if !slices.Contains(p.Replicas, broker) {
		return NoReplica
	}
	switch state := s.State(broker); {
	case state == Down || slices.Contains(p.Offline, broker):
		return Offline
	case state == Silent:
		return Unresponsive
	case p.Leader == broker:
		return Leader
	case slices.Contains(p.ISR, broker):
		return InSync
	default:
		return Lagging
	}
}

// Health is the state of a partition; greater is worse.
type Health int

// The states of a partition.
const (
	Healthy      Health = iota
	Degraded            // a replica is lagging, unresponsive or offline
	LeaderSilent        // the leader does not respond, and has not been replaced yet
	Leaderless
)

// Health returns the state of p.
func (s *Snapshot) Health(p *Partition) Health {
	switch role := s.Role(p, p.Leader); {
	case role == Unresponsive:
		return LeaderSilent
	case role != Leader:
		return Leaderless
	case slices.ContainsFunc(p.Replicas, func(id int32) bool { return s.Role(p, id) > InSync }):
		return Degraded
	default:
		return Healthy
	}
}
