package image

import (
	"slices"

	"weir/internal/common/base/sorted"
)

// Keys of Image.placed that are no broker id.
const (
	setLeaderless  int32 = -1 // partitions without leader
	setImbalanced  int32 = -2 // partitions with a leader that is not the preferred one
	setReassigning int32 = -3 // partitions with adding or removing replicas
)

// member reports whether partition p belongs to the set of the given key. Brokers are handled apart, by replicas.
func member(set int32, p *Partition) bool {
	if p == nil {
		return false
	}
	switch set {
	case setLeaderless:
		return p.Leader == NoLeader
	case setImbalanced:
		return p.Leader != NoLeader && !p.HasPreferredLeader()
	default:
		return p.IsReassigning()
	}
}

// reindex moves a partition between the sets of the index when it changes from before to after; nil means absent.
func (d *Delta) reindex(id PartitionID, before, after *Partition) {
	for _, set := range [...]int32{setLeaderless, setImbalanced, setReassigning} {
		if was, is := member(set, before), member(set, after); was != is {
			d.putInSet(set, id, is)
		}
	}
	var old, replicas []int32
	if before != nil {
		old = before.Replicas
	}
	if after != nil {
		replicas = after.Replicas
	}
	if slices.Equal(old, replicas) {
		return
	}
	for _, b := range old {
		if !slices.Contains(replicas, b) {
			d.putInSet(b, id, false)
		}
	}
	for _, b := range replicas {
		if !slices.Contains(old, b) {
			d.putInSet(b, id, true)
		}
	}
}

func (d *Delta) putInSet(set int32, id PartitionID, in bool) {
	i := d.next
	s, _ := i.placed.Get(set)
	if s = s.with(id, in, d.openDraft()); s.size == 0 {
		sorted.Remove(d.draft, &i.placed, set)
		return
	}
	sorted.Put(d.draft, &i.placed, set, s)
}
