// Package watch keeps a live model of a cluster for the console's pages, from requests that any Kafka supports.
// Each identity has one collection, which runs only while pages ask for it. No broker can hold up what is known of the others.
//
//	snapshot.go  what pages see: plain, immutable data
//	model.go     turns responses into snapshots, rates and events; no I/O
//	events.go    the differences between two snapshots
//	pause.go     the average throughput while nothing was watched
//	collect.go   the loops that ask;  identify.go  whether an address leads to its broker
//	pool.go      connections by address
package watch

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
)

// Snapshot is the cluster at one moment. Do not modify it.
type Snapshot struct {
	admin.Cluster // without settings and reassignments

	At         time.Time         // when a broker last described the cluster; zero if none has yet
	Err        error             // why the latest attempt failed
	Partitions []admin.Partition // of all topics, internal topics last
	Quorum     Quorum

	Since    time.Time // when watching began
	Events   []Event   // oldest first
	Samples  []Sample  // oldest first
	SizesErr error     // why no broker reports log sizes

	Measuring []int32 // the brokers whose first log sizes have not arrived yet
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
