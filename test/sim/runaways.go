package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
)

// In some runs one topic fills its disks, twice. The first time lasts as long as the other faults, and the usual checks
// show that nothing acknowledged is lost. The second time is calm, so it can demand that only this topic is refused.
const (
	runawayEvery     = 7
	runawayRemainder = 3

	crampedBytes      = 2 << 20
	initialFreeBytes  = crampedBytes / 20
	ballastBytes      = crampedBytes * 7 / 50 // four of them make the logs over half of the volume
	runawayBatchBytes = 2 << 10
	steadyBatchBytes  = 200
)

func (s *Settings) drawRunaway(seed uint64) {
	s.Runaway = seed%runawayEvery == runawayRemainder && !s.Mirrored && !s.Detection.scripted() && !s.Standing
}

// flood is one such time.
type flood struct {
	w               *World
	runaway, steady floodTopic
	isOver          bool
	writers         int
}

// floodTopic has one partition, and one writer that waits for each response.
type floodTopic struct {
	shortage
	acknowledged map[int64]int // the size of each record, by offset
	refusals     int           // because the topic fills a disk
	failures     int           // other storage errors
}

// beginFlood returns once the disks have 5 % of room, and the writers have started.
func (w *World) beginFlood(name string) *flood {
	f := &flood{w: w}
	f.create(&f.runaway, bulkPrefix+"-runaway-"+name, "internal.segment.bytes", fmt.Sprint(crampedBytes))
	f.create(&f.steady, bulkPrefix+"-steady-"+name,
		"internal.segment.bytes", "2000", "retention.bytes", "2000", "file.delete.delay.ms", "0")
	f.keepWriting(&f.runaway, ballastBytes, func() bool { return len(f.runaway.acknowledged) == 4 })
	w.await(func() bool { return f.writers == 0 }, "the runaway's first records are not acknowledged")
	for _, n := range w.nodes {
		n.shortage = &shortage{n: n, disk: &memfs.Volume{Dirs: n.logDirs(), Capacity: crampedBytes}}
	}
	f.leaveRoom(initialFreeBytes)
	f.keepWriting(&f.runaway, runawayBatchBytes, func() bool { return f.isOver })
	f.keepWriting(&f.steady, steadyBatchBytes, func() bool { return f.isOver })
	return f
}

// create takes the keys and values of settings.
func (f *flood) create(t *floodTopic, name string, settings ...string) {
	w := f.w
	*t = floodTopic{shortage: shortage{n: w.nodes[0], topic: name}, acknowledged: map[int64]int{}}
	replicas := int16(min(len(w.nodes), 2))
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: replicas}
	// The fault budget does not protect its replicas.
	settings = append(settings, "min.insync.replicas", "1", "unclean.leader.election.enable", "true")
	settings = append(settings, "retention.ms", "-1")
	for pair := range slices.Chunk(settings, 2) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pair[0], Value: &pair[1]})
	}
	request := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: requestMs}
	request.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	w.clients.Go(func() {
		for ; t.partition() == nil; w.pause(10, 30) {
			w.askController(request)
		}
	})
	w.await(func() bool { return t.partition() != nil }, name+" is not created")
}

func (f *flood) leaveRoom(room int64) {
	for _, n := range f.w.nodes {
		if disk := n.shortage.disk; disk != nil {
			disk.Foreign += n.disk.Room(disk) - int64(space.Headroom(crampedBytes)) - room
		}
	}
}

func (f *flood) keepWriting(t *floodTopic, size int, isDone func() bool) {
	f.writers++
	f.w.clients.Go(func() {
		for ; !isDone(); f.w.pause(5, 15) {
			t.write(size)
		}
		f.writers--
	})
}

func (t *floodTopic) write(size int) {
	w, p := t.n.w, t.partition()
	if p == nil || p.Leader == image.NoLeader {
		return
	}
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(begin.UnixMilli(), nil, make([]byte, size), nil)
	request := &kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: requestMs / 2}
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: t.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}},
	}}
	a, err := w.wait(context.Background(), &w.clients, laneKey{-2000, p.Leader, t.topic}, request)
	if err != nil {
		w.logger.Info("- no response", "topic", t.topic, "err", err)
		return
	}
	switch row := a.res.(*kmsg.ProduceResponse).Topics[0].Partitions[0]; {
	case row.ErrorCode == 0:
		t.acknowledged[row.BaseOffset] = size
	case row.ErrorCode != kerr.KafkaStorageError.Code:
	case row.ErrorMessage != nil: // no other storage error has a message
		t.refusals++
	default:
		t.failures++
	}
}

