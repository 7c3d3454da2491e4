package topology

import (
	"errors"
	"maps"
	"slices"

	"weir/internal/common/base/sorted"
)

// sizeRepartitionTopics gives each repartition topic without a fixed count that of the widest known input of its first
// writer. Subtopologies take turns in their order, round after round, and each acts once: at its first turn with a known
// input. This resolves the cycles of foreign-key joins. Only turns at which one acts are visited.
//
// Kafka's order is different for twelve or more subtopologies. So where the order can matter, an existing topic keeps its count.
func (r *resolver) sizeRepartitionTopics() error {
	n := len(r.Subtopologies)
	r.wanted = maps.Clone(r.fixed)
	var turns sorted.Map[int, struct{}] // round*n + index
	scheduled, writers := make([]bool, n), map[string]int{}
	for i := range r.Subtopologies {
		if scheduled[i] = r.widestInput(i) > 0; scheduled[i] {
			turns = turns.Set(i, struct{}{})
		}
		for _, sink := range r.Subtopologies[i].RepartitionSinkTopics {
			writers[sink]++
		}
	}
	orderMatters := map[string]bool{}
	for turns.Len() > 0 {
		turn, _, _ := sorted.First(turns)
		turns = turns.Delete(turn)
		s := &r.Subtopologies[turn%n]
		widest, merges := r.widestInput(turn%n), len(s.SourceTopics)+len(s.RepartitionSourceTopics) > 1
		inherits := slices.ContainsFunc(s.RepartitionSourceTopics, func(t InternalTopic) bool {
			return t.Partitions == 0 && (merges || orderMatters[t.Name])
		})
		for _, sink := range s.RepartitionSinkTopics {
			if r.wanted[sink] > 0 {
				continue
			}
			r.wanted[sink], orderMatters[sink] = widest, inherits || writers[sink] > 1
			for _, reader := range r.readers[sink] {
				if !scheduled[reader] {
					scheduled[reader] = true
					turns = turns.Set(turn+(reader-turn%n+n)%n, struct{}{})
				}
			}
		}
	}
	for topic, matters := range orderMatters { // afterwards, so that no count depends on which topics were created first
		if matters {
			r.wanted[topic] = r.count(topic)
		}
	}
	return r.checkSized()
}

// widestInput returns the largest partition count that is known among the inputs of a subtopology.
func (r *resolver) widestInput(index int) (n int32) {
	for _, name := range r.Subtopologies[index].SourceTopics {
		n = max(n, r.existing(name))
	}
	for _, topic := range r.Subtopologies[index].RepartitionSourceTopics {
		n = max(n, r.wanted[topic.Name])
	}
	return n
}

func (r *resolver) checkSized() error {
	const failed = "Failed to compute number of partitions for all repartition topics"
	for i := range r.Subtopologies {
		if slices.ContainsFunc(r.Subtopologies[i].RepartitionSinkTopics, func(name string) bool { return r.wanted[name] == 0 }) {
			return errors.New(failed + ". There may be loops in the topology that cannot be resolved.")
		}
	}
	for i := range r.Subtopologies {
		if slices.ContainsFunc(r.Subtopologies[i].RepartitionSourceTopics, func(t InternalTopic) bool { return r.wanted[t.Name] == 0 }) {
			return errors.New(failed + ", because a repartition source topic is never used as a sink topic.")
		}
	}
	return nil
}
