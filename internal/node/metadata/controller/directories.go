package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// AssignReplicasToDirs records in which log directories a broker keeps its replicas (KIP-858).
func (c *Core) AssignReplicasToDirs(s Step, req *kmsg.AssignReplicasToDirsRequest) Result {
	resp := kmsg.NewPtrAssignReplicasToDirsResponse()
	resp.Version = req.Version
	img := s.Image
	err := checkEpoch(img, req.BrokerID, req.BrokerEpoch)
	if !img.Features().Directories() {
		err = refuse(kerr.UnsupportedVersion, "Directory assignment is not supported yet.")
	}
	if err != nil {
		resp.ErrorCode = err.Code
		return Result{Response: resp, Err: err}
	}

	b, _ := img.Broker(req.BrokerID)
	var order []image.PartitionID
	assigned := map[image.PartitionID]uuid.UUID{} // the last entry for a partition counts
	for _, dir := range req.Directories {
		outDir := kmsg.AssignReplicasToDirsResponseDirectory{ID: dir.ID}
		for _, topic := range dir.Topics {
			outTopic := kmsg.AssignReplicasToDirsResponseDirectoryTopic{TopicID: topic.TopicID}
			for _, entry := range topic.Partitions {
				id := image.PartitionID{Topic: topic.TopicID, Partition: entry.Partition}
				code := replicaError(img, id, b.ID)
				outTopic.Partitions = append(outTopic.Partitions,
					kmsg.AssignReplicasToDirsResponseDirectoryTopicPartition{Partition: id.Partition, ErrorCode: code})
				if code != 0 {
					continue
				}
				if _, repeated := assigned[id]; !repeated {
					order = append(order, id)
				}
				assigned[id] = dir.ID
			}
			outDir.Topics = append(outDir.Topics, outTopic)
		}
		resp.Directories = append(resp.Directories, outDir)
	}

	var recs []records.Versioned
	var lost []image.PartitionID
	for _, id := range order {
		recs = append(recs, c.changeAll(img, dirAssigned{b, assigned[id]}, []image.PartitionID{id})...)
		if !b.HasOnlineDir(assigned[id]) {
			lost = append(lost, id)
			c.noteDecline(b.ID, id, img.Partition(id), s.NowMs)
		}
	}
	return Result{Records: append(recs, c.changeAll(img, brokerLeft{id: b.ID}, lost)...), Response: resp}
}

// replicaError returns the error code that says why a broker has no replica of a partition, or 0 if it has one.
func replicaError(img *image.Image, id image.PartitionID, broker int32) int16 {
	_, topicExists := img.TopicByID(id.Topic)
	switch p := img.Partition(id); {
	case !topicExists:
		return kerr.UnknownTopicID.Code
	case p == nil:
		return kerr.UnknownTopicOrPartition.Code
	case !slices.Contains(p.Replicas, broker):
		return kerr.NotLeaderForPartition.Code
	}
	return 0
}

// dropDirectories returns the records for the failed directories that a registration still lists. An empty list in a record means
// "unchanged", so the loss of all of them has no record: such a broker is fenced instead.
func (c *Core) dropDirectories(img *image.Image, b *image.Broker, failed []uuid.UUID) []records.Versioned {
	if len(failed) == 0 || !img.Features().Directories() {
		return nil
	}
	remaining := directoriesMinus(b.Dirs, failed)
	lost := directoriesMinus(b.Dirs, remaining)
	if len(lost) == 0 || len(remaining) == 0 {
		return nil
	}
	stranded := matching(img.PartitionsOn(b.ID), func(p *image.Partition) bool { return slices.Contains(lost, p.Directory(b.ID)) })
	return append(c.changeAll(img, brokerLeft{id: b.ID}, stranded), amend(b, 2, amendment{LogDirs: remaining}))
}

// allFailed reports whether a broker has directories, and reports each of them offline.
func allFailed(dirs []uuid.UUID, offline [][16]byte) bool {
	return len(dirs) > 0 && !slices.ContainsFunc(dirs, func(dir uuid.UUID) bool { return !slices.Contains(offline, [16]byte(dir)) })
}

// updateCordons returns the record, if one is needed, that stores which directories take no new replicas (KIP-1066).
func updateCordons(b *image.Broker, reported [][16]byte) []records.Versioned {
	dirs := directoryIDs(reported)
	slices.SortFunc(dirs, uuid.UUID.Compare)
	if b.CordonedDirs != nil && slices.Equal(b.CordonedDirs, dirs) {
		return nil
	}
	return []records.Versioned{amend(b, 3, amendment{CordonedLogDirs: dirs})}
}

// replacedDisk reports whether a replica has started over in place of a directory that its broker no longer has. The broker's other
// directories may have shut down cleanly, so its registration did not show the loss.
func replacedDisk(p *image.Partition, b *image.Broker, dir uuid.UUID) bool {
	old := p.Directory(b.ID)
	return old != dir && !b.HasOnlineDir(old) && b.HasOnlineDir(dir)
}

// directoryIDs converts a request's list. The result is never nil, which a record would encode as null.
func directoryIDs(raw [][16]byte) []uuid.UUID {
	ids := make([]uuid.UUID, len(raw))
	for i, id := range raw {
		ids[i] = id
	}
	return ids
}

func directoriesMinus(dirs, minus []uuid.UUID) []uuid.UUID {
	var out []uuid.UUID
	for _, d := range dirs {
		if !slices.Contains(minus, d) {
			out = append(out, d)
		}
	}
	return out
}
