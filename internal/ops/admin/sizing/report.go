package sizing

import (
	"math"
	"strconv"
)

// Figure is a number that may be unknown. Sums and products with an unknown one are unknown too.
type Figure float64

func unknown() Figure { return Figure(math.NaN()) }

func figureIf(isKnown bool, value float64) Figure {
	if !isKnown {
		return unknown()
	}
	return Figure(value)
}

// IsKnown reports whether the figure was measured.
func (f Figure) IsKnown() bool { return !math.IsNaN(float64(f)) }

// MarshalJSON writes null for an unknown figure.
func (f Figure) MarshalJSON() ([]byte, error) {
	if !f.IsKnown() {
		return []byte("null"), nil
	}
	return strconv.AppendFloat(nil, math.Round(float64(f)*1000)/1000, 'f', -1, 64), nil
}

// Verdict is the answer to a question.
type Verdict string

// The verdicts.
const (
	Yes     Verdict = "yes"
	No      Verdict = "no"
	Unknown Verdict = "unknown"
)

// compareWithLimit compares a figure with its limit. A lower bound can show only that the limit is exceeded.
func compareWithLimit(f Figure, limit float64, isLowerBound bool) Verdict {
	switch {
	case float64(f) > limit:
		return No
	case isLowerBound || !f.IsKnown():
		return Unknown
	}
	return Yes
}

// Report is the result. Losses and Need are for the load at retention and after the growth.
type Report struct {
	Total  Usage
	Topics []TopicUsage // the largest at retention first
	Disks  []Disk       // the fullest first
	Losses []Loss       // the worst first
	Need   Need

	// IsLowerBound means that the future sizes lack something that was not measured, or that has no limit.
	IsLowerBound bool
	Unmeasured   int    // partitions without a size or a rate
	Reads        Figure // bytes per second
}

// Usage is the load of one copy of some partitions.
type Usage struct {
	Rate        Figure `json:"bytesPerSecond"`
	Now         Figure `json:"bytesNow"`
	AtRetention Figure `json:"bytesAtRetention"`
	AfterGrowth Figure `json:"bytesAfterGrowth"`
}

// Limit is what decides a topic's future size.
type Limit string

// The limits.
const (
	ByTime       Limit = "time"
	BySize       Limit = "size"
	ByPresent    Limit = "present" // it is idle, or already larger than its rate explains
	ByCompaction Limit = "compaction"
	Unlimited    Limit = "none"
	UnknownLimit Limit = "unknown"
)

// TopicUsage is the load of a topic.
type TopicUsage struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"`
	Limit      Limit  `json:"limit"` // of its largest partition
	Usage
}

// Disk is one file system of a broker. Its figures are bytes, and include files that are not logs.
type Disk struct {
	Broker      int32    `json:"broker"`
	Dirs        []string `json:"directories"`
	Size        Figure   `json:"bytes"`
	Now         Figure   `json:"bytesNow"`
	AtRetention Figure   `json:"bytesAtRetention"`
	AfterGrowth Figure   `json:"bytesAfterGrowth"`
	Fits        Verdict  `json:"fits"`
	// Endless is the bytes per second that topics without retention add.
	Endless Figure `json:"unlimitedBytesPerSecond"`
}

// Condition is something that the cluster does not show, and on which writes depend.
type Condition string

// The conditions.
const (
	SpareCatchesUp   Condition = "a drained broker catches up"
	VotersElsewhere  Condition = "most controllers are elsewhere"
	BrokersElsewhere Condition = "brokers without a zone are elsewhere"
)

// Loss is what happens when a zone is lost, or a single broker if Zone is empty.
type Loss struct {
	Zone    string  `json:"zone,omitempty"`
	Brokers []int32 `json:"brokers"`

	WritesGoOn  Verdict `json:"writesGoOn"`
	Stopped     int     `json:"stoppedPartitions"` // that refuse writes with acks=all, including those that do now
	LosesQuorum bool    `json:"losesQuorum"`
	// Condition is set if it is the only reason why WritesGoOn is unknown.
	Condition Condition `json:"writesGoOnIf,omitempty"`

	Survivor *Survivor `json:"busiestSurvivor"` // nil without survivors or rates
	// Network is the largest part of its network that a survivor uses.
	Network     Figure  `json:"networkUse"`
	NetworkFits Verdict `json:"networkFits"`

	Rebuilt     int     `json:"rebuiltReplicas"`
	Stranded    int     `json:"strandedReplicas"` // that no remaining broker can take
	Fullest     Figure  `json:"fullestDiskUse"`   // among the disks that take replicas
	RebuiltFits Verdict `json:"rebuiltReplicasFit"`

	narrows bool // some partition ends up in fewer zones
}

// Survivor is a broker with the bytes per second that producers write to the partitions that it leads.
type Survivor struct {
	Broker int32  `json:"broker"`
	Before Figure `json:"bytesPerSecondBefore"`
	After  Figure `json:"bytesPerSecondAfter"`
}

// Need is the number of brokers, with the steps that lead to it.
type Need struct {
	Stored     Figure // bytes of all replicas
	Size       Figure // of the smallest broker's disks
	OtherFiles Figure // on those
	Usable     Figure
	ForDisks   int

	In, Out    Figure // bytes per second
	ForNetwork int    // 0 if that is not judged

	Replicas int // the largest replication factor
	Zones    int // 0 unless each holds a whole copy, and so needs as many brokers as the others
	Brokers  int // 0 if unknown
	// IsLowerBound means that more may be needed for what was not measured.
	IsLowerBound bool
	// Oversized is a partition that is too large for every disk.
	Oversized string

	CanRemove Verdict
	Removable int32 // if CanRemove is Yes
}
