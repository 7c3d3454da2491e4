// Package footprint estimates the memory that topics take on each node, and compares it with the node's limit. It is
// pure.
//
// A node lists its limit as a feature of its registration. So the limits are in the metadata log, and every controller
// and broker knows them without asking. A node that lists none, such as Apache Kafka, has no limit.
package footprint

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/image"
)

const (
	// Key is the setting that overrides the default limit. A negative value turns the limit off.
	Key = "weir.partitions.max.bytes"
	// LimitName is the limit's name in metrics and logs.
	LimitName = "partition_bytes"
	// FullPercent is the share of a limit at which automatic creation stops.
	FullPercent = 90
)

// These are measured sizes of the heap, rounded up for the peaks of a restart and a failover. Every node holds the
// metadata of all topics and partitions, and a broker holds its replicas too.
const (
	topicBytes     = 4 << 10
	partitionBytes = 1 << 10
	replicaBytes   = 7 << 10
)

const mib = 1 << 20

// ListFeatures returns what a node with this limit adds to its registration. The level is the limit in MiB.
func ListFeatures(maxBytes int64) []image.FeatureRange {
	if maxBytes <= 0 {
		return nil
	}
	level := min((maxBytes-1)/mib+1, math.MaxInt16)
	return []image.FeatureRange{{Name: meaning.FeaturePartitionMemory, Max: int16(level)}}
}

// Node is the memory that topics take on one node.
type Node struct {
	ID       int32 `json:"id"`
	IsBroker bool  `json:"broker"`
	IsFenced bool  `json:"fenced"`
	Replicas int   `json:"replicas"`
	Used     int64 `json:"used"`
	Max      int64 `json:"max"` // 0 is no limit
}

// String returns a name such as "broker 3".
func (n Node) String() string {
	if n.IsBroker {
		return "broker " + strconv.Itoa(int(n.ID))
	}
	return "controller " + strconv.Itoa(int(n.ID))
}

// PercentUsed returns how full a node with a limit is.
func (n Node) PercentUsed() int64 { return 100 * n.Used / max(n.Max, 1) }

// Measure returns the use and the limit of a node.
func Measure(img *image.Image, id int32) Node {
	n := Node{ID: id, Replicas: img.NumReplicasOn(id)}
	n.Used = estimate(img.NumTopics(), img.NumPartitions(), n.Replicas)
	var features []image.FeatureRange
	if b, ok := img.Broker(id); ok {
		n.IsBroker, n.IsFenced, features = true, b.Fenced, b.Features
	} else if c, ok := img.Controller(id); ok {
		features = c.Features
	}
	n.Max = findLimit(img, id, features)
	return n
}

func estimate(topics, partitions, replicas int) int64 {
	return int64(topics)*topicBytes + int64(partitions)*partitionBytes + int64(replicas)*replicaBytes
}

// findLimit prefers the node's dynamic setting, then the cluster's, and then the node's registration.
func findLimit(img *image.Image, id int32, features []image.FeatureRange) int64 {
	for _, name := range []string{strconv.Itoa(int(id)), ""} {
		text, isSet := img.Configs(image.ResourceBroker, name)[Key]
		if !isSet {
			continue
		}
		value, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		if err != nil { // only an older controller stores such a value, and nodes log that they ignore it
			continue
		}
		if value != 0 {
			return max(value, 0)
		}
		break
	}
	listed, _ := image.SupportedRange(features, meaning.FeaturePartitionMemory)
	return max(int64(listed.Max), 0) * mib
}

// ListLimited returns the nodes that have a limit. A fenced broker counts if it has replicas or a vote, because it
// must be able to start again. A controller's registration outlives its removal from the quorum, so only voters count.
func ListLimited(img *image.Image, voters []int32) []Node {
	var nodes []Node
	for b := range img.Brokers() {
		if !b.Fenced || img.NumReplicasOn(b.ID) > 0 || slices.Contains(voters, b.ID) {
			nodes = append(nodes, Measure(img, b.ID))
		}
	}
	for _, id := range voters {
		if _, isBroker := img.Broker(id); !isBroker {
			nodes = append(nodes, Measure(img, id))
		}
	}
	return slices.DeleteFunc(nodes, func(n Node) bool { return n.Max == 0 })
}

// FindNearlyFull returns a node beyond FullPercent that a new topic with this replication factor cannot avoid.
func FindNearlyFull(img *image.Image, voters []int32, factor int) (Node, bool) {
	full := slices.DeleteFunc(ListLimited(img, voters), func(n Node) bool { return n.PercentUsed() < FullPercent })
	// Every topic takes memory on every node, and beyond its limit a broker has only the margin of Fits.
	if i := slices.IndexFunc(full, func(n Node) bool { return !n.IsBroker || n.Used >= n.Max }); i >= 0 {
		return full[i], true
	}
	if len(full) > 0 && img.NumBrokers()-len(full) < factor {
		return full[0], true
	}
	return Node{}, false
}

// Growth is what a change adds to the cluster.
type Growth struct {
	Topics, Partitions int
	Replicas           map[int32]int // by broker
}

// Grow returns the node after a change.
func (n Node) Grow(g Growth) Node {
	n.Replicas += g.Replicas[n.ID]
	n.Used += estimate(g.Topics, g.Partitions, g.Replicas[n.ID])
	return n
}

// Fits reports whether the node has the memory for a change. A broker that gets no replica may exceed its limit by a
// sixteenth, so that one full broker does not keep topics from the others.
func (n Node) Fits(g Growth) bool {
	after := n.Grow(g)
	excess := after.Used - n.Max
	if n.IsBroker && after.Replicas == n.Replicas {
		excess -= n.Max / 16
	}
	return after.Used == n.Used || excess <= 0
}
