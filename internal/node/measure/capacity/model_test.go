package capacity

import (
	"fmt"
	"math"

	"weir/internal/common/protocol/uuid"
)

const (
	gb       = 1_000_000_000
	minuteMs = 60_000
	hourMs   = 60 * minuteMs
)

// A pattern returns the bytes per second that a topic gets at some time.
type pattern func(ms int64) float64

func steadily(rate float64) pattern { return func(int64) float64 { return rate } }

func daily(rate, swing float64, phaseMs int64) pattern {
	return func(ms int64) float64 {
		return rate * (1 + swing*math.Sin(2*math.Pi*float64(ms+phaseMs)/dayMs))
	}
}

// nightly writes a day's records in one job.
func nightly(rate float64, lengthMs, phaseMs int64) pattern {
	return func(ms int64) float64 {
		if (ms+phaseMs)%dayMs < lengthMs {
			return rate * dayMs / float64(lengthMs)
		}
		return 0
	}
}

func (p pattern) between(fromMs, toMs int64) pattern {
	return func(ms int64) float64 {
		if ms < fromMs || ms >= toMs {
			return 0
		}
		return p(ms)
	}
}

func (p pattern) from(ms int64) pattern { return p.between(ms, math.MaxInt64) }

func (p pattern) plus(q pattern) pattern { return func(ms int64) float64 { return p(ms) + q(ms) } }

type segment struct{ bytes, firstMs, lastMs int64 }

// modelTopic writes, rolls and deletes as a broker does. Its replicas are all alike, which makes the largest sawtooth.
type modelTopic struct {
	name      string
	writes    pattern
	retention Retention
	replicas  int
	// keys is the size of a compacted replica without older values, or 0.
	keys int64
	// stuckFromMs is when deletions end, as with a store that takes no uploads. 0 is never.
	stuckFromMs int64
	isCopying   bool

	segments      []segment // of one replica
	size, written int64
	clean         int64
}

func newTopic(name string, writes pattern) *modelTopic {
	return &modelTopic{name: name, writes: writes, replicas: 1, retention: Retention{
		Bytes: -1, Ms: -1, SegmentBytes: gb, SegmentMs: 7 * dayMs, CheckMs: 5 * minuteMs,
	}}
}

func (t *modelTopic) keepFor(ms int64) *modelTopic {
	t.retention.Ms = ms
	return t
}

func (t *modelTopic) keepBytes(bytes int64) *modelTopic {
	t.retention.Bytes = bytes
	return t
}

func (t *modelTopic) write(nowMs, stepMs int64) {
	bytes := int64(t.writes(nowMs) * float64(stepMs) / 1000 / float64(t.replicas))
	t.size += bytes
	t.written += bytes
	for bytes > 0 {
		n := len(t.segments)
		if n == 0 || t.segments[n-1].bytes >= t.retention.SegmentBytes ||
			nowMs-t.segments[n-1].firstMs > t.retention.SegmentMs {
			t.segments = append(t.segments, segment{firstMs: nowMs})
		}
		active := &t.segments[len(t.segments)-1]
		part := min(bytes, t.retention.SegmentBytes-active.bytes)
		active.bytes += part
		active.lastMs = nowMs
		bytes -= part
	}
}

func (t *modelTopic) cleanUp(nowMs int64) {
	if len(t.segments) == 0 || t.stuckFromMs > 0 && nowMs >= t.stuckFromMs {
		return
	}
	active := t.segments[len(t.segments)-1]
	if closed := t.size - active.bytes; t.keys > 0 && closed > 2*t.clean {
		t.clean = min(closed, t.keys)
		t.segments, t.size = []segment{{bytes: t.clean}, active}, t.clean+active.bytes
	}
	for len(t.segments) > 0 {
		oldest, r := t.segments[0], t.retention
		isDue := r.Ms >= 0 && nowMs-oldest.lastMs > r.Ms || r.Bytes >= 0 && t.size-oldest.bytes >= r.Bytes
		if !isDue {
			return
		}
		t.size -= oldest.bytes
		t.segments = t.segments[1:]
	}
}

func (t *modelTopic) trim() { t.segments, t.size = nil, 0 }

func (t *modelTopic) read() Topic {
	var id uuid.UUID
	copy(id[:], t.name)
	n := int64(t.replicas)
	reading := Topic{ID: id, Name: t.name, Retention: t.retention, Size: n * t.size}
	if !t.isCopying {
		reading.InSync = Replicas{Count: t.replicas, Size: n * t.size, Written: n * t.written}
	}
	return reading
}

type modelDisk struct {
	total, others int64
	topics        []*modelTopic
	nowMs, stepMs int64
	history       History
	readings      []Topic
}

func newDisk(topics ...*modelTopic) *modelDisk {
	return &modelDisk{total: 1000 * gb, topics: topics, stepMs: minuteMs}
}

func (d *modelDisk) room() int64 {
	room := d.total - d.others
	for _, t := range d.topics {
		room -= t.size * int64(t.replicas)
	}
	return room
}

// write lets one step pass that the broker does not see.
func (d *modelDisk) write() {
	d.nowMs += d.stepMs
	for _, t := range d.topics {
		t.write(d.nowMs, d.stepMs)
		if d.nowMs%t.retention.CheckMs == 0 {
			t.cleanUp(d.nowMs)
		}
	}
}

func (d *modelDisk) step() {
	d.write()
	d.readings = d.readings[:0]
	for _, t := range d.topics {
		d.readings = append(d.readings, t.read())
	}
	d.history.Record(d.nowMs, d.total-d.room(), d.readings)
}

func (d *modelDisk) run(ms int64) {
	for end := d.nowMs + ms; d.nowMs < end; {
		d.step()
	}
}

func (d *modelDisk) runUntilUsed(part float64) {
	for float64(d.room()) > (1-part)*float64(d.total) {
		d.step()
	}
}

func (d *modelDisk) forecast() Forecast { return d.history.Forecast(d.total, d.room()) }

// findWarning runs for some time, and describes the first forecast of a full disk.
func (d *modelDisk) findWarning(ms int64) string {
	for end := d.nowMs + ms; d.nowMs < end; {
		d.run(10 * d.stepMs)
		if f := d.forecast(); f.FullInMs > 0 {
			return fmt.Sprintf("after %d minutes, with %d GB left: %+v", d.nowMs/minuteMs, d.room()/gb, f)
		}
	}
	return ""
}
