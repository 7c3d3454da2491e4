package capacity

import (
	"cmp"
	"time"

	"weir/internal/common/protocol/uuid"
)

const (
	dayMs = 24 * 3600_000
	// historyMs is long enough to remember a weekly job.
	historyMs = 8 * dayMs

	// The sum of all topics decides whether a disk grows, so it has more detail than each topic.
	totalDetail, topicDetail = 32, 3
)

// ReadingInterval returns the time between the readings of a disk. It bounds their cost on a disk with many replicas.
func ReadingInterval(replicas int) time.Duration {
	return 2*time.Second + time.Duration(replicas)*300*time.Microsecond
}

// Topic is a reading of one topic's replicas on a disk.
type Topic struct {
	ID        uuid.UUID
	Name      string
	Retention Retention
	Size      int64
	// InSync leaves out the replicas that are copying old records, whose growth ends when they have caught up.
	InSync Replicas
}

// Replicas is a sum over replicas.
type Replicas struct {
	Count   int
	Size    int64
	Written int64 // bytes since the logs were opened
}

// History remembers the sizes of one disk's topics. Its zero value is empty. It is not safe for concurrent use.
type History struct {
	total      series // the sum of the topics
	volume     series // all that is on the volume; written is the topics' part of that
	used       int64  // its last reading, or 0
	topics     map[uuid.UUID]*topicHistory
	ordered    []*topicHistory // as in the last reading
	intervalMs int64           // between the last two readings
}

type topicHistory struct {
	Topic // the last reading
	series
}

// Record takes a reading of all topics on the disk, and of the volume's used bytes, which are 0 if they are unknown.
// The times must come from a clock that never jumps.
func (h *History) Record(nowMs, used int64, topics []Topic) {
	if h.topics == nil {
		h.topics = map[uuid.UUID]*topicHistory{}
		h.total = newSeries(nowMs, totalDetail)
		h.volume = newSeries(nowMs, totalDetail)
	} else if nowMs <= h.total.last().atMs {
		return
	}
	h.intervalMs = nowMs - h.total.last().atMs
	var totalGrown int64
	clear(h.ordered)
	h.ordered = h.ordered[:0]
	for _, t := range topics {
		known := h.topics[t.ID]
		if known == nil {
			known = &topicHistory{Topic: t, series: newSeries(nowMs, topicDetail)}
			h.topics[t.ID] = known
		} else {
			totalGrown += known.record(nowMs, t)
		}
		h.ordered = append(h.ordered, known)
	}
	for id, t := range h.topics {
		if t.last().atMs < nowMs {
			totalGrown -= t.InSync.Size
			delete(h.topics, id)
		}
	}
	used = cmp.Or(used, h.used)
	volumeGrown := used - cmp.Or(h.used, used)
	h.used = used
	if h.intervalMs > 0 {
		h.total.add(nowMs, totalGrown, 0)
		h.volume.add(nowMs, volumeGrown, totalGrown)
	}
}

// record returns the topic's growth. It skips an interval in which replicas came, left or were opened again.
func (t *topicHistory) record(nowMs int64, next Topic) (grown int64) {
	var written int64
	if next.InSync.Count == t.InSync.Count && next.InSync.Written >= t.InSync.Written {
		written = next.InSync.Written - t.InSync.Written
		grown = min(next.InSync.Size-t.InSync.Size, written)
	}
	t.Topic = next
	t.add(nowMs, grown, written)
	return grown
}

// Recall is what a History knows of a topic's earlier sizes.
type Recall struct {
	BelowPeak int64 // by how much the topic is smaller than it has been
	// IsComplete is set if the history is long enough to include a weekly job.
	IsComplete bool
}

// RecallPeak compares a topic's last size with its largest.
func (h *History) RecallPeak(topic uuid.UUID) Recall {
	t := h.topics[topic]
	if t == nil {
		return Recall{}
	}
	now := t.last()
	peak := t.findPeak(t.points[0].atMs, now.atMs)
	return Recall{BelowPeak: peak - now.size, IsComplete: t.lengthMs() >= historyMs}
}