// floodAmidFaults sometimes takes nearly all the room later, so that the checked topics are refused too.
func (w *World) floodAmidFaults() {
	if !w.set.Runaway {
		return
	}
	// The preparation needs progress, which lost messages and kills can prevent for any length of time.
	wasHealed := w.healed
	w.healed = true
	f := w.beginFlood("first")
	w.healed = wasHealed
	w.flooding = f
	if w.oneIn(2) {
		w.after(w.between(500, 1200), func() {
			if !f.isOver {
				f.leaveRoom(crampedBytes / 500)
			}
		})
	}
}

// endFloodAmidFaults makes room. The usual checks then require that all topics resume.
func (w *World) endFloodAmidFaults() {
	if f := w.flooding; f != nil {
		w.flooding = nil
		if f.runaway.refusals > 0 {
			w.count.Events.add("runaway refused amid faults")
		}
		f.makeRoom()
		f.end()
	}
}

func (f *flood) makeRoom() {
	for _, n := range f.w.nodes {
		n.shortage = nil
	}
}

func (f *flood) end() {
	f.isOver = true
	for _, t := range []*floodTopic{&f.runaway, &f.steady} {
		f.w.clients.Go(t.removeTopic)
		f.w.await(func() bool { return t.partition() == nil && f.writers == 0 }, t.topic+" is not deleted")
	}
}

// floodCalmly requires that only the runaway is refused, and that it resumes once there is room.
func (w *World) floodCalmly() {
	if !w.set.Runaway || w.err != nil {
		return
	}
	// A distant follower's round trip can exceed the writers' timeout.
	distant := w.set.Distant
	w.set.Distant = 0
	defer func() { w.set.Distant = distant }()
	f := w.beginFlood("second")
	f.ignoreOtherFiles()
	w.await(func() bool { return f.runaway.refusals > 0 }, "the runaway is not refused")
	until := w.clock.Now().Add(2 * lagMs * time.Millisecond)
	written := len(f.steady.acknowledged)
	w.await(func() bool {
		return w.clock.Now().After(until) && len(f.steady.acknowledged) > written+10
	}, "the steady topic makes no progress")
	if f.steady.refusals+f.steady.failures+f.runaway.failures > 0 {
		w.fail("the steady topic was refused %d times, and a full disk failed %d writes",
			f.steady.refusals, f.steady.failures+f.runaway.failures)
	}

	f.makeRoom()
	for _, t := range []*floodTopic{&f.runaway, &f.steady} {
		before := len(t.acknowledged)
		w.await(func() bool { return len(t.acknowledged) > before }, t.topic+" does not resume")
	}
	f.runaway.requireAllRecords()
	f.end()
	w.count.Events.add("runaway contained")
}

// ignoreOtherFiles lets only the flood's logs change the room. On so small a disk, one compaction could take all of it.
func (f *flood) ignoreOtherFiles() {
	for _, n := range f.w.nodes {
		for _, dir := range n.logDirs() {
			folders := []string{dir + "/" + f.runaway.topic + "-0", dir + "/" + f.steady.topic + "-0"}
			n.shortage.disk.Counted = append(n.shortage.disk.Counted, folders...)
		}
	}
	f.leaveRoom(initialFreeBytes)
}

// requireAllRecords compares the leader's log with what was acknowledged.
func (t *floodTopic) requireAllRecords() {
	w := t.n.w
	var bytes, end int64
	for offset, size := range t.acknowledged {
		bytes += int64(size)
		end = max(end, offset+1)
	}
	w.await(func() bool {
		leader := t.partition().Leader
		if leader == image.NoLeader {
			return false
		}
		log := (&shortage{n: w.node(leader), topic: t.topic}).log()
		return log != nil && log.LogStart() == 0 && log.LogEnd() >= end && log.Size() >= bytes
	}, t.topic+" has lost records")
}
