package runaway

import (
	"math"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/measure/capacity"
)

const (
	gb       = int64(1) << 30
	mb       = int64(1) << 20
	minuteMs = int64(60_000)
	hourMs   = 60 * minuteMs
	stepMs   = int64(10_000)
)

// keep returns a retention with the default segments and timers.
func keep(bytes, ms int64) capacity.Retention {
	return capacity.Retention{
		Bytes: bytes, Ms: ms, SegmentBytes: gb, SegmentMs: 168 * hourMs, CheckMs: 5 * minuteMs, DeleteDelayMs: minuteMs,
	}
}

// modelLog is a log with whole segments. Positions count all bytes that were ever written.
type modelLog struct {
	rate   int64   // bytes per second
	ends   []int64 // the log's end after each step
	starts []int64 // of its segments
	behind bool
}

func (l *modelLog) end() int64  { return l.ends[len(l.ends)-1] }
func (l *modelLog) size() int64 { return l.end() - l.starts[0] }

func (l *modelLog) write(bytes, segmentBytes int64) {
	l.ends = append(l.ends, l.end()+bytes)
	for l.starts[len(l.starts)-1]+segmentBytes <= l.end() {
		l.starts = append(l.starts, l.starts[len(l.starts)-1]+segmentBytes)
	}
}

func (l *modelLog) findExpiredEnd(r capacity.Retention) int64 {
	if r.Ms < 0 {
		return 0
	}
	return l.ends[max(int64(len(l.ends))-1-r.Ms/stepMs, 0)]
}

func (l *modelLog) retain(r capacity.Retention) (deleted int64) {
	before := l.size()
	for len(l.starts) > 1 && (l.starts[1] <= l.findExpiredEnd(r) || r.Bytes >= 0 && l.end()-l.starts[1] >= r.Bytes) {
		l.starts = l.starts[1:]
	}
	return before - l.size()
}

type modelTopic struct {
	name      string
	retention capacity.Retention
	logs      []*modelLog
	follows   bool // its leaders are on brokers with more room
	isStuck   bool // retention deletes nothing
	level     Level
	highest   Level
}

func (t *modelTopic) id() (id uuid.UUID) {
	copy(id[:], t.name)
	return id
}

func (t *modelTopic) setRate(rate int64) {
	for _, l := range t.logs {
		l.rate = rate / int64(len(t.logs))
	}
}

// modelDisk drives a Guard as a broker does. Its size is unknown until leave is called.
type modelDisk struct {
	guard         Guard
	history       capacity.History
	nowMs         int64
	total, others int64
	topics        []*modelTopic
	deleting      int64          // deleted, and not yet removed
	noise         func() float64 // multiplies each write
	peak          int64          // of the logs, with what is being deleted
}

func newModelDisk() *modelDisk { return &modelDisk{noise: func() float64 { return 1 }} }

func (d *modelDisk) add(name string, partitions int, rate int64, r capacity.Retention) *modelTopic {
	t := &modelTopic{name: name, retention: r}
	for range partitions {
		t.logs = append(t.logs, &modelLog{ends: []int64{0}, starts: []int64{0}})
	}
	t.setRate(rate)
	d.topics = append(d.topics, t)
	return t
}

// addArchive adds a topic of that size, which is no longer written.
func (d *modelDisk) addArchive(size int64) {
	d.add("archive", 1, 0, keep(-1, -1)).logs[0].write(size, math.MaxInt64/2)
}

func (d *modelDisk) sumLogs() (sum int64) {
	for _, t := range d.topics {
		for _, l := range t.logs {
			sum += l.size()
		}
	}
	return sum
}

func (d *modelDisk) room() int64 { return d.total - d.others - d.deleting - d.sumLogs() }

func (d *modelDisk) roomPercent() float64 { return 100 * float64(d.room()) / float64(d.total) }

// leave sets the volume's size, and fills it with other files up to some percent of room.
func (d *modelDisk) leave(total int64, percent float64) {
	d.total = total
	d.others += d.room() - int64(float64(total)*percent/100)
}

func (d *modelDisk) run(ms int64) {
	for range ms / stepMs {
		d.step()
	}
}

func (d *modelDisk) step() {
	d.nowMs += stepMs
	isShort := false
	for _, t := range d.topics {
		isShort = isShort || t.level > Free
		isRefused := t.level == LeadersRefuse && !t.follows
		for _, l := range t.logs {
			var bytes int64
			if !isRefused {
				bytes = int64(float64(l.rate*stepMs/1000) * d.noise())
			}
			l.write(bytes, t.retention.SegmentBytes)
		}
	}
	d.peak = max(d.peak, d.sumLogs()+d.deleting)
	d.recordSizes()
	d.judgeTopics()
	for _, t := range d.topics {
		for _, l := range t.logs {
			if !t.isStuck && (d.nowMs%(5*minuteMs) == 0 || isShort && !t.follows) {
				d.deleting += l.retain(t.retention)
			}
		}
	}
	if isShort || d.nowMs%(5*minuteMs) == minuteMs {
		d.deleting = 0
	}
}

func (d *modelDisk) restart() {
	d.guard = Guard{}
	d.history = capacity.History{}
}

func (d *modelDisk) recordSizes() {
	topics := make([]capacity.Topic, len(d.topics))
	for i, t := range d.topics {
		topics[i].ID = t.id()
		for _, l := range t.logs {
			if !l.behind {
				topics[i].InSync.Count++
				topics[i].InSync.Size += l.size()
				topics[i].InSync.Written += l.end()
			}
		}
	}
	d.history.Record(d.nowMs, 0, topics)
}

func (d *modelDisk) judgeTopics() {
	levels := map[string]Level{}
	if d.guard.NeedsReading(d.total, d.room()) {
		for _, v := range d.guard.Step(d.nowMs, d.read()) {
			levels[v.Topic] = v.Level
		}
	}
	for _, t := range d.topics {
		t.level = levels[t.name]
		t.highest = max(t.highest, t.level)
	}
}

func (d *modelDisk) read() Disk {
	reading := Disk{Total: d.total, Room: d.room(), Logs: d.sumLogs()}
	for _, t := range d.topics {
		topic := Topic{ID: t.id(), Name: t.name, Retention: t.retention, Past: d.history.RecallPeak(t.id())}
		for p, l := range t.logs {
			topic.Replicas = append(topic.Replicas, d.readReplica(topic.ID, t, int32(p), l))
		}
		reading.Topics = append(reading.Topics, topic)
	}
	return reading
}

func (d *modelDisk) readReplica(id uuid.UUID, t *modelTopic, partition int32, l *modelLog) Replica {
	r := Replica{Partition: partition, Size: l.size(), Written: l.end(), InSync: !l.behind, HasDeleted: l.starts[0] > 0}
	if d.guard.NeedsExpired(id) {
		r.Expired = max(l.findExpiredEnd(t.retention)-l.starts[0], 0)
	}
	return r
}
