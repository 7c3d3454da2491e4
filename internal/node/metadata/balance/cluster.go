// Package balance plans replica moves that even out a cluster or empty some of its brokers, and works out the
// configuration changes that go with them. It is pure; weir rebalance, weir decommission and the controller drive it.
//
//	cluster.go      the planner's input
//	space.go        disks, and on which of them copies fit
//	dirrequests.go  tells brokers which disks were chosen
//	throttles.go    the rates that apply to copies
//	review.go       judges moves, whoever has planned them
//	resize.go       small plans: a replication factor, a replacement, more racks
//	plan.go         NewPlan, evacuation and racks
//	level.go        evens out bytes and replica counts
//	leaders.go      evens out preferred leaders
//	topicleaders.go spreads each topic's leaders
//	leadercycles.go finds cycles of leaderships to exchange
//	sample.go       rates of writes, from readings of sizes
//	traffic.go      compares layouts by their traffic
//	writes.go       evens out the writes to replicas
//	busyleaders.go  evens out the traffic of leaders
//	leaderchains.go passes busy leaderships along chains of brokers
//	relief.go       orders moves by the traffic that they shift
//	batch.go        splits a plan into batches
//	runrecord.go    the record of a run, stored in the cluster
//	stalled.go      the record of moves that made no progress
//	sharedrates.go  the rates that a run shares with weir move
//	edit.go         changes to the runRecord and to throttles
package balance

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/storage/checkpoint"
)

// Role says what a plan may do with a broker.
type Role int8

// The roles. Only open brokers count towards the mean.
const (
	Open    Role = iota // gains and loses replicas
	Closed              // cordoned or down: keeps its replicas and gains none
	Leaving             // loses all its replicas
)

// Broker is a registered or leaving broker.
type Broker struct {
	ID    int32
	Rack  string
	Role  Role
	Space int64 // bytes that a plan may copy to it, on top of running moves

	Throttle int64   // bytes per second at which it will copy; 0 if that is not known
	Sample   *Sample // nil without one

	diskSpace []int64 // Space by disk; nil unless several disks accept replicas
}

// ID names a partition.
type ID = checkpoint.TopicPartition

// Partition is the current state of a partition. The zero value stands for one that does not exist.
type Partition struct {
	ID
	Bytes    int64 // of one replica on its disk; a move does not copy what is only in remote storage
	Rate     int64 // bytes written per second; 0 without a sample
	Noise    int64 // the standard error of Rate
	Leader   int32 // negative: none
	Replicas []int32
	ISR      []int32
	Adding   []int32
	Removing []int32
}

// Reassigning reports whether a reassignment is in progress.
func (p Partition) Reassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Target returns the replicas that remain once any reassignment has finished.
func (p Partition) Target() []int32 { return Without(p.Replicas, p.Removing...) }

// Revertible reports whether cancelling the reassignment leaves a replica that has every committed record.
func (p Partition) Revertible() bool { return p.Leader >= 0 && len(Without(p.ISR, p.Adding...)) > 0 }

// Cluster is the planner's input. List partitions by topic and number: plans then take a share of every topic.
type Cluster struct {
	Brokers    []Broker
	Partitions []Partition
	Disks      map[int32][]Disk // of the brokers that have described them
	Stalls     []Stall
	MinRacks   int // weir.min.insync.racks, or 0 if that is off

	// Only a review reads these.
	Drained   []int32
	Throttles Throttles
}

// Broker returns nil for a broker that is not listed.
func (c *Cluster) Broker(id int32) *Broker {
	if i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == id }); i >= 0 {
		return &c.Brokers[i]
	}
	return nil
}

// Sizes returns the bytes of each replica on one broker.
func Sizes(res *kmsg.DescribeLogDirsResponse) map[ID]int64 {
	sizes := map[ID]int64{}
	for _, d := range res.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					sizes[ID{Topic: t.Topic, Partition: p.Partition}] = p.Size
				}
			}
		}
	}
	return sizes
}

// Without returns a copy of items that has none of drop.
func Without[T comparable](items []T, drop ...T) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return slices.Contains(drop, item) })
}
