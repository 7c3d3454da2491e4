package balance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
)

// StalledPrefix begins the cluster-wide broker defaults that name the partitions whose move was cancelled for lack of progress:
// weir.balancer.stalled.PURPOSE.PARTITION.TOPIC. They outlast a run, so they are no part of the run record.
const StalledPrefix = meaning.StalledMovePrefix

// Purpose is what a move is for.
type Purpose string

// The purposes.
const (
	EveningOut  Purpose = "balance"
	Replacement Purpose = "replace" // of a replica on a dead broker
)

// Stall is a cancelled move. Its partition is not evened out; after a Replacement it is not moved at all.
type Stall struct {
	ID
	Purpose Purpose
}

func (s Stall) key() string {
	return fmt.Sprintf("%s%s.%d.%s", StalledPrefix, s.Purpose, s.Partition, s.Topic)
}

// Record returns the edit that leaves the partition out.
func (s Stall) Record() Edit { return record(s.key()) }

// Forget undoes Record.
func (s Stall) Forget() Edit { return Edit{Key: s.key()} }

// ReadStalls finds the stalls among the cluster-wide broker defaults. Other keys are not ours.
func ReadStalls(defaults map[string]string) (stalls []Stall) {
	for _, key := range slices.Sorted(maps.Keys(defaults)) {
		text, ok := strings.CutPrefix(key, StalledPrefix)
		f := strings.SplitN(text, ".", 3)
		if !ok || len(f) != 3 || len(parseIDs(f[1])) != 1 {
			continue
		}
		s := Stall{ID{Topic: f[2], Partition: parseIDs(f[1])[0]}, Purpose(f[0])}
		if s.key() == key && (s.Purpose == EveningOut || s.Purpose == Replacement) {
			stalls = append(stalls, s)
		}
	}
	return stalls
}
