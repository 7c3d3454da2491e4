package partition

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/metadata/mirror"
	"weir/internal/storage"
)

// A mirror's log is an ordinary log whose leader takes batches from another cluster instead of from producers:
//
//	mirror.go        the state, and how far the copy is committed
//	mirrorappend.go  the append that keeps offsets
//	mirrorgate.go    what producers and coordinators may not write, also after the mirror has ended
//	mirrortxns.go    the transactions that the source left open
//	mirrorcut.go     dropping records when an ordinary topic becomes a mirror, and those beyond the cut after an unclean election

// mirrored is what a replica holds once its topic is or was a mirror.
type mirrored struct {
	topic *mirror.Topic
	*mirrorRuntime
}

// mirrorRuntime outlives the changes of a mirror's state.
type mirrorRuntime struct {
	appending sync.Mutex   // held by each of a mirror's own writes; taken after role
	producers atomic.Int64 // after the last TrimProducers

	sync.Mutex // guards the rest; no other lock is taken under it
	backlog    backlog
	retries    retries
	dropped    Dropped
	droppedFor mirror.Cut
}

// SetMirror takes the topic's mirror state, which is nil for a topic that never was a mirror. When it returns, no append that
// the earlier state allowed is still under way.
func (r *Replica) SetMirror(t *mirror.Topic) {
	if r.Mirror() == t {
		return
	}
	r.role.Lock()
	defer r.role.Unlock()
	switch was := r.mirror.Load(); {
	case t == nil:
		r.mirror.Store(nil)
	case was == nil:
		r.mirror.Store(&mirrored{t, new(mirrorRuntime)})
	default:
		r.mirror.Store(&mirrored{t, was.mirrorRuntime})
	}
	r.Log().SetMirroredEnd(r.mirroredEnd())
}

// mirroredEnd returns the offset from which no record is a copy.
func (r *Replica) mirroredEnd() int64 {
	switch t := r.Mirror(); {
	case t == nil:
		return 0
	case t.State.HasCuts():
		cut, _ := r.cutOf(t.Cuts)
		return cut.Offset
	}
	return math.MaxInt64
}

// Mirror returns the state that SetMirror took last.
func (r *Replica) Mirror() *mirror.Topic {
	if m := r.mirror.Load(); m != nil {
		return m.topic
	}
	return nil
}

// cutOf returns this partition's entry of a topic's Cuts or Starts. A partition that was added later has none.
func (r *Replica) cutOf(cuts []mirror.Cut) (mirror.Cut, bool) {
	if int(r.id) >= len(cuts) {
		return mirror.Cut{}, false
	}
	return cuts[r.id], true
}

// isMirrored reports whether an offset was written before the mirror ended. The epoch decides where it is known, because
// after an unclean election the mirrored records may end elsewhere than at the cut.
func isMirrored(log *storage.Log, offset int64, cut mirror.Cut) bool {
	if epoch, known := log.EpochAt(offset); known && epoch != cut.Epoch {
		return epoch < cut.Epoch
	}
	return offset < cut.Offset
}

// leadsMirror is leadsIn, but also refuses the last leadership from before the topic became a mirror, which is about to end and
// may have records to drop. role is held.
func (r *Replica) leadsMirror(epoch int32) error {
	if start, ok := r.MirrorStart(); ok && epoch < start.Epoch {
		return &NotLeaderError{Topic: r.topic, Partition: r.id, Leader: None, LeaderEpoch: epoch}
	}
	return r.leadsIn(epoch)
}

// writeAsMirror runs a write of a mirror's leader, unless the epoch or the state is another.
func (r *Replica) writeAsMirror(epoch int32, allows func(mirror.State) bool, write func(*storage.Log, *mirrored) error) error {
	err := func() error {
		r.role.RLock()
		defer r.role.RUnlock()
		if err := r.leadsMirror(epoch); err != nil {
			return err
		}
		m := r.mirror.Load()
		if m == nil || !allows(m.topic.State) {
			return r.mirrorError(r.Mirror())
		}
		m.appending.Lock()
		defer m.appending.Unlock()
		return write(r.Log(), m)
	}()
	if err != nil {
		r.report(err) // the owner may retire the replica, which takes role
	}
	return err
}

