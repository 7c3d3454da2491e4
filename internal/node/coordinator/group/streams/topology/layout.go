package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// StatusCode is the protocol's code of a condition in a heartbeat response.
type StatusCode int8

// The status codes.
const (
	StaleTopology StatusCode = iota
	MissingSourceTopics
	IncorrectlyPartitioned
	MissingInternalTopics
	ShutdownApplication
	AssignmentDelayed
	MissingClientTags
)

// Status says why a topology cannot run yet.
type Status struct {
	Code   StatusCode
	Detail string
}

func mispartitioned(format string, args ...any) *Status {
	return &Status{IncorrectlyPartitioned, fmt.Sprintf(format, args...)}
}

// Layout is a topology's tasks and internal topics.
type Layout struct {
	// Status is nil if the topology is ready to run.
	Status *Status
	// Tasks is the number of tasks of each subtopology, if it is ready.
	Tasks []int32
	// Missing are the internal topics to create, with their partition counts, in ascending order.
	Missing []InternalTopic
}

// resolver holds the partition counts while they are derived. A count of 0 is unknown.
type resolver struct {
	*Topology
	existing func(topic string) int32
	fixed    map[string]int32 // repartition topics whose count the application sets
	wanted   map[string]int32 // internal topics
}

// Resolve derives the layout. partitions returns a topic's partition count, or 0 if it does not exist.
func (t *Topology) Resolve(partitions func(topic string) int32) (Layout, error) {
	if t.defect != nil {
		return Layout{}, t.defect
	}
	r := resolver{Topology: t, existing: partitions, fixed: map[string]int32{}}
	var missing []string
	for i := range t.Subtopologies {
		for _, name := range t.Subtopologies[i].SourceTopics {
			if partitions(name) == 0 {
				missing = append(missing, name)
			}
		}
		for _, topic := range t.Subtopologies[i].RepartitionSourceTopics {
			if topic.Partitions > 0 {
				r.fixed[topic.Name] = topic.Partitions
			}
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return Layout{Status: &Status{MissingSourceTopics, "Source topics " + abbreviate(slices.Compact(missing)) + " are missing."}}, nil
	}
	if err := r.sizeRepartitionTopics(); err != nil {
		return Layout{}, err
	}
	if status := r.copartition(); status != nil {
		return Layout{Status: status}, nil
	}
	tasks, err := r.countTasks()
	if err != nil {
		return Layout{}, err
	}
	return r.compareWithExisting(tasks), nil
}

// count returns the partitions that a topic has or will have.
func (r *resolver) count(topic string) int32 { return cmp.Or(r.existing(topic), r.wanted[topic]) }

// copartition gives the repartition topics of each copartition group the same partition count as its other topics.
func (r *resolver) copartition() *Status {
	for i := range r.Subtopologies {
		s := &r.Subtopologies[i]
		for _, g := range s.CopartitionGroups {
			var sources, internal []string
			for _, at := range g.SourceTopics {
				sources = append(sources, s.SourceTopics[at])
			}
			for _, at := range g.RepartitionSourceTopics {
				internal = append(internal, s.RepartitionSourceTopics[at].Name)
			}
			if status := r.align(sources, internal); status != nil {
				return status
			}
		}
	}
	return nil
}

// align aligns one copartition group. Its count is that of its sources, else that of its fixed topics, else that of its
// existing topics, else that of its widest topic.
func (r *resolver) align(sources, internal []string) *Status {
	anchors := sources
	if len(sources) == 0 {
		anchors = slices.DeleteFunc(slices.Clone(internal), func(name string) bool { return r.fixed[name] == 0 })
	}
	var anchored, existing, widest int32
	for _, name := range anchors {
		if anchored = r.count(name); anchored != r.count(anchors[0]) {
			const text = "Following topics do not have the same number of partitions: [{%s}]"
			return mispartitioned(text, r.listCounts(anchors))
		}
	}
	for _, name := range internal {
		existing, widest = max(existing, r.existing(name)), max(widest, r.wanted[name])
	}
	n := cmp.Or(anchored, existing, widest)
	for _, name := range internal {
		if r.fixed[name] == 0 {
			r.wanted[name] = n
		} else if r.count(name) != n {
			return mispartitioned("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] "+
				"of the source topic.", r.count(name), name, n)
		}
	}
	return nil
}

// maxListed keeps a list of topics within the length of a string in the protocol.
const maxListed = 100

func (r *resolver) listCounts(topics []string) string {
	names := slices.Compact(slices.Sorted(slices.Values(topics)))
	var parts []string
	for _, name := range names[:min(len(names), maxListed)] {
		parts = append(parts, fmt.Sprintf("%s=%d", name, r.count(name)))
	}
	if len(names) > maxListed {
		parts = append(parts, "...")
	}
	return strings.Join(parts, ", ")
}

// countTasks gives each subtopology a task for each partition of its widest input, and its changelogs as many partitions.
func (r *resolver) countTasks() ([]int32, error) {
	tasks := make([]int32, len(r.Subtopologies))
	var total, inputs int64
	for i := range r.Subtopologies {
		s := &r.Subtopologies[i]
		names := Inputs(s)
		if len(names) == 0 {
			return nil, fmt.Errorf("No source topics found for subtopology %s", s.SubtopologyID)
		}
		for _, name := range names {
			tasks[i] = max(tasks[i], r.count(name))
		}
		total, inputs = total+int64(tasks[i]), inputs+int64(tasks[i])*int64(len(names))
	}
	switch {
	case total > MaxTasks:
		return nil, fmt.Errorf("The topology has %d tasks, which exceeds the limit of %d.", total, MaxTasks)
	case inputs > MaxInputs:
		return nil, fmt.Errorf("The tasks of the topology have %d inputs, which exceeds the limit of %d.", inputs, MaxInputs)
	}
	for i := range r.Subtopologies {
		for _, topic := range r.Subtopologies[i].StateChangelogTopics {
			r.wanted[topic.Name] = tasks[i]
		}
	}
	return tasks, nil
}

// compareWithExisting finds the internal topics that are missing or have the wrong partition count.
func (r *resolver) compareWithExisting(tasks []int32) Layout {
	internal := map[string]InternalTopic{}
	for i := range r.Subtopologies {
		for _, topic := range slices.Concat(r.Subtopologies[i].RepartitionSourceTopics, r.Subtopologies[i].StateChangelogTopics) {
			topic.Partitions = r.wanted[topic.Name]
			internal[topic.Name] = topic
		}
	}
	var missing []InternalTopic
	var names []string
	for _, name := range r.Topics {
		switch topic, ok := internal[name]; {
		case !ok:
		case r.existing(name) == 0:
			missing, names = append(missing, topic), append(names, name)
		case r.existing(name) != topic.Partitions:
			const text = "Existing topic %s has different number of partitions: expected %d, found %d"
			return Layout{Status: mispartitioned(text, name, topic.Partitions, r.existing(name))}
		}
	}
	if len(missing) > 0 {
		return Layout{Status: &Status{MissingInternalTopics, "Internal topics are missing: " + abbreviate(names)}, Missing: missing}
	}
	return Layout{Tasks: tasks}
}

func abbreviate(topics []string) string {
	const shown = 3
	if len(topics) <= shown {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:shown], ", "), len(topics)-shown)
}
