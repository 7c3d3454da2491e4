package share

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/test/harness/testseed"
)

// randomTopics returns topics with 1 to most partitions each.
func randomTopics(r *rand.Rand, n, most int) (ids []uuid.UUID, ready Partitions) {
	ready = Partitions{}
	for i := range n {
		id := uuid.UUID{1, byte(i)}
		for p := range int32(1 + r.IntN(most)) {
			ready[id] = append(ready[id], p)
		}
		ids = append(ids, id)
	}
	return ids, ready
}

// reassign runs the assignor, makes the result the previous targets, and returns how many pairs were broken.
func reassign(subscribers []subscriber, ready Partitions) (broken int) {
	for i, target := range assign(subscribers, ready) {
		for topic, ps := range subscribers[i].previous {
			for _, p := range ps {
				if !target.has(topic, p) {
					broken++
				}
			}
		}
		subscribers[i].previous = target
	}
	return broken
}

// checkBalance checks the targets of members that all have the same subscription.
func checkBalance(t *testing.T, seed uint64, subscribers []subscriber, ready Partitions) {
	t.Helper()
	sharing, loads := map[image.PartitionID]int{}, make([]int, len(subscribers))
	for topic, ps := range ready {
		for _, p := range ps {
			sharing[image.PartitionID{Topic: topic, Partition: p}] = 0
		}
	}
	partitions, pairs := len(sharing), 0
	for i, s := range subscribers {
		for topic, ps := range s.previous {
			for _, p := range ps {
				sharing[image.PartitionID{Topic: topic, Partition: p}]++
				loads[i]++
				pairs++
			}
		}
	}
	for _, counts := range [][]int{loads, slices.Collect(maps.Values(sharing))} {
		if low, high := slices.Min(counts), slices.Max(counts); low == 0 || high > low+1 {
			t.Fatalf("seed %d: counts %v", seed, counts)
		}
	}
	if len(sharing) != partitions || pairs != max(partitions, len(subscribers)) {
		t.Fatalf("seed %d: %d pairs of %d members and %d of %d partitions", seed, pairs, len(subscribers), len(sharing), partitions)
	}
}

func TestAssignIsBalancedAndSticky(t *testing.T) {
	for seed := range testseed.Scale[uint64](40, 200) {
		r := rand.New(rand.NewPCG(seed, 0))
		topics, ready := randomTopics(r, 1+r.IntN(3), 8)
		partitions := 0
		for _, ps := range ready {
			partitions += len(ps)
		}
		var subscribers []subscriber
		for range 60 {
			// A newcomer takes only its quota, and a departure moves at most one other member.
			allowed := 1
			if n := len(subscribers); n < 2 || r.IntN(3) > 0 {
				subscribers = slices.Insert(subscribers, r.IntN(n+1), subscriber{topics: topics})
				allowed = partitions / (n + 1)
			} else {
				i := r.IntN(n)
				subscribers = slices.Delete(subscribers, i, i+1)
			}
			if broken := reassign(subscribers, ready); broken > allowed {
				t.Fatalf("seed %d: %d pairs broken with %d members and %d partitions", seed, broken, len(subscribers), partitions)
			}
			checkBalance(t, seed, subscribers, ready)
			if broken := reassign(subscribers, ready); broken > 0 {
				t.Fatalf("seed %d: %d pairs broken without a change", seed, broken)
			}
		}
	}
}

func TestAssignWithDifferentSubscriptions(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		topics, ready := randomTopics(r, 5, 6)
		subscribers := make([]subscriber, 1+r.IntN(8))
		for range 10 {
			s := &subscribers[r.IntN(len(subscribers))]
			s.topics = slices.DeleteFunc(slices.Clone(topics), func(uuid.UUID) bool { return r.IntN(2) == 0 })
			reassign(subscribers, ready)
			want, got := Partitions{}, Partitions{}
			for i, s := range subscribers {
				for _, topic := range s.topics {
					want[topic] = ready[topic]
				}
				for topic, ps := range s.previous {
					got.add(topic, ps)
					if !slices.Contains(s.topics, topic) || !slices.IsSorted(ps) {
						t.Fatalf("seed %d: member %d of %v has %v of %v", seed, i, s.topics, ps, topic)
					}
				}
				if len(s.topics) > 0 && len(s.previous) == 0 {
					t.Fatalf("seed %d: member %d is idle", seed, i)
				}
			}
			if !got.equal(want) {
				t.Fatalf("seed %d: assigned %v, want %v", seed, got, want)
			}
		}
	}
}

func BenchmarkAssign(b *testing.B) {
	topics, ready := randomTopics(rand.New(rand.NewPCG(1, 0)), 100, 200)
	subscribers := slices.Repeat([]subscriber{{topics: topics}}, 1000)
	for b.Loop() {
		reassign(subscribers, ready)
	}
}
