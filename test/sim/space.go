package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/handover"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// A disk fills with a topic of its own, so that every workload can meet a full disk without losing records to the remedy.
// It has a capacity from then on, until it has room again.
const (
	bulkPrefix      = "bulk"
	bulkRecords     = 6
	bulkRecordBytes = 16 << 10
	bulkAge         = 24 * time.Hour // more than a clock steps back
	diskBytes       = 800 << 10
	logReserveBytes = diskBytes / 100
)

// The manual's remedies for a full disk. One is chosen for each.
var (
	loweredRetention = allowance{name: "full disk: lowered retention", perSeed: 0.35, perMirrorSeed: 0.8}
	trimmedTopic     = allowance{name: "full disk: trimmed a topic", perSeed: 0.35, perMirrorSeed: 0.8}
	deletedTopic     = allowance{name: "full disk: deleted a topic", perSeed: 0.35, perMirrorSeed: 0.8}
	// Retention and trims need a log that opens.
	deletedDamaged = allowance{name: "full disk: deleted a damaged topic", perSeed: 0.004, perMirrorSeed: 0.01}
	// A broker that learns of a deletion only from a snapshot keeps the log as a stray. The manual lets the operator delete it.
	removedStray = allowance{name: "full disk: removed a stray folder", perSeed: 0.02, perMirrorSeed: 0.03}
	// Some operators first try a topic whose records are checked.
	shortenedChecked = allowance{name: "full disk: shortened a checked topic", perSeed: 0.2, perMirrorSeed: 0.4}
	// Other logs have taken the space that the remedy freed.
	enlargedDisk = allowance{name: "full disk: enlarged it", perSeed: 0.01, perMirrorSeed: 0.02}
)

// shortage is one full disk, from the creation of the topic that fills it to its deletion.
type shortage struct {
	n      *node
	topic  string
	remedy allowance
	futile int           // attempts since the faults ended and the topic's records went
	volume *volume       // that holds the topic
	disk   *memfs.Volume // nil unless it is full
}

func isBulk(topic string) bool { return strings.HasPrefix(topic, bulkPrefix) }

// limit applies the capacity of the node's full disk, whenever it has one.
func (n *node) limit(disk *memfs.FS) memfs.Limited {
	return memfs.Limited{FS: disk, VolumeOf: func(name string) *memfs.Volume {
		if n.hasFullDisk() && slices.ContainsFunc(n.shortage.disk.Dirs, func(dir string) bool { return isBelow(name, dir) }) {
			return n.shortage.disk
		}
		return nil
	}}
}

func (n *node) hasFullDisk() bool { return n.shortage != nil && n.shortage.disk != nil }

// fillDisk fills one of a node's disks as soon as the cluster lets it.
func (w *World) fillDisk(n *node) {
	if n.shortage != nil {
		return
	}
	s := &shortage{n: n, topic: fmt.Sprintf("%s%d", bulkPrefix, w.seq), remedy: oneOf(w.random(), loweredRetention, trimmedTopic, deletedTopic)}
	n.shortage = s
	w.clients.Go(func() {
		if s.writeTopic() {
			s.fill()
			w.pause(20, 600)
			s.shortenChecked()
			s.free()
		}
		s.removeTopic()
		n.shortage = nil
	})
}

// awaitFreedDisks requires that the remedies work once the other faults have ended.
func (w *World) awaitFreedDisks() {
	for _, n := range w.nodes {
		if s := n.shortage; s != nil {
			w.await(func() bool { return n.shortage == nil }, fmt.Sprintf("node %d does not free %s (%s)", n.id, s.topic, s.remedy))
		}
	}
}

// deleteLateBulk deletes the topics whose creation was committed after their shortage had ended.
func (w *World) deleteLateBulk() {
	for t := range w.check.meta.image.Topics() {
		if s := (&shortage{n: w.nodes[0], topic: t.Name}); isBulk(t.Name) {
			w.clients.Go(s.removeTopic)
			w.await(func() bool { return s.partition() == nil }, t.Name+" is not deleted")
		}
	}
}

func (s *shortage) removeTopic() {
	for ; s.partition() != nil; s.n.w.pause(40, 80) {
		s.deleteTopic()
	}
}

// partition returns the topic's only partition as it is committed, or nil.
func (s *shortage) partition() *image.Partition {
	img := s.n.w.check.meta.image
	if t, ok := img.Topic(s.topic); ok {
		return img.Partition(image.PartitionID{Topic: t.ID})
	}
	return nil
}

func (s *shortage) log() *storage.Log {
	if !s.n.up {
		return nil
	}
	log, _ := s.n.dirs.Log(checkpoint.TopicPartition{Topic: s.topic})
	return log
}

