// Package topology checks the topology of a Kafka Streams application, and derives its tasks and internal topics from the
// topics that exist.
//
// A [Topology] is immutable. [Topology.Resolve] returns its [Layout] in O(n log n) for n entries, also if it has cycles.
// Clients see the texts of its errors.
package topology

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
)

// The parts of a topology, as they are stored.
type (
	Subtopology   = records.StreamsGroupTopologyValueSubtopology
	InternalTopic = records.StreamsGroupTopologyValueTopicInfo

	copartitionGroup = records.StreamsGroupTopologyValueSubtopologyCopartitionGroup
)

// Limits of a topology.
const (
	MaxEntries = 100_000   // subtopologies, topics, topic configs, copartition groups and their indexes
	MaxIDBytes = 255       // of a subtopology's id
	MaxTasks   = 100_000   // of all subtopologies
	MaxInputs  = 1_000_000 // tasks, counted once for each topic that their subtopology reads
)

// Topology is the subtopologies of an application.
type Topology struct {
	Epoch int32
	// Subtopologies are ordered by the length of their ids, then by id: numerically for those that Kafka Streams generates.
	Subtopologies []Subtopology
	// Topics are the source, repartition source and changelog topics, in ascending order.
	Topics []string

	readers map[string][]int // indexes of the subtopologies that read a topic
	defect  error            // makes the topology invalid, whatever topics exist
}

// New indexes a stored topology, and keeps parts of v.
func New(v *records.StreamsGroupTopologyValue) *Topology {
	t := &Topology{Epoch: v.Epoch, Subtopologies: slices.Clone(v.Subtopologies), readers: map[string][]int{}}
	slices.SortStableFunc(t.Subtopologies, func(a, b Subtopology) int { return compareIDs(a.SubtopologyID, b.SubtopologyID) })
	for i := range t.Subtopologies {
		for _, name := range Inputs(&t.Subtopologies[i]) {
			t.readers[name] = append(t.readers[name], i)
			t.Topics = append(t.Topics, name)
		}
		for _, topic := range t.Subtopologies[i].StateChangelogTopics {
			t.Topics = append(t.Topics, topic.Name)
		}
	}
	slices.Sort(t.Topics)
	t.Topics, t.defect = slices.Compact(t.Topics), t.check()
	return t
}

func compareIDs(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) }

