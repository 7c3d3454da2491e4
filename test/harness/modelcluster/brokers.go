package modelcluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// FullSpeed is how many bytes a broker sends, receives, and copies between its disks in a second without a throttle.
const FullSpeed = 20_000_000

type broker struct {
	id, port  int32
	isDown    bool
	disks     []*disk
	logs      map[balance.ID]*replica
	preferred map[balance.ID]*disk // holds for one creation, and until a restart
}

type disk struct {
	path     string
	capacity int64
	isFull   bool // it has been reported
}

type replica struct {
	disk   *disk
	bytes  int64
	future *replica // its copy on another disk
}

func newBroker(id int32, capacities []int64) *broker {
	b := &broker{id: id, logs: map[balance.ID]*replica{}}
	for i, capacity := range capacities {
		b.disks = append(b.disks, &disk{path: fmt.Sprint("/d", i), capacity: capacity})
	}
	return b
}

func (b *broker) measureFree(d *disk) int64 {
	free := d.capacity
	for _, r := range b.logs {
		for ; r != nil; r = r.future {
			if r.disk == d {
				free -= r.bytes
			}
		}
	}
	return free
}

// sortDisks puts the fullest first.
func (b *broker) sortDisks() []*disk {
	byFree := func(x, y *disk) int { return cmp.Compare(b.measureFree(x), b.measureFree(y)) }
	return slices.SortedStableFunc(slices.Values(b.disks), byFree)
}

// followMetadata creates and deletes the logs of a broker that runs.
func (s *State) followMetadata(b *broker) {
	if b.isDown {
		return
	}
	for id := range b.logs {
		if !slices.Contains(s.Partition(id).Replicas, b.id) {
			delete(b.logs, id)
		}
	}
	for t := range s.Image.Topics() {
		for i, p := range t.Partitions() {
			id := balance.ID{Topic: t.Name, Partition: i}
			if b.logs[id] == nil && slices.Contains(p.Replicas, b.id) {
				b.logs[id] = &replica{disk: cmp.Or(b.preferred[id], b.sortDisks()[0])}
				delete(b.preferred, id)
				s.Logf("broker %d creates %s of %d bytes in %s", b.id, id, s.Partition(id).Bytes, b.logs[id].disk.path)
			}
		}
	}
}

// FindDir returns the log directory of a replica, or "" if it has none.
func (s *State) FindDir(r balance.Replica) string {
	if log := s.brokers[r.Broker-1].logs[r.ID]; log != nil {
		return log.disk.path
	}
	return ""
}

// ListMoves describes what moves between brokers or disks.
func (s *State) ListMoves() (moves []string) {
	for _, p := range s.Partitions() {
		if p.Reassigning() {
			moves = append(moves, fmt.Sprintf("%s to %v", p.ID, p.Target()))
		}
		for _, b := range s.brokers {
			if log := b.logs[p.ID]; log != nil && log.future != nil {
				moves = append(moves, fmt.Sprintf("%s to %s of broker %d", p.ID, log.future.disk.path, b.id))
			}
		}
	}
	return moves
}

// allowance is what has passed each limit in the present second.
type allowance map[limit]int64

type limit struct {
	balance.Flow
	rate int64
}

// take returns how many of the wanted bytes may pass all the limits.
func (a allowance) take(wanted int64, limits ...limit) int64 {
	for _, l := range limits {
		wanted = min(wanted, l.rate-a[l])
	}
	for _, l := range limits {
		a[l] += wanted
	}
	return wanted
}

// findLimit returns the throttle of a copy on one side.
func (s *State) findLimit(id balance.ID, broker int32, side balance.Side) limit {
	l := limit{balance.Flow{Broker: broker, Side: side}, FullSpeed}
	listed := strings.Split(s.Image.Configs(image.ResourceTopic, id.Topic)[side.ReplicasKey()], ",")
	if side != balance.DiskSide && !slices.Contains(listed, fmt.Sprintf("%d:%d", id.Partition, broker)) {
		return l
	}
	own := s.Image.Configs(image.ResourceBroker, fmt.Sprint(broker))[side.RateKey()]
	shared := s.Image.Configs(image.ResourceBroker, "")[side.RateKey()]
	if rate, err := strconv.ParseInt(cmp.Or(own, shared), 10, 64); err == nil {
		l.rate = rate
	}
	return l
}