// Flush makes the whole log durable.
func (r *Replica) Flush() error {
	err := r.Log().Flush(-1)
	r.report(err)
	return err
}

func isCopying(s mirror.State) bool { return s == mirror.Mirroring || s == mirror.Draining }

// MirrorProgress is a mirror's leader at one moment.
type MirrorProgress struct {
	// Topic is the state in force. No append of an earlier state can follow.
	Topic             *mirror.Topic
	LogEnd, Committed int64
	// Unreplicated is the number of mirrored bytes that this leader has appended and that are not committed.
	Unreplicated int64
	// Enough means that the ISR is large enough to commit.
	Enough bool
	// Settled means that every replica that can be elected cleanly has exactly this log. A committed log end alone does not show
	// that: a follower that has not fetched from this leader may hold a longer tail of an earlier one.
	Settled bool
}

// MirrorProgress describes the leader of an epoch. The error is a *NotLeaderError.
func (r *Replica) MirrorProgress(epoch int32) (MirrorProgress, error) {
	r.role.RLock()
	defer r.role.RUnlock()
	if err := r.leadsMirror(epoch); err != nil {
		return MirrorProgress{}, err
	}
	r.mu.Lock()
	l := r.mu.leader
	p := MirrorProgress{Topic: r.Mirror(), LogEnd: r.Log().LogEnd(), Committed: l.HighWatermark(), Enough: l.Enough()}
	p.Settled = p.Enough && p.Committed == p.LogEnd && len(l.Holders(p.LogEnd)) == len(l.ISR())-1
	r.mu.Unlock()
	if m := r.mirror.Load(); m != nil {
		m.Lock()
		defer m.Unlock()
		p.Unreplicated = m.backlog.trim(epoch, p.Committed)
	}
	return p, nil
}

// backlog counts the bytes of one leadership's appends above the high watermark.
type backlog struct {
	epoch   int32
	bytes   int64
	appends []backlogEntry
}

type backlogEntry struct{ end, bytes int64 }

// trim forgets what is committed or of another epoch, and returns the bytes that remain.
func (b *backlog) trim(epoch int32, committed int64) int64 {
	if b.epoch != epoch {
		*b = backlog{epoch: epoch}
	}
	n := 0
	for ; n < len(b.appends) && b.appends[n].end <= committed; n++ {
		b.bytes -= b.appends[n].bytes
	}
	b.appends = slices.Delete(b.appends, 0, n)
	return b.bytes
}

func (b *backlog) add(end, bytes int64) {
	b.appends, b.bytes = append(b.appends, backlogEntry{end, bytes}), b.bytes+bytes
}

// EndOffsetForConsumer is EndOffsetForEpoch for a client, whose epoch may be the source's.
func (r *Replica) EndOffsetForConsumer(currentEpoch, epoch int32) (storage.EpochEnd, error) {
	end, err := r.EndOffsetForEpoch(currentEpoch, epoch)
	if err != nil {
		return end, err
	}
	return r.coverMirrored(end, epoch), nil
}

// coverMirrored extends the end of a consumer's epoch over the mirrored records. They are the same under every leader of both
// clusters, so no epoch shows that a consumer has diverged within them. One that has read beyond them returns to their end.
func (r *Replica) coverMirrored(end storage.EpochEnd, asked int32) storage.EpochEnd {
	t := r.Mirror()
	if t == nil || asked == None {
		return end
	}
	o := r.Log().Offsets()
	mirroredEnd := o.LogEnd
	if t.State.HasCuts() {
		cut, ok := r.cutOf(t.Cuts)
		if !ok {
			return end
		}
		mirroredEnd = min(max(cut.Offset, o.LogStart), o.LogEnd)
	}
	if start, ok := r.cutOf(t.Starts); ok && asked < start.Epoch { // the consumer may have read records that were dropped
		mirroredEnd = min(mirroredEnd, max(start.Offset, o.LogStart))
	}
	if end.EndOffset > mirroredEnd {
		return end
	}
	return storage.EpochEnd{Epoch: asked, EndOffset: mirroredEnd}
}
