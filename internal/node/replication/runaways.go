package replication

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/config"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/runaway"
	"weir/internal/node/storage/checkpoint"
)

// refusalKey turns the refusal of topics that fill a disk on and off.
const refusalKey = "weir.disk.growth.refusal.enable"

// roomRefresh is how often a disk with suspects asks other brokers for their room.
const roomRefresh = time.Second

// runaways drives a disk's runaway.Guard. Only judgeTopics uses it, except for refused.
type runaways struct {
	guard    runaway.Guard
	next     time.Time
	suspects int
	since    time.Time                // of the first reading with suspects
	refuses  bool                     // the last verdicts had a refusal
	refused  atomic.Pointer[[]string] // the sorted names of topics; may be nil
}

// judgeTopics restricts the topics that are filling a nearly full disk, and reports whether there are any.
func (d *disk) judgeTopics(now time.Time, free, total uint64) bool {
	s := &d.runaways
	room := findRoom(free, total)
	if !d.m.Effective().Bool(refusalKey) || !s.guard.NeedsReading(int64(total), room) {
		s.guard = runaway.Guard{}
		s.refuses = false
		d.restrict(nil, runaway.Disk{})
		return false
	}
	if !now.Before(s.next) {
		replicas := d.m.snapshot().byDisk[d]
		s.next = now.Add(time.Duration(len(replicas)) * restPerReplica)
		reading := d.readGrowth(replicas)
		reading.Total = int64(total)
		reading.Room = room
		verdicts := s.guard.Step(now.Sub(d.m.began).Milliseconds(), reading)
		if s.suspects == 0 {
			s.since = now
		}
		postponed := d.postponeFirstRefusal(verdicts)
		if !postponed {
			d.restrict(verdicts, reading)
		}
	}
	return s.suspects > 0
}

// postponeFirstRefusal lets the next reading decide if the file system may have hidden some of the room.
func (d *disk) postponeFirstRefusal(verdicts []runaway.Verdict) bool {
	s := &d.runaways
	hasRefused := s.refuses
	s.refuses = slices.ContainsFunc(verdicts, func(v runaway.Verdict) bool { return v.Level >= runaway.LeadersRefuse })
	if hasRefused || !s.refuses {
		return false
	}
	return d.dir.ReleasePreallocated()
}

// findRoom returns the bytes that clients' records may still take. It may be negative.
func findRoom(free, total uint64) int64 { return int64(free) - int64(space.Headroom(total)) }

// readGrowth measures replicas that are sorted by topic.
func (d *disk) readGrowth(replicas []*partition.Replica) (reading runaway.Disk) {
	img := d.m.image.Load()
	for _, r := range replicas {
		log := r.Log()
		size, written := log.Measure()
		reading.Logs += size
		if config.HoldsState(r.Topic()) {
			continue
		}
		if len(reading.Topics) == 0 || reading.Topics[len(reading.Topics)-1].ID != r.TopicID() {
			retention := findRetention(log.Config(), d.o.Intervals.Retention)
			topic := runaway.Topic{ID: r.TopicID(), Name: r.Topic(), Retention: retention}
			topic.Past = d.sizes.history.RecallPeak(topic.ID)
			reading.Topics = append(reading.Topics, topic)
		}
		t := &reading.Topics[len(reading.Topics)-1]
		p := img.Partition(replicaKey(r))
		replica := runaway.Replica{
			Partition: r.ID(), Size: size, Written: written, HasDeleted: log.LocalStart() > 0,
			InSync: p != nil && slices.Contains(p.ISR, d.o.NodeID),
		}
		if t.Retention.Ms >= 0 && d.runaways.guard.NeedsExpired(t.ID) {
			replica.Expired = d.measureExpired(r, t.Retention.Ms)
		}
		t.Replicas = append(t.Replicas, replica)
	}
	return reading
}

func (d *disk) measureExpired(r *partition.Replica, retentionMs int64) int64 {
	expired, err := r.Log().MeasureOlder(time.UnixMilli(d.o.DeletionTime().UnixMilli() - retentionMs))
	d.m.report(r, err)
	return expired
}

// restrict passes verdicts on to the disk's logs, and to the doctor.
func (d *disk) restrict(verdicts []runaway.Verdict, reading runaway.Disk) {
	s := &d.runaways
	if len(verdicts) == 0 && s.suspects == 0 {
		return
	}
	s.suspects = len(verdicts)
	restrictions := map[string]space.Restriction{}
	var refused []string
	room := max(reading.Room, 0)
	for _, v := range verdicts {
		spared, leadsOthers := d.findSpared(v.Topic, reading.Total)
		refuses := v.Level == runaway.LeadersRefuse
		restrictions[v.Topic] = space.Restriction{
			CompactsEarly: true, LeadersRefuse: refuses, Spared: spared, Grown: v.Grown, Room: room,
		}
		if refuses && leadsOthers {
			refused = append(refused, v.Topic)
			notice.Report(d.o.Logger, notice.TopicFillsDisk, v.Topic,
				"dir", d.dir.Path, "grown_bytes", v.Grown, "room_bytes", room)
		}
	}
	d.dir.Restrict(restrictions)
	before := d.listRefused()
	s.refused.Store(&refused)
	for _, topic := range before {
		refuses := func(other *disk) bool { return slices.Contains(other.listRefused(), topic) }
		if !slices.ContainsFunc(d.m.disks.online(), refuses) {
			notice.Forget(d.o.Logger, notice.TopicFillsDisk, topic)
		}
	}
}

// findSpared returns the partitions of a topic that can go on without this disk, so that it may fill up and be handed
// over. It also reports whether the disk leads any of the other partitions. It never waits for a broker.
func (d *disk) findSpared(topic string, total int64) (spared map[int32]bool, leadsOthers bool) {
	img := d.m.image.Load()
	minISR := d.m.MinISR(img, topic)
	rule := racks.Of(img)
	spared = map[int32]bool{}
	for _, r := range d.m.snapshot().byDisk[d] {
		if r.Topic() != topic {
			continue
		}
		p := img.Partition(replicaKey(r))
		hasRoom := func(broker int32) bool { return slices.Contains(p.ISR, broker) && d.hasRoomAt(broker, r, total) }
		if p != nil && fitness.CountOthers(p, d.o.NodeID, minISR, rule, hasRoom).Suffice() {
			spared[r.ID()] = true
		} else if r.Status().Leading {
			leadsOthers = true
		}
	}
	return spared, leadsOthers
}

// hasRoomAt reports whether another broker is known to have room for a partition. A report from before this disk was
// nearly full does not count: an equal disk has filled just as fast.
func (d *disk) hasRoomAt(broker int32, r *partition.Replica, total int64) bool {
	report := d.m.leaderSizes.findReport(broker, d.m.paced(roomRefresh))
	other := report.findDisk(checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()})
	return !report.at.Before(d.runaways.since) && runaway.CanTakeOver(total, other.total, other.room)
}

func (d *disk) listRefused() []string {
	if topics := d.runaways.refused.Load(); topics != nil {
		return *topics
	}
	return nil
}

// VisitRefusals calls visit for each online directory, with the topics that it refuses because they are filling it.
// The list must not be changed.
func (m *Manager) VisitRefusals(visit func(dir string, topics []string)) {
	for _, d := range m.disks.online() {
		visit(d.dir.Path, d.listRefused())
	}
}