// Inputs returns the topics that a subtopology reads, in ascending order.
func Inputs(s *Subtopology) []string {
	names := slices.Clone(s.SourceTopics)
	for _, topic := range s.RepartitionSourceTopics {
		names = append(names, topic.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Index returns the position of a subtopology.
func (t *Topology) Index(id string) (int, bool) {
	return slices.BinarySearchFunc(t.Subtopologies, id, func(s Subtopology, id string) int { return compareIDs(s.SubtopologyID, id) })
}

// Reader returns the id of the subtopology that reads a topic. Kafka Streams never has two read the same one.
func (t *Topology) Reader(topic string) (id string, ok bool) {
	readers := t.readers[topic]
	if len(readers) == 0 {
		return "", false
	}
	return t.Subtopologies[readers[len(readers)-1]].SubtopologyID, true
}

// Equal reports whether two topologies differ at most in the order of their subtopologies, their copartition groups and
// the indexes in those. Kafka Streams derives the last two from the order of an application's statements.
func (t *Topology) Equal(other *Topology) bool { return bytes.Equal(t.encode(), other.encode()) }

func (t *Topology) encode() []byte {
	v := records.StreamsGroupTopologyValue{Epoch: t.Epoch, Subtopologies: slices.Clone(t.Subtopologies)}
	for i := range v.Subtopologies {
		s := &v.Subtopologies[i]
		s.CopartitionGroups = sortCopartitionGroups(s.CopartitionGroups)
	}
	return v.AppendTo(nil, 0)
}

// sortCopartitionGroups returns a sorted copy, whose indexes are sorted too.
func sortCopartitionGroups(groups []copartitionGroup) []copartitionGroup {
	sortIndexes := func(indexes []int16) []int16 { return slices.Sorted(slices.Values(indexes)) }
	out := make([]copartitionGroup, len(groups))
	for i, g := range groups {
		out[i].SourceTopics = sortIndexes(g.SourceTopics)
		out[i].SourceTopicRegex = sortIndexes(g.SourceTopicRegex)
		out[i].RepartitionSourceTopics = sortIndexes(g.RepartitionSourceTopics)
	}
	slices.SortFunc(out, func(a, b copartitionGroup) int {
		return cmp.Or(
			slices.Compare(a.SourceTopics, b.SourceTopics),
			slices.Compare(a.SourceTopicRegex, b.SourceTopicRegex),
			slices.Compare(a.RepartitionSourceTopics, b.RepartitionSourceTopics),
		)
	})
	return out
}

var errNegativeEpoch = errors.New("Topology epoch must be non-negative.")

func (t *Topology) check() error {
	if t.Epoch < 0 {
		return errNegativeEpoch
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if i > 0 && s.SubtopologyID == t.Subtopologies[i-1].SubtopologyID {
			return fmt.Errorf("Subtopology %s is defined twice.", s.SubtopologyID)
		}
		for _, topic := range s.RepartitionSourceTopics {
			if topic.Partitions < 0 {
				return fmt.Errorf("Repartition topic %s has a negative partition count.", topic.Name)
			}
		}
		for _, g := range s.CopartitionGroups {
			if outside(g.SourceTopics, len(s.SourceTopics)) || outside(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) {
				return fmt.Errorf("A copartition group of subtopology %s refers to a topic that is not in its lists.", s.SubtopologyID)
			}
		}
	}
	return nil
}

func outside(indexes []int16, n int) bool {
	return slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= n })
}

// CheckRequest refuses a topology that is too large, has a negative epoch, or sets the partition count of a changelog.
func CheckRequest(q *kmsg.StreamsGroupHeartbeatRequestTopology) error {
	if q.Epoch < 0 {
		return errNegativeEpoch
	}
	entries := len(q.Subtopologies)
	for i := range q.Subtopologies {
		s := &q.Subtopologies[i]
		if len(s.SubtopologyID) > MaxIDBytes {
			return fmt.Errorf("A subtopology id exceeds the limit of %d bytes.", MaxIDBytes)
		}
		entries += len(s.SourceTopics) + len(s.RepartitionSinkTopics)
		for _, topic := range s.StateChangelogTopics {
			if topic.NumPartitions != 0 {
				return fmt.Errorf("Changelog topic %s must have an undefined partition count, but it is set to %d.", topic.Topic, topic.NumPartitions)
			}
			entries += 1 + len(topic.Configs)
		}
		for _, topic := range s.RepartitionSourceTopics {
			entries += 1 + len(topic.Configs)
		}
		for _, g := range s.CopartitionGroups {
			entries += 1 + len(g.SourceTopics) + len(g.SourceTopicRegex) + len(g.RepartitionSourceTopics)
		}
	}
	if entries > MaxEntries {
		return fmt.Errorf("The topology has %d entries, which exceeds the limit of %d.", entries, MaxEntries)
	}
	return nil
}

// Record returns a request's topology as it is stored.
func Record(q *kmsg.StreamsGroupHeartbeatRequestTopology) *records.StreamsGroupTopologyValue {
	v := &records.StreamsGroupTopologyValue{Epoch: q.Epoch}
	for i := range q.Subtopologies {
		s := &q.Subtopologies[i]
		row := Subtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: s.SourceTopics, SourceTopicRegex: s.SourceTopicRegex,
			RepartitionSinkTopics: s.RepartitionSinkTopics, RepartitionSourceTopics: storedTopics(s.RepartitionSourceTopics),
			StateChangelogTopics: storedTopics(s.StateChangelogTopics),
		}
		for _, g := range s.CopartitionGroups {
			row.CopartitionGroups = append(row.CopartitionGroups, copartitionGroup{
				SourceTopics: g.SourceTopics, SourceTopicRegex: g.SourceTopicRegex, RepartitionSourceTopics: g.RepartitionSourceTopics,
			})
		}
		v.Subtopologies = append(v.Subtopologies, row)
	}
	return v
}

func storedTopics(topics []kmsg.TopicInfo) (out []InternalTopic) {
	for _, t := range topics {
		row := InternalTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor}
		for _, c := range t.Configs {
			row.TopicConfigs = append(row.TopicConfigs, records.StreamsGroupTopologyValueTopicConfig{Key: c.Key, Value: c.Value})
		}
		out = append(out, row)
	}
	return out
}
