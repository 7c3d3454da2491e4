package liverestore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/backup/serve"
	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// measureInterval is the least time between two measurements of the disks.
const measureInterval = 200 * time.Millisecond

// disks has the last description of each running broker's log directories.
type disks map[int32]admin.LogDirs

// measureDisks lists some partitions with the directories. A broker that has ceased to respond counts as full,
// until it responds again or is fenced.
func (s *session) measureDisks(ctx context.Context, last disks, partitions map[string][]int32) (disks, error) {
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	brokers := s.view.Brokers
	described := make([]admin.LogDirs, len(brokers))
	errs := make([]error, len(brokers))
	clock.All(clock.System{}, len(brokers), len(brokers), func(i int) {
		described[i], errs[i] = admin.ReadLogDirs(ctx, s.client, brokers[i].ID, partitions)
	})
	next := disks{}
	for i, b := range brokers {
		if errs[i] == nil {
			next[b.ID] = described[i]
		} else if last[b.ID] != nil {
			next[b.ID] = last[b.ID]
			for j := range next[b.ID].Dirs {
				next[b.ID].Dirs[j].UsableBytes = 0
			}
		}
	}
	return next, cmp.Or(errs...)
}

// previewSpace fails if the topics that are yet to be created cannot fit. What it cannot know counts as room, because
// the copy pauses in any case before a disk is full.
func (s *session) previewSpace(ctx context.Context) error {
	measured, err := s.measureDisks(ctx, nil, map[string][]int32{})
	if err != nil {
		s.Errorf("Note: the free space of some brokers is unknown, so watch their disks yourself: %v", err)
	}
	rooms := slices.Repeat([]int64{restoreplan.Unbounded}, max(s.plan.Brokers-len(measured), 0))
	for broker, described := range measured {
		var room int64
		for _, dir := range described.Dirs {
			if dir.ErrorCode != kerr.KafkaStorageError.Code && !dir.IsCordoned {
				disk := restoreplan.Disk{Free: dir.UsableBytes, Total: dir.TotalBytes}
				room += restoreplan.MeasureRoom(disk, s.o.TightSpace)
			}
		}
		if room == 0 {
			s.Warnf("broker %d has no room, so the copy pauses if it gets a replica.", broker)
		}
		rooms = append(rooms, room)
	}
	missing := slices.DeleteFunc(slices.Clone(s.plan.Topics), func(t target) bool { return s.findCopy(t) != nil })
	space := restoreplan.CompareSpace(missing, rooms)
	if space.Needed > 0 {
		s.Printf("The new replicas need %s on the brokers' disks.\n", cli.Size(space.Needed))
	}
	if len(space.Tiered) > 0 {
		s.Printf("Only the local part of %s is counted. While a disk is nearly full, the copy waits "+
			"for uploads and the local retention.\n", cli.Some(space.Tiered))
	}
	if space.Missing == 0 || s.o.TightSpace {
		return nil
	}
	return fmt.Errorf("the brokers have too little free space, by %s; add space, restore into another cluster, "+
		"or add --tight-space to copy until the disks are nearly full and wait there", cli.Size(space.Missing))
}

// findRoom returns the least room of the disks that hold one of the partitions, and names that disk. While a partition
// has no replica yet, any disk may get one.
func (w *diskWatch) findRoom(partitions map[string][]int32, isTight bool) (room int64, name string) {
	arePlaced := w.disks.holdAll(partitions)
	room = restoreplan.Unbounded
	for broker, described := range w.disks {
		for _, dir := range described.Dirs {
			disk := restoreplan.Disk{Free: dir.UsableBytes, Total: dir.TotalBytes}
			disk.PeakFree = w.peakFree[diskName(broker, dir.Dir)]
			own := restoreplan.MeasureRoom(disk, isTight)
			if own < room && (len(dir.Topics) > 0 || !arePlaced) {
				room = own
				name = diskName(broker, dir.Dir)
			}
		}
	}
	return room, name
}

func diskName(broker int32, dir string) string { return fmt.Sprintf("%q of broker %d", dir, broker) }

func (d disks) holdAll(partitions map[string][]int32) bool {
	placed := map[client.Partition]bool{}
	for _, described := range d {
		for _, dir := range described.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					placed[client.Partition{Topic: t.Topic, Partition: p.Partition}] = true
				}
			}
		}
	}
	for topic, ids := range partitions {
		for _, id := range ids {
			if !placed[client.Partition{Topic: topic, Partition: id}] {
				return false
			}
		}
	}
	return true
}

// diskWatch is what a copy knows about the disks.
type diskWatch struct {
	disks    disks
	measured time.Time
	peakFree map[string]int64 // by diskName
	// pause says why the copy waits, or is empty.
	pause string
}

func (w *diskWatch) update(measured disks) {
	w.disks = measured
	if w.peakFree == nil {
		w.peakFree = map[string]int64{}
	}
	for broker, described := range measured {
		for _, dir := range described.Dirs {
			name := diskName(broker, dir.Dir)
			w.peakFree[name] = max(w.peakFree[name], dir.UsableBytes)
		}
	}
}

// watchDisks lets the server send as much as the disks of the incomplete partitions can take.
func (s *session) watchDisks(ctx context.Context, w *diskWatch, server *serve.Server, incomplete map[string][]int32) {
	if len(incomplete) == 0 || time.Since(w.measured) < measureInterval {
		return
	}
	measured, _ := s.measureDisks(ctx, w.disks, incomplete) // the preview has reported a lasting failure
	w.update(measured)
	w.measured = time.Now()
	room, name := w.findRoom(incomplete, s.o.TightSpace)
	server.Allow(room)
	w.pause = ""
	if room == 0 {
		w.pause = "The copy is paused, because " + name + " is nearly full or does not respond. " +
			"It continues when there is space; interrupt it to see how to abandon it."
	}
}
