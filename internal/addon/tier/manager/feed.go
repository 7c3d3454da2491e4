package manager

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// unknown is an offset that the leader has not told yet.
const unknown int64 = -1

// feed is what this broker has read of one partition of the metadata topic.
type feed struct {
	id      image.PartitionID
	loaded  atomic.Bool
	failing atomic.Bool // reading it has failed for longer than an election takes
	listed  sync.Map    // the set of partitions that the catalog knows, by image.PartitionID

	mu struct {
		sync.Mutex
		catalog tier.Catalog
		position
		advanced chan struct{} // closed and replaced when next changes
	}
}

// position is how far a feed has been read.
type position struct {
	next      int64 // to fetch
	lastEpoch int32 // of the batch before next, so that the leader notices a truncation
	// end was committed when the reading began. Before next has reached it, the catalog may lack segments.
	end int64
}

var startPosition = position{next: unknown, lastEpoch: -1, end: unknown}

func newFeed(id image.PartitionID) *feed {
	f := &feed{id: id}
	f.mu.position, f.mu.advanced = startPosition, make(chan struct{})
	return f
}

func (f *feed) position() position {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.position
}

// view returns the segments of a partition, or nil before the feed is loaded.
func (f *feed) view(id image.PartitionID) *tier.View {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.loaded.Load() {
		return nil
	}
	return f.mu.catalog.View(id.Topic, id.Partition)
}

// feeds are the metadata partitions that describe one partition. New segments go to the first, which the topic's partition count
// chooses. A lower configured count chooses a second: earlier releases wrote there, and so did a cluster whose topic has grown.
// Any others were chosen by a count that is no longer configured.
type feeds []*feed

// view returns the segments of a partition, or nil unless there are feeds and all are loaded.
func (all feeds) view(id image.PartitionID) (merged *tier.View) {
	for _, f := range all {
		switch v := f.view(id); {
		case v == nil:
			return nil
		case merged == nil:
			merged = v
		default:
			merged = merged.Merge(v)
		}
	}
	return merged
}

func (f *feed) partitions() []tier.Partition {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.catalog.Partitions()
}

func (f *feed) listEmptied() []image.PartitionID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.catalog.Emptied()
}

// forget removes a partition of a deleted topic, unless it has a segment.
func (f *feed) forget(id image.PartitionID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	gone := f.mu.catalog.Forget(id)
	if gone {
		f.listed.Delete(id)
	}
}

// advance applies the records that were read from one position to another. It does nothing if the feed is no longer at
// the first, because a replaced reader may still deliver a response. It returns the partitions that have changed, and
// whether the feed has become loaded.
func (f *feed) advance(from, to position, segments []*tier.Segment) (changed []image.PartitionID, loaded bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.position != from {
		return nil, false
	}
	for _, s := range segments {
		id := image.PartitionID{Topic: s.Partition.TopicID, Partition: s.Partition.Index}
		if !f.mu.catalog.Apply(s) {
			continue
		}
		f.listed.LoadOrStore(id, nil)
		if f.loaded.Load() {
			changed = append(changed, id)
		}
	}
	f.moveLocked(to)
	slices.SortFunc(changed, compareIDs)
	return slices.Compact(changed), to.next != unknown && to.end != unknown && to.next >= to.end && !f.loaded.Swap(true)
}

// reset forgets everything that was read, if the feed is still at the given position.
func (f *feed) reset(from position) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.position != from {
		return false
	}
	f.loaded.Store(false)
	f.mu.catalog = tier.Catalog{}
	f.listed.Clear()
	f.moveLocked(startPosition)
	return true
}

func (f *feed) moveLocked(to position) {
	if to != f.mu.position {
		close(f.mu.advanced)
		f.mu.position, f.mu.advanced = to, make(chan struct{})
	}
}

// await returns when the record at an offset has been applied.
func (f *feed) await(ctx context.Context, c clock.Clock, offset int64) error {
	for {
		f.mu.Lock()
		done, advanced := f.mu.next > offset && f.loaded.Load(), f.mu.advanced
		f.mu.Unlock()
		if done {
			return nil
		}
		if _, err := clock.Receive(ctx, c, advanced, nil); err != nil {
			return err
		}
	}
}

// skipped counts the records that say nothing that this version understands, and describes the first.
type skipped struct {
	count  int
	offset int64
	cause  error
}

func (s *skipped) add(offset int64, cause error) {
	if s.count == 0 {
		s.offset, s.cause = offset, cause
	}
	s.count++
}

// parseBatches returns the records of a fetch response from a position on, and the position after them. A damaged batch
// ends them with an error, since another replica may still have it.
func parseBatches(
	data []byte, at position, buffers *batch.Buffers,
) (segments []*tier.Segment, to position, bad skipped, err error) {
	for to = at; len(data) > 0; {
		var e batch.Entry
		if e, data, err = batch.NextEntry(data); errors.Is(err, batch.ErrShort) {
			break // a response may end within a batch
		} else if err != nil {
			return segments, to, bad, err
		}
		if !e.CheckCRC() {
			return segments, to, bad, errors.New("a batch fails its checksum")
		}
		if b, ok := e.Batch(); !ok || !b.IsControl() {
			for r, err := range e.Records(buffers) {
				var s *tier.Segment
				if err == nil && r.Offset >= to.next {
					s, err = tier.ParseRecord(r.Value)
				}
				if err != nil {
					bad.add(max(r.Offset, to.next), err)
				} else if s != nil {
					segments = append(segments, s)
				}
			}
		}
		to.next, to.lastEpoch = max(to.next, e.LastOffset()+1), e.LeaderEpoch()
	}
	return segments, to, bad, nil
}

// metadataTopic is the metadata topic as an image shows it. The zero value means that it does not exist.
type metadataTopic struct {
	id         uuid.UUID
	partitions int32
}

func compareIDs(a, b image.PartitionID) int {
	if c := a.Topic.Compare(b.Topic); c != 0 {
		return c
	}
	return int(a.Partition) - int(b.Partition)
}

// sortedValues returns a map's values by key, so that a simulation can repeat a run.
func sortedValues[V any](m map[image.PartitionID]V) []V {
	values := make([]V, 0, len(m))
	for _, id := range slices.SortedFunc(maps.Keys(m), compareIDs) {
		values = append(values, m[id])
	}
	return values
}
