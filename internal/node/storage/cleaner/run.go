package cleaner

import (
	"cmp"
	"context"
	"errors"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// paceBytes is how much I/O a run does before it pays the throttle and checks whether it must stop.
const paceBytes = 64 << 10

// errTableFull ends the learning of keys early. It is not a failure.
var errTableFull = errors.New("the key table is full")

// run does the I/O of one compaction of one log. The decisions are in backlog.go, role.go, sieve.go and source.go.
type run struct {
	ctx      context.Context
	c        *storage.Compaction
	topic    *config.Topic
	cfg      Config
	backlog  backlog
	nowMs    int64
	stampMs  int64 // new delete horizons count from it
	keys     *keyTable
	throttle *throttle
	rate     func() float64
	durable  func(upTo int64) error // stores a recovery point of at least upTo
	isEarly  bool                   // see job

	result
	producers lastBatches
	learned   map[*segment.Segment]*fingerprint
	scratch   *batch.Buffers
	unpaid    int // bytes read and written since the last pace
}

// clean learns the keys of the dirty range and replaces the segments below the frontier, which it leaves in r.end.
func (r *run) clean() error {
	segs := r.c.Segments()
	entries, err := r.c.Aborted(segs[0].BaseOffset(), r.backlog.limit)
	if err != nil {
		return err
	}
	aborts := sortAborts(entries)
	r.producers = r.c.LastRecords()
	if err := r.learn(segs[r.backlog.done:][:r.backlog.ready], aborts); err != nil {
		return err
	}
	r.utilization = r.keys.occupancy()
	sources, err := r.measure(segs)
	if err != nil {
		return err
	}
	if err := r.durable(r.backlog.limit); err != nil {
		return cmp.Or(r.c.Check(), err) // a truncation lowers the recovery point
	}
	pass, err := r.c.NewPass(segs[0].BaseOffset(), r.paceRead)
	if err != nil {
		return err
	}
	w := newRewriter(r, pass, sources, aborts)
	for len(sources) > 0 {
		n := mergeCount(sources, int64(r.topic.SegmentBytes), int64(r.topic.SegmentIndexBytes))
		if err := w.replace(sources[:n]); err != nil {
			return err
		}
		sources = sources[n:]
	}
	return nil
}

// learn fills the key table from the ready segments, and moves r.end past all that it has learned.
func (r *run) learn(ready []*segment.Segment, aborts abortList) error {
	r.keys.prepare(r.cfg.tableBytes(), r.cfg.LoadFactor, r.backlog.dirty, r.backlog.limit-r.backlog.dirty)
	defer r.keys.flush()
	r.learned = map[*segment.Segment]*fingerprint{}
	pass, err := r.c.NewPass(r.backlog.dirty, r.paceRead)
	if err != nil {
		return err
	}
	for _, seg := range ready {
		r.end = seg.BaseOffset()
		seen := &fingerprint{}
		r.learned[seg] = seen
		err := pass.Read(seg, func(e segment.Entry) error {
			seen.add(e)
			return r.learnBatch(seg, e, aborts)
		})
		if errors.Is(err, errTableFull) {
			return pass.Confirm()
		}
		if err != nil {
			return err
		}
	}
	r.end = r.backlog.limit
	return pass.Confirm()
}

// fingerprint stands for the offsets of consecutive batches of a segment. No check can see a base offset change within a gap.
// If it did so between learning and rewriting, a key's newest record would look superseded by itself.
type fingerprint struct {
	from, to int64 // positions
	sum      int64
}

func (f *fingerprint) add(e segment.Entry) {
	if f.to == 0 {
		f.from = e.Pos
	}
	f.to, f.sum = e.Pos+int64(e.Len()), f.sum*31+e.LastOffset()
}

func (f *fingerprint) covers(e segment.Entry) bool { return e.Pos >= f.from && e.Pos < f.to }

func (r *run) learnBatch(seg *segment.Segment, e segment.Entry, aborts abortList) error {
	r.indexBytes += int64(e.Len())
	b, v2 := e.Batch()
	if v2 {
		r.producers.learn(b)
	}
	var err error
	if v2 && b.IsControl() {
		_, err = controlTypeOf(e.Entry, r.scratch) // finds a damaged marker before any segment is replaced
	} else if _, aborted := aborts.find(e.Entry); !aborted {
		err = r.learnKeys(e.Entry)
	}
	switch {
	case errors.Is(err, errTableFull):
		return err
	case err != nil:
		return r.damaged(seg, e.Pos, e.LastOffset(), err.Error())
	}
	r.end = e.LastOffset() + 1
	r.keys.outdated.endBatch(e.LastOffset())
	return nil
}

func (r *run) learnKeys(e batch.Entry) error {
	last := e.LastOffset()
	for rec, err := range e.Records(r.scratch) {
		if err != nil {
			return err
		}
		if rec.Key == nil || rec.Offset < r.backlog.dirty {
			continue
		}
		if r.keys.full() {
			return errTableFull
		}
		r.keys.outdated.checkOrder(rec.Offset, last)
		r.keys.learn(rec.Key, rec.Offset)
		r.end = rec.Offset + 1
	}
	return nil
}

// measure describes the segments that begin below the frontier.
func (r *run) measure(segs []*segment.Segment) ([]source, error) {
	var sources []source
	for i, seg := range segs {
		s := source{seg: seg, base: seg.BaseOffset(), end: r.backlog.limit, logBytes: seg.Size()}
		if s.base >= r.end {
			break
		}
		if i > 0 {
			sources[i-1].end = s.base
		}
		var err error
		if s.modifiedMs, err = seg.LastModifiedMs(); err == nil {
			s.offsetIndexBytes, s.timeIndexBytes, err = seg.IndexSizes()
		}
		if err == nil {
			s.isLate, err = r.hasExpiredTimestamps(seg)
		}
		if err != nil {
			return nil, r.c.Error(seg, s.base, err)
		}
		sources = append(sources, s)
	}
	return sources, nil
}

func (r *run) hasExpiredTimestamps(seg *segment.Segment) (bool, error) {
	if !r.topic.ExpiresByTime() {
		return false, nil
	}
	largest, err := seg.LargestTimestamp()
	return largest.Timestamp >= 0 && r.nowMs-largest.Timestamp > r.topic.RetentionMs, err
}

// paceRead accounts for bytes that were read.
func (r *run) paceRead(bytes int) error {
	if r.unpaid += bytes; r.unpaid < paceBytes {
		return nil
	}
	return r.pace()
}

// pace waits for the throttle and returns an error if the run must stop.
func (r *run) pace() error {
	n := r.unpaid
	r.unpaid = 0
	if err := r.throttle.take(r.ctx, n, r.rate); err != nil {
		return err
	}
	return r.c.Check()
}

// damaged returns the error for a batch that cannot be read.
func (r *run) damaged(seg *segment.Segment, pos, offset int64, reason string) error {
	return r.c.Error(seg, offset, &segment.CorruptError{File: seg.LogPath(), Pos: pos, Reason: reason})
}
