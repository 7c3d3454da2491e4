package replication

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/base/notice"
	"weir/internal/base/vfs/space"
	"weir/internal/config"
	"weir/internal/replication/partition"
	"weir/internal/replication/runaway"
)

// refusalKey turns the refusal of topics that fill a disk on and off.
const refusalKey = "weir.disk.growth.refusal.enable"

// runaways drives a disk's runaway.Judge. Only judgeTopics uses it, except for refused.
type runaways struct {
	judge    runaway.Judge
	next     time.Time
	suspects int
	refuses  bool                     // the last verdicts had a refusal
	refused  atomic.Pointer[[]string] // the sorted names of topics; may be nil
}

// judgeTopics restricts the topics that are filling a nearly full disk, and reports whether there are any.
func (d *disk) judgeTopics(now time.Time, free, total uint64) bool {
	s := &d.runaways
	room := findRoom(free, total)
	if !d.m.Effective().Bool(refusalKey) || !s.judge.NeedsReading(int64(total), room) {
		s.judge = runaway.Judge{}
		s.refuses = false
		d.restrict(nil, room)
		return false
	}
	if !now.Before(s.next) {
		replicas := d.m.snapshot().byDisk[d]
		s.next = now.Add(time.Duration(len(replicas)) * restPerReplica)
		reading := d.readGrowth(replicas)
		reading.Total = int64(total)
		reading.Room = room
		verdicts := s.judge.Step(now.Sub(d.m.began).Milliseconds(), reading)
		postponed := d.postponeFirstRefusal(verdicts)
		if !postponed {
			d.restrict(verdicts, room)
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
			reading.Topics = append(reading.Topics, topic)
		}
		t := &reading.Topics[len(reading.Topics)-1]
		p := img.Partition(replicaKey(r))
		replica := runaway.Replica{
			Partition: r.ID(), Size: size, Written: written, HasDeleted: log.LocalStart() > 0,
			InSync: p != nil && slices.Contains(p.ISR, d.o.NodeID),
		}
		if t.Retention.Ms >= 0 && d.runaways.judge.NeedsExpired(t.ID) {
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
func (d *disk) restrict(verdicts []runaway.Verdict, room int64) {
	s := &d.runaways
	if len(verdicts) == 0 && s.suspects == 0 {
		return
	}
	s.suspects = len(verdicts)
	restrictions := map[string]space.Restriction{}
	var refused []string
	for _, v := range verdicts {
		restrictions[v.Topic] = space.Restriction{
			CompactsEarly:   true,
			LeadersRefuse:   v.Level >= runaway.LeadersRefuse,
			FollowersRefuse: v.Level >= runaway.FollowersRefuse,
			Grown:           v.Grown,
			Room:            max(room, 0),
		}
		if v.Level >= runaway.LeadersRefuse {
			refused = append(refused, v.Topic)
			notice.Report(d.o.Logger, notice.TopicFillsDisk, v.Topic,
				"dir", d.dir.Path, "grown_bytes", v.Grown, "room_bytes", max(room, 0))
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
