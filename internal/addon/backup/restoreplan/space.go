package restoreplan

import (
	"cmp"
	"strconv"

	"weir/internal/addon/backup"
	"weir/internal/common/config"
)

// Unbounded is the room of a disk that cannot be measured. Sums of it do not overflow.
const Unbounded int64 = 1 << 50

// Disk is the space of a running broker's log directory.
type Disk struct {
	Free, Total int64
	// PeakFree is the most free space that the restore has seen.
	PeakFree int64
}

// MeasureRoom returns how much a restore may write to a disk. The rest is for the clients. However full the disk was,
// a restore may take a tenth of its free space. It always leaves twice the headroom at which the broker refuses them.
func MeasureRoom(d Disk, isTight bool) int64 {
	if d.Total <= 0 {
		return Unbounded
	}
	reserve := min(d.Total/10, 1<<30)
	if isTight {
		reserve = min(d.Total/20, 128<<20)
	}
	const overshoot = backup.ChunkBytes + 1<<20 // of the last response
	peak := max(d.PeakFree, d.Free)
	reserve = min(reserve+overshoot, max(peak-peak/10, min(d.Total/20, 64<<20)+overshoot))
	return max(d.Free-reserve, 0)
}

// findLocalBytes returns the least that a tiered replica needs, or 0 if nothing leaves its disk before --finish.
func findLocalBytes(configs, defaults map[string]string) int64 {
	find := func(key string) int64 {
		value, err := strconv.ParseInt(config.Trim(cmp.Or(configs[key], defaults[key])), 10, 64)
		if err != nil {
			return -1
		}
		return value
	}
	switch segment := max(find("segment.bytes"), 1); {
	case !config.Tiered(configs):
	case find(keyLocalAge) >= 0:
		return segment
	case find(keyLocalSize) >= 0:
		return segment + min(find(keyLocalSize), Unbounded)
	}
	return 0
}

// EstimateSpace returns the size of one replica. It adds one percent for the indexes, and blocks for the small files.
func EstimateSpace(l backup.Log) int64 { return l.Bytes() + l.Bytes()/100 + 32<<10 }

// Space compares what topics need in a running cluster with what it has.
type Space struct {
	Needed  int64 // by all replicas
	Missing int64 // even with the best placement
	// Tiered lists the topics that count only in part, because their records move on to the store meanwhile.
	Tiered []string
}

// CompareSpace takes the room of each broker.
func CompareSpace(topics []Topic, rooms []int64) Space {
	var s Space
	var oneCopy int64
	for _, t := range topics {
		if t.localBytes > 0 {
			s.Tiered = append(s.Tiered, t.Name)
		}
		for _, l := range t.Source.Logs {
			size := min(EstimateSpace(l), cmp.Or(t.localBytes, Unbounded))
			oneCopy += size
			s.Needed += size * int64(t.Replicas)
		}
	}
	s.Missing = s.Needed
	for _, room := range rooms {
		usable := min(room, oneCopy) // a broker has at most one replica of a partition
		s.Missing = max(s.Missing-usable, 0)
	}
	return s
}
