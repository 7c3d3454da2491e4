package groupruntime

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
)

const (
	// skipCheckPause is the least time between two rounds of requests to the leaders.
	skipCheckPause = 10 * time.Second
	// skipMemory is how long a skip is kept, which is how long the notice board keeps its notice.
	skipMemory = 24 * time.Hour
	// maxSteps bounds the steps that wait for a round, and the skips that are kept.
	maxSteps = 50_000
	// maxNamedPartitions fit into a detail of a notice.
	maxNamedPartitions = 80
)

// step is the distance between two commits in a partition.
type step struct {
	id       image.PartitionID
	from, to int64
}

// skip is a step from below the log start to near the log's end. With auto.offset.reset=latest, the group has not read
// the records in between.
type skip struct {
	step
	topic    string
	logStart int64
	found    time.Time
}

// skipFinder reports the groups that have jumped over records after losing their position. Only a coordinator can name
// such a group, because a fetch does not. A step that cannot be checked at once is dropped.
type skipFinder struct {
	o     Options
	image func() *image.Image
	job   *coordinator.Job

	mu    sync.Mutex
	steps map[group.OffsetKey]step // the longest of each offset since the last round
	skips map[string]map[image.PartitionID]skip
	kept  int // skips of all groups
}

func newSkipFinder(o Options, current func() *image.Image) *skipFinder {
	f := &skipFinder{o: o, image: current, steps: map[group.OffsetKey]step{}}
	f.skips = map[string]map[image.PartitionID]skip{}
	f.job = coordinator.NewJob(o.Clock, 0, f.runRound, nil)
	return f
}

// addCommit notes a change of a committed offset.
func (f *skipFinder) addCommit(key group.OffsetKey, old, next *group.Offset) {
	s := step{image.PartitionID{Topic: next.TopicID, Partition: key.Partition}, old.Offset, next.Offset}
	f.mu.Lock()
	defer f.mu.Unlock()
	if known, ok := f.skips[key.Group][s.id]; ok && s.to < known.to { // the group reads the skipped records
		f.dropSkipLocked(key.Group, s.id)
		f.reportLocked(key.Group)
	}
	waiting, isWaiting := f.steps[key]
	switch {
	case s.to < s.from:
		delete(f.steps, key)
	case s.to-s.from <= max(waiting.to-waiting.from, 1) || s.from < 0:
	case isWaiting || len(f.steps) < maxSteps:
		f.steps[key] = s
		if len(f.steps) == 1 {
			f.job.Wake()
		}
	}
}

func (f *skipFinder) runRound(ctx context.Context) error {
	f.mu.Lock()
	steps := f.steps
	f.steps = map[group.OffsetKey]step{}
	f.expireLocked()
	f.mu.Unlock()

	img := f.image()
	starts := f.o.askLeaders(ctx, img, listPartitions(steps), chooseLogStart)
	maps.DeleteFunc(steps, func(_ group.OffsetKey, s step) bool {
		start, ok := starts[s.id]
		return !ok || start <= s.from || s.to <= start
	})
	ends := f.o.askLeaders(ctx, img, listPartitions(steps), chooseLogEnd)
	f.keepSkips(steps, starts, ends)
	clock.Sleep(ctx, f.o.Clock, skipCheckPause)
	return nil
}

func listPartitions(steps map[group.OffsetKey]step) (ids []image.PartitionID) {
	for _, s := range steps {
		ids = append(ids, s.id)
	}
	return ids
}

// keepSkips leaves out the steps that end nearer to the log's start, where auto.offset.reset=earliest begins.
func (f *skipFinder) keepSkips(steps map[group.OffsetKey]step, starts, ends map[image.PartitionID]int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	changed := map[string]bool{}
	for key, s := range steps {
		end, ok := ends[s.id]
		if !ok || end-s.to > s.to-starts[s.id] || f.kept >= maxSteps {
			continue
		}
		f.dropSkipLocked(key.Group, s.id)
		if f.skips[key.Group] == nil {
			f.skips[key.Group] = map[image.PartitionID]skip{}
		}
		f.skips[key.Group][s.id] = skip{s, key.Topic, starts[s.id], f.o.Clock.Now()}
		f.kept++
		changed[key.Group] = true
	}
	for _, id := range slices.Sorted(maps.Keys(changed)) {
		f.reportLocked(id)
	}
}

func (f *skipFinder) dropSkipLocked(group string, id image.PartitionID) {
	if _, ok := f.skips[group][id]; !ok {
		return
	}
	f.kept--
	delete(f.skips[group], id)
	if len(f.skips[group]) == 0 {
		delete(f.skips, group)
	}
}

func (f *skipFinder) expireLocked() {
	oldest := f.o.Clock.Now().Add(-skipMemory)
	for group, skips := range f.skips {
		for id, s := range skips {
			if s.found.Before(oldest) {
				f.dropSkipLocked(group, id)
			}
		}
	}
}

// reportLocked names the group's skips in one topic, and gives the offsets of the first. The other topics follow as
// the group is moved back.
func (f *skipFinder) reportLocked(group string) {
	skips := f.skips[group]
	if len(skips) == 0 {
		notice.Forget(f.o.Logger, notice.GroupSkipped, group)
		return
	}
	ids := slices.SortedFunc(maps.Keys(skips), image.PartitionID.Compare)
	first := skips[ids[0]]
	var partitions []string
	for _, id := range ids[:min(len(ids), maxNamedPartitions)] {
		if id.Topic == first.id.Topic {
			partitions = append(partitions, strconv.Itoa(int(id.Partition)))
		}
	}
	notice.Report(f.o.Logger, notice.GroupSkipped, group, "topic", first.topic,
		"partitions", strings.Join(partitions, ","), "other_partitions", len(ids)-len(partitions),
		"from", first.from, "log_start", first.logStart, "to", first.to)
}
