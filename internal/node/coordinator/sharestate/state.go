package sharestate

import (
	"cmp"
	"strings"

	"weir/internal/common/base/sorted"
)

// entry is the state of one share partition. It is immutable.
type entry struct {
	Value
	// The highest epochs in any record since the last tombstone: a request below them is fenced.
	leaderFence int32
	stateFence  int32
	// needed is the offset of the oldest record that Value depends on: the latest snapshot.
	needed  int64
	updates int // since that snapshot
}

// State is the share partitions in one partition of __share_group_state. It is immutable.
type State struct {
	entries sorted.Map[Key, *entry]
	end     int64 // the offset after the last record
}

var noEntries = sorted.New[Key, *entry](compareKeys)

// NewState returns the state before the first record.
func NewState() *State { return &State{entries: noEntries} }

// Len returns the number of share partitions.
func (s *State) Len() int { return s.entries.Len() }

// Apply returns the state after the records.
func (s *State) Apply(recs []Record) *State {
	next, draft := *s, new(sorted.Draft)
	for i := range recs {
		r := &recs[i]
		next.end = r.Offset + 1
		if r.Kind == KindTombstone {
			sorted.Remove(draft, &next.entries, r.Key)
		} else {
			sorted.Put(draft, &next.entries, r.Key, applyRecord(next.get(r.Key), r))
		}
	}
	return &next
}

// applyRecord follows Apache Kafka's rules, so that both systems load the same state from one log.
// An update without an entry is normal: the snapshot before it was pruned, and a later one follows.
func applyRecord(old *entry, r *Record) *entry {
	if old != nil && r.Kind == KindUpdate {
		e := *old
		e.Value = old.updated(&r.Value)
		e.leaderFence, e.updates = max(old.leaderFence, r.LeaderEpoch), old.updates+1
		return &e
	}
	e := &entry{Value: r.Value, leaderFence: r.LeaderEpoch, stateFence: r.StateEpoch, needed: r.Offset}
	e.Batches = merge(nil, r.Batches, r.StartOffset)
	if old != nil {
		e.leaderFence, e.stateFence = max(e.leaderFence, old.leaderFence), max(e.stateFence, old.stateFence)
	}
	return e
}

// updated returns the value after an update.
func (v Value) updated(u *Value) Value {
	if u.StartOffset != Unset {
		v.StartOffset = u.StartOffset
	}
	if u.LeaderEpoch != Unset {
		v.LeaderEpoch = u.LeaderEpoch
	}
	v.DeliveryCompleteCount = u.DeliveryCompleteCount
	v.Batches = merge(v.Batches, u.Batches, v.StartOffset)
	return v
}

// RedundantBelow returns the offset below which no record is needed to load this state.
func (s *State) RedundantBelow() int64 {
	offset := s.end
	for _, e := range sorted.All(s.entries) {
		offset = min(offset, e.needed)
	}
	return offset
}

func (s *State) get(k Key) *entry {
	e, _ := s.entries.Get(k)
	return e
}

func compareKeys(a, b Key) int {
	if c := strings.Compare(a.Group, b.Group); c != 0 {
		return c
	}
	if a.Topic != b.Topic {
		return a.Topic.Compare(b.Topic)
	}
	return cmp.Compare(a.Partition, b.Partition)
}