// FindRate returns the bytes per second at which a new replica may be copied.
func (s *State) FindRate(r balance.Replica) int64 {
	sending := s.findLimit(r.ID, s.Partition(r.ID).Leader, balance.LeaderSide)
	return min(sending.rate, s.findLimit(r.ID, r.Broker, balance.FollowerSide).rate)
}

// copyReplicas does the work of one second. The partitions take turns at being first.
func (s *State) copyReplicas() {
	a, all := allowance{}, s.Partitions()
	first := int(s.nowMs/1000) % max(len(all), 1)
	for _, p := range slices.Concat(all[first:], all[:first]) {
		for _, b := range s.brokers {
			if !b.isDown && b.logs[p.ID] != nil {
				s.copyToDisk(a, p.ID, b)
				s.fetch(a, s.Partition(p.ID), b)
			}
		}
	}
	for _, b := range s.brokers {
		for _, d := range b.disks {
			if !d.isFull && b.measureFree(d) < 0 {
				d.isFull = true
				s.Logf("%s of broker %d is full", d.path, b.id)
				s.Faults = append(s.Faults, fmt.Sprintf("%s of broker %d has filled", d.path, b.id))
			}
		}
	}
}

func (s *State) copyToDisk(a allowance, id balance.ID, b *broker) {
	log := b.logs[id]
	if log.future == nil {
		return
	}
	log.future.bytes += a.take(log.bytes-log.future.bytes, s.findLimit(id, b.id, balance.DiskSide))
	if log.future.bytes == log.bytes {
		b.logs[id] = log.future
	}
}

func (s *State) fetch(a allowance, p balance.Partition, b *broker) {
	if p.Leader < 0 || slices.Contains(p.ISR, b.id) {
		return
	}
	log := b.logs[p.ID]
	sending, receiving := s.findLimit(p.ID, p.Leader, balance.LeaderSide), s.findLimit(p.ID, b.id, balance.FollowerSide)
	log.bytes += a.take(p.Bytes-log.bytes, sending, receiving)
	if log.bytes == p.Bytes {
		s.joinISR(p.ID, b.id)
	}
}

func (s *State) describeDirs(b *broker, req *kmsg.DescribeLogDirsRequest) *kmsg.DescribeLogDirsResponse {
	res := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	for _, d := range b.disks {
		dir := kmsg.DescribeLogDirsResponseDir{
			Dir: d.path, TotalBytes: d.capacity, UsableBytes: max(b.measureFree(d), 0), IsCordoned: s.IsCordoned(b.id),
		}
		for id, log := range b.logs {
			isAsked := req.Topics == nil ||
				slices.ContainsFunc(req.Topics, func(t kmsg.DescribeLogDirsRequestTopic) bool {
					return t.Topic == id.Topic && slices.Contains(t.Partitions, id.Partition)
				})
			for r := log; isAsked && r != nil; r = r.future {
				if r.disk == d {
					rows := []kmsg.DescribeLogDirsResponseDirTopicPartition{
						{Partition: id.Partition, Size: r.bytes, IsFuture: r != log},
					}
					topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: id.Topic, Partitions: rows}
					dir.Topics = append(dir.Topics, topic)
				}
			}
		}
		res.Dirs = append(res.Dirs, dir)
	}
	return res
}

func (s *State) alterDirs(b *broker, req *kmsg.AlterReplicaLogDirsRequest) *kmsg.AlterReplicaLogDirsResponse {
	res := req.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse)
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			topic := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				code := s.moveToDir(b, balance.ID{Topic: t.Topic, Partition: p}, dir.Dir)
				row := kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: code}
				topic.Partitions = append(topic.Partitions, row)
			}
			res.Topics = append(res.Topics, topic)
		}
	}
	return res
}

// moveToDir returns an error code.
func (s *State) moveToDir(b *broker, id balance.ID, path string) int16 {
	i := slices.IndexFunc(b.disks, func(d *disk) bool { return d.path == path })
	switch log := b.logs[id]; {
	case i < 0:
		return kerr.LogDirNotFound.Code
	case s.IsCordoned(b.id):
		return kerr.InvalidReplicaAssignment.Code
	case log == nil:
		b.preferred[id] = b.disks[i]
	case log.disk == b.disks[i]:
		log.future = nil
	case log.future == nil || log.future.disk != b.disks[i]:
		log.future = &replica{disk: b.disks[i]}
		s.Logf("broker %d moves %s of %d bytes to %s", b.id, id, log.bytes, path)
	}
	return 0
}
