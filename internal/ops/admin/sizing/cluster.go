// Package sizing judges the capacity of a measured cluster: how full its disks will be, what the loss of a broker or
// a zone does, and how many brokers it needs. It is pure; weir plan drives it.
//
//	cluster.go  the input
//	report.go   the result
//	project.go  the size at which each partition levels off
//	disks.go    how full the disks get
//	loss.go     writes and traffic after a loss
//	rebuild.go  places the replicas that a loss has taken
//	need.go     the number of brokers
package sizing

import (
	"weir/internal/node/measure/capacity"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/racks"
)

// Cluster is what has been measured.
type Cluster struct {
	Brokers    []Broker // all that are registered or have replicas, in the order of ids
	Partitions []Partition
	Topics     map[string]Topic // lacks those whose settings are unknown
	Voters     []int32          // of the controllers' quorum; none if the cluster does not list them
	DownVoters []int32
	Racks      racks.Rule

	Reads map[string]float64 // bytes per second that consumers read from each topic; nil if not measured

	// LacksState means that something which can stop writes is unknown: a topic, a setting, or whether a node runs.
	LacksState bool
	// IsUncertain means that topics may be missing, or that the rates were too unsteady to rely on.
	IsUncertain bool
	LacksReads  bool // of some topics
}

// Broker is a broker with its working log directories.
type Broker struct {
	ID        int32
	Zone      string // its broker.rack
	IsDown    bool
	IsDrained bool
	Dirs      []Dir // none if it has not described them
}

// Dir is a log directory.
type Dir struct {
	balance.Disk
	Total int64 // bytes of its file system; 0 if unknown
}

// Partition is the balancer's model of a partition, and which of its figures are known.
type Partition struct {
	balance.Partition
	HasSize, HasRate bool
}

// Topic has the settings that matter for capacity.
type Topic struct {
	Retention   capacity.Retention // on the brokers' disks
	MinISR      int
	IsCompacted bool
	// CompactionLagMs is how long new records are exempt from compaction.
	CompactionLagMs int64
	IsTiered        bool
}

// Options are what the operator has stated.
type Options struct {
	Growth    float64  // 0.5: half as much again
	Headroom  float64  // 0.2: a fifth of each disk stays free
	Capacity  float64  // bytes of one broker's disks; 0: as measured
	Network   float64  // bytes per second that a broker carries one way; 0: not judged
	Consumers *float64 // how often each record is read; nil: as measured
	Failures  int      // brokers that may be lost while the others hold everything
}

// model is a cluster while it is judged.
type model struct {
	*Cluster
	Options
	nodes  []*node
	byID   map[int32]*node
	parts  []*part // the largest first
	report Report
}

// node is a broker with its load after the growth, in bytes per second.
type node struct {
	Broker
	index   int
	volumes []*volume
	parts   []*part // of which it has or is getting a replica, the largest first
	led     float64
	in, out float64
}

// Assess answers the three questions. It takes time in proportion to the replicas, plus the square of the disks.
func Assess(c *Cluster, o Options) Report {
	m := &model{Cluster: c, Options: o, byID: map[int32]*node{}}
	for i, b := range c.Brokers {
		n := &node{Broker: b, index: i}
		m.nodes, m.byID[b.ID] = append(m.nodes, n), n
	}
	m.projectPartitions()
	m.projectDisks()
	m.judgeLosses()
	m.countBrokers()
	return m.report
}