// writeTopic reports whether the node has got the topic's records before the faults ended.
func (s *shortage) writeTopic() bool {
	w, create := s.n.w, s.describeTopic()
	for !w.healed {
		switch log := s.log(); {
		case s.partition() == nil:
			w.askController(create)
			w.pause(10, 30)
		case log != nil && log.HighWatermark() >= bulkRecords:
			s.volume = s.n.volumeOf(log.Dir())
			return true
		case log != nil && log.LogEnd() < bulkRecords && slices.Contains(s.partition().ISR, s.n.id):
			s.produce()
		}
		w.pause(1, 5)
	}
	return false
}

// describeTopic chooses one segment or many, and whether the node leads, follows or is the only replica.
func (s *shortage) describeTopic() *kmsg.CreateTopicsRequest {
	w, own, other := s.n.w, s.n.id, s.n.w.anyNode().id
	t := kmsg.CreateTopicsRequestTopic{Topic: s.topic, NumPartitions: -1, ReplicationFactor: -1}
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{
		Replicas: slices.Compact(oneOf(w.random(), []int32{own, other}, []int32{other, own})),
	}}
	t.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "internal.segment.bytes", Value: new(fmt.Sprint(oneOf(w.random(), bulkRecordBytes*3/2, diskBytes)))},
		{Name: "min.insync.replicas", Value: new("1")},
		{Name: "unclean.leader.election.enable", Value: new("true")}, // the fault budget does not protect its replicas
	}
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: requestMs, Topics: []kmsg.CreateTopicsRequestTopic{t}}
}

func (s *shortage) produce() {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(begin.Add(-bulkAge).UnixMilli(), nil, make([]byte, bulkRecordBytes), nil)
	s.askLeader("produce", &kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: requestMs / 2, Topics: []kmsg.ProduceRequestTopic{{
		Topic: s.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}},
	}}})
}

// askLeader sends a request once. Its caller looks at the effect, and repeats it.
func (s *shortage) askLeader(kind string, req kmsg.Request) {
	w := s.n.w
	if p := s.partition(); p != nil && p.Leader != image.NoLeader {
		if _, err := w.wait(context.Background(), &w.clients, laneKey{-1000 - s.n.id, p.Leader, kind}, req); err != nil {
			w.logger.Info("- no response", "topic", s.topic, "err", err)
		}
	}
}

// fill leaves the disk as clients would, or as another program would.
func (s *shortage) fill() {
	n, w := s.n, s.n.w
	s.disk = &memfs.Volume{Dirs: []string{s.volume.path}, Capacity: diskBytes}
	if s.volume.path != logDir && w.oneIn(2) {
		s.disk.Dirs = append(s.disk.Dirs, logDir)
	}
	left := oneOf(w.random(), 0, 0, w.random().Int64N(300), int64(space.Headroom(diskBytes)))
	s.disk.Foreign = n.disk.Room(s.disk) - left
	n.logger.Info("- disk full", "dirs", s.disk.Dirs, "left", left, "topic", s.topic)
	w.count.Full++
	if slices.Contains(s.disk.Dirs, logDir) {
		w.count.Events.add("full disk with the metadata log")
	}
}

// fitDisk precedes a start. A power cut or a restored backup may have brought back more than fits, which no real disk does.
func (n *node) fitDisk() {
	if n.hasFullDisk() {
		n.shortage.disk.Foreign += min(0, n.disk.Room(n.shortage.disk))
		n.w.count.Events.add("start on a full disk")
	}
}

// free repeats the remedy's request until it has worked.
func (s *shortage) free() {
	n, w := s.n, s.n.w
	n.logger.Info("- remedy", "topic", s.topic, "kind", s.remedy)
	w.count.Acts.add(s.remedy)
	key := oneOf(w.random(), "retention.ms", "retention.bytes")
	for ; !s.isFreed(); w.pause(40, 80) {
		if s.remedy != deletedTopic && s.isDamaged() {
			w.count.Acts.add(deletedDamaged)
			s.remedy = deletedTopic
		}
		switch s.remedy {
		case loweredRetention:
			if slices.ContainsFunc(w.nodes, (*node).suspendsDeletion) {
				key = "retention.bytes"
			}
			w.requestConfig(s.topic, key, "0")
		case trimmedTopic:
			s.askLeader(deleteKind, &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: requestMs / 2, Topics: []kmsg.DeleteRecordsRequestTopic{{
				Topic: s.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}},
			}}})
		default:
			s.deleteTopic()
		}
		s.removeStrays()
		s.enlargeIfExhausted()
	}
	n.logger.Info("- disk freed", "topic", s.topic)
	s.disk = nil
}

