package mirrored

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// Mirror is a replica with its topic's mirror state at one moment. Writes check the state again.
type Mirror struct {
	replica  *partition.Replica
	topic    *mirror.Topic
	*runtime // nil like topic
}

// Of returns the mirror of a replica. For an ordinary one, its Topic is nil, and it is no Gate.
func Of(r *partition.Replica) Mirror {
	if m, ok := r.Gate().(Mirror); ok {
		return m
	}
	return Mirror{replica: r}
}

// Set gives a replica its topic's mirror state, or nil. Calls for one replica must not overlap.
func Set(r *partition.Replica, t *mirror.Topic) {
	switch m := Of(r); t {
	case m.topic:
	case nil:
		r.SetGate(nil)
	default:
		r.SetGate(Mirror{r, t, cmp.Or(m.runtime, new(runtime))})
	}
}

// Topic returns the state, which is nil for a topic that never was a mirror.
func (m Mirror) Topic() *mirror.Topic { return m.topic }

// runtime outlives the changes of a mirror's state.
type runtime struct {
	appending sync.Mutex   // held by each of a mirror's own writes; taken within RunAsLeader
	producers atomic.Int64 // after the last TrimProducers

	mu         sync.Mutex // guards the rest; no other lock is taken under it
	backlog    backlog
	dropped    Dropped
	droppedFor mirror.Cut
}

// IsCopy reports whether the mirror has yet to end.
func (m Mirror) IsCopy() bool { return !m.topic.Writable() }

// IsRestoring reports whether the topic is still being copied from a backup.
func (m Mirror) IsRestoring() bool { return m.topic.IsRestoring() }

// CopiedEnd returns the offset from which no record is a copy.
func (m Mirror) CopiedEnd() int64 {
	if t := m.topic; t.State.HasCuts() {
		cut, _ := m.cutOf(t.Cuts)
		return cut.Offset
	}
	return math.MaxInt64
}

// cutOf returns this partition's entry of a topic's Cuts or Starts. A partition that was added later has none.
func (m Mirror) cutOf(cuts []mirror.Cut) (mirror.Cut, bool) {
	if int(m.replica.ID()) >= len(cuts) {
		return mirror.Cut{}, false
	}
	return cuts[m.replica.ID()], true
}

// isMirrored reports whether an offset was written before the mirror ended. The epoch decides where it is known, because
// after an unclean election the mirrored records may end elsewhere than at the cut.
func isMirrored(log *storage.Log, offset int64, cut mirror.Cut) bool {
	if epoch, known := log.EpochAt(offset); known && epoch != cut.Epoch {
		return epoch < cut.Epoch
	}
	return offset < cut.Offset
}

// runAsLeader calls f with the current state, which cannot change meanwhile. It also refuses the last leadership from before the
// topic became a mirror, which is about to end and may have records to drop.
func (m Mirror) runAsLeader(epoch int32, f func(Mirror) error) error {
	r := m.replica
	return r.RunAsLeader(epoch, func() error {
		if start, ok := Of(r).Start(); ok && epoch < start.Epoch {
			return &partition.NotLeaderError{Topic: r.Topic(), Partition: r.ID(), Leader: partition.None, LeaderEpoch: epoch}
		}
		return f(Of(r))
	})
}

// write runs one of the mirror's own writes, if the state allows it.
func (m Mirror) write(epoch int32, allows func(mirror.State) bool, f func(*storage.Log, Mirror) error) error {
	return m.runAsLeader(epoch, func(m Mirror) error {
		if m.topic == nil || !allows(m.topic.State) {
			return m.refuse()
		}
		m.appending.Lock()
		defer m.appending.Unlock()
		return f(m.replica.Log(), m)
	})
}

// Progress is a mirror's leader at one moment.
type Progress struct {
	partition.CommitState
	// Topic is the state in force. No append of an earlier state can follow.
	Topic *mirror.Topic
	// Unreplicated is the number of mirrored bytes that this leader has appended and that are not committed.
	Unreplicated int64
}

// Progress describes the leader of an epoch. The error is a *partition.NotLeaderError.
func (m Mirror) Progress(epoch int32) (p Progress, err error) {
	err = m.runAsLeader(epoch, func(m Mirror) error {
		if p = (Progress{CommitState: m.replica.CommitState(), Topic: m.topic}); m.topic != nil {
			m.mu.Lock()
			defer m.mu.Unlock()
			p.Unreplicated = m.backlog.trim(epoch, p.Committed)
		}
		return nil
	})
	return p, err
}

func isCopying(s mirror.State) bool { return s == mirror.Mirroring || s == mirror.Draining }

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

// AdjustEpochEnd extends the end of a consumer's epoch over the mirrored records. They are the same under every leader of both
// clusters, so no epoch shows that a consumer has diverged within them. One that has read beyond them returns to their end.
func (m Mirror) AdjustEpochEnd(end storage.EpochEnd, asked int32) storage.EpochEnd {
	t := m.topic
	if asked == partition.None {
		return end
	}
	o := m.replica.Log().Offsets()
	mirroredEnd := o.LogEnd
	if t.State.HasCuts() {
		cut, ok := m.cutOf(t.Cuts)
		if !ok {
			return end
		}
		mirroredEnd = min(max(cut.Offset, o.LogStart), o.LogEnd)
	}
	if start, ok := m.cutOf(t.Starts); ok && asked < start.Epoch { // the consumer may have read records that were dropped
		mirroredEnd = min(mirroredEnd, max(start.Offset, o.LogStart))
	}
	if end.EndOffset > mirroredEnd {
		return end
	}
	return storage.EpochEnd{Epoch: asked, EndOffset: mirroredEnd}
}
