// Package watch keeps a live model of a cluster for the console's pages, from requests that any Kafka supports.
// Each identity has one collection, which runs only while pages ask for it. No broker can hold up what is known of the others.
//
//	snapshot.go  what pages see: plain, immutable data
//	model.go     turns responses into snapshots, rates and events; no I/O
//	events.go    the differences between two snapshots
//	pause.go     the average throughput while nothing was watched
//	collect.go   the loops that ask;  identify.go  whether an address leads to its broker
//	reports.go   the drains and the slow brokers, which only Weir reports
//	moves.go     the reassignments, matched with the metadata
//	pool.go      connections by address
package watch

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
)

// Snapshot is the cluster at one moment. Do not modify it.
type Snapshot struct {
	admin.Cluster // without settings

	At         time.Time         // when a broker last described the cluster; zero if none has yet
	Err        error             // why the latest attempt failed
	Partitions []admin.Partition // of all topics, internal topics last
	Quorum     Quorum

	Since    time.Time // when watching began
	Events   []Event   // oldest first
	Samples  []Sample  // oldest first
	SizesErr error     // why no broker reports log sizes

	Measuring []int32 // the brokers whose first log sizes have not arrived yet

	HidesMoves bool // the viewer may not list reassignments, so a joining replica looks like one that lags

	KnowsDrains bool // false for Apache Kafka, and for a viewer who may not read the brokers' configs
	Slow        []admin.SlowBroker
	ReportsErr  error // why a broker has not reported drains and slow followers
}

// The roles of replicas that are out of sync for a harmless reason.
const (
	Spared  = admin.Offline + 1 + iota // its broker is drained
	Joining                            // a move adds it, and it is still copying
)

// DetailedRole is Role, except that it tells Spared and Joining from a replica that lags.
func (s *Snapshot) DetailedRole(p admin.Partition, broker int32) admin.Role {
	role := s.Role(p, broker)
	if role != admin.Lagging {
		return role
	}
	move, _ := s.Reassignment(p)
	switch {
	case slices.Contains(move.Adding, broker):
		return Joining
	case s.CanSpare(admin.Topic{}, p, broker):
		return Spared
	}
	return role
}

// FindSlow returns the evidence against a broker, if it is slow.
func (s *Snapshot) FindSlow(broker int32) (admin.SlowBroker, bool) {
	for _, slow := range s.Slow {
		if slow.ID == broker {
			return slow, true
		}
	}
	return admin.SlowBroker{}, false
}

// ListUpAddresses returns the addresses of the brokers that respond.
func (s *Snapshot) ListUpAddresses() []string {
	var up []string
	for _, b := range s.Brokers {
		if b.State == admin.Up {
			up = append(up, b.Address)
		}
	}
	return up
}

// Quorum is the metadata quorum as its leader describes it.
type Quorum struct {
	kmsg.DescribeQuorumResponseTopicPartition
	At  time.Time // zero if it has never been described
	Err error     // why the latest attempt failed
}

// Sample is the cluster's throughput at one moment.
type Sample struct {
	At time.Time
	Rates
	Pause *Rates // the average since the previous sample, if nothing was watched in between
}

// Rates are a throughput.
type Rates struct {
	Records float64 // a second, from end offsets
	Bytes   float64 // a second, from the sizes of the leaders' logs; -1 if unknown
}