// isDamaged reports whether a flipped bit keeps the node's log closed. Fetching it again needs another leader, and room for a
// second copy, which only another fault could free.
func (s *shortage) isDamaged() bool {
	p := s.partition()
	return s.n.up && p != nil && (p.Leader == image.NoLeader || p.Leader == s.n.id || s.n.w.healed) &&
		slices.ContainsFunc(s.n.dirs.Failures(), func(f dirs.Failure) bool {
			return f.Partition.Topic == s.topic && errors.As(f.Err, new(*storage.CorruptError))
		})
}

// suspendsDeletion reports whether the node doubts its clock, which the doctor shows, so that retention.ms frees nothing.
func (n *node) suspendsDeletion() bool {
	return n.up && n.guard.DeletionTime().Before(begin.Add(-bulkAge))
}

// requestConfig reports whether a topic has a setting, and otherwise asks for it once.
func (w *World) requestConfig(topic, key, value string) bool {
	if w.check.meta.image.Configs(image.ResourceTopic, topic)[key] == value {
		return true
	}
	w.askController(&kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}})
	return false
}

// shortenChecked applies the remedy to the checked topics on the full disk. They are too small to free it.
func (s *shortage) shortenChecked() {
	const retentionBytes = 700
	n, w := s.n, s.n.w
	for _, l := range w.ledgers {
		log := n.logOf(l.t)
		if s.remedy == deletedTopic || log == nil || n.volumeOf(log.Dir()) != s.volume || !l.allowsTrim() {
			continue
		}
		start := log.LogStart()
		w.countAct(shortenedChecked, l.t.name)
		if s.remedy == trimmedTopic || l.compacted || w.set.Tiered || w.set.Mirrored { // the model cannot follow a new size limit there
			l.deleteSome()
		} else {
			for l.retentionBytes = retentionBytes; !w.requestConfig(l.t.topic, "retention.bytes", fmt.Sprint(retentionBytes)); {
				w.pause(40, 80)
			}
		}
		w.pause(100, 300)
		if log = n.logOf(l.t); log != nil && log.LogStart() > start && !s.isFreed() {
			w.count.Events.add("checked records deleted on a full disk")
		}
	}
}

func (s *shortage) deleteTopic() {
	s.n.w.askController(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{s.topic}})
}

func (s *shortage) removeStrays() {
	for _, dir := range s.listFolders() {
		if strings.HasSuffix(dir, "-stray") && s.n.w.healed {
			s.n.w.count.Acts.add(removedStray)
			s.n.w.must(s.n.disk.RemoveAll(dir))
		}
	}
}

// listFolders returns the topic's folders on the full disk.
func (s *shortage) listFolders() (folders []string) {
	entries, err := s.n.disk.ReadDir(s.volume.path)
	s.n.w.must(err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), s.topic+"-") {
			folders = append(folders, path.Join(s.volume.path, e.Name()))
		}
	}
	return folders
}

// enlargeIfExhausted adds space if the disk stays full without the topic's records. Weir must have removed all that it has deleted.
func (s *shortage) enlargeIfExhausted() {
	const attempts = 20
	n, w := s.n, s.n.w
	if !w.healed || s.isFreed() || n.disk.Room(&memfs.Volume{Dirs: s.listFolders(), Capacity: bulkRecordBytes}) <= 0 {
		return
	}
	if !n.up { // only a running node can remove anything
		s.futile = 0
	}
	if s.futile++; s.futile < attempts {
		return
	}
	var deleted int64
	w.must(walk(n.disk, s.volume.path, func(name string, info fs.FileInfo) {
		if isDeletedFile(name) {
			deleted += info.Size()
		}
	}))
	if room := n.disk.Room(s.disk); hasRoom(room + deleted) {
		w.fail("node %d has %d bytes left in %s, but keeps %d in deleted files", n.id, room, s.volume.path, deleted)
	}
	w.countAct(enlargedDisk, s.volume.path)
	s.disk.Capacity += diskBytes
}

func hasRoom(free int64) bool { return handover.HasRoom(uint64(max(0, free)), diskBytes) }

// isFreed also holds if the disk has failed.
func (s *shortage) isFreed() bool {
	return s.volume.dead || !slices.Contains(s.n.volumes, s.volume) || hasRoom(s.n.disk.Room(s.disk))
}

func isDeletedFile(name string) bool {
	isRenamed := path.Ext(name) == ".deleted" && path.Base(name) != storage.ResumePointFile
	return isRenamed || strings.Contains(name, "-delete/")
}
