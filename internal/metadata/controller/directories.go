package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

// AssignReplicasToDirs notes in which log directory a broker keeps its replicas (KIP-858). A replica put on a directory that is not
// online loses its place in the ISR.
func (c *Core) AssignReplicasToDirs(s Step, req *kmsg.AssignReplicasToDirsRequest) Result {
	resp := kmsg.NewPtrAssignReplicasToDirsResponse()
	resp.Version = req.Version
	err := checkEpoch(s.Image, req.BrokerID, req.BrokerEpoch)
	if !s.Image.Features().Directories() {
		err = refuse(kerr.UnsupportedVersion, "Directory assignment is not supported yet.")
	}
	if err != nil {
		resp.ErrorCode = err.Code
		return Result{Response: resp, Err: err}
	}
	b, _ := s.Image.Broker(req.BrokerID)
	var recs []records.Versioned
	var offline []image.PartitionID
	listed := map[image.PartitionID]bool{}
	for _, rd := range req.Directories {
		out := kmsg.NewAssignReplicasToDirsResponseDirectory()
		out.ID = rd.ID
		for _, rt := range rd.Topics {
			ot := kmsg.NewAssignReplicasToDirsResponseDirectoryTopic()
			ot.TopicID = rt.TopicID
			for _, rp := range rt.Partitions {
				op := kmsg.NewAssignReplicasToDirsResponseDirectoryTopicPartition()
				id := image.PartitionID{Topic: rt.TopicID, Partition: rp.Partition}
				var v []records.Versioned
				v, op.ErrorCode = c.assignDir(s.Image, id, b, rd.ID)
				op.Partition = rp.Partition
				recs = append(recs, v...)
				if op.ErrorCode == 0 && !b.HasOnlineDir(rd.ID) && !listed[id] {
					listed[id] = true
					offline = append(offline, id)
				}
				ot.Partitions = append(ot.Partitions, op)
			}
			out.Topics = append(out.Topics, ot)
		}
		resp.Directories = append(resp.Directories, out)
	}
	recs = append(recs, c.changeAll(s.Image, brokerLeft{id: b.ID}, offline)...)
	return Result{Records: recs, Response: resp}
}

func (c *Core) assignDir(img *image.Image, id image.PartitionID, b *image.Broker, dir uuid.UUID) ([]records.Versioned, int16) {
	t, ok := img.TopicByID(id.Topic)
	if !ok {
		return nil, kerr.UnknownTopicID.Code
	}
	p, ok := t.Partition(id.Partition)
	if !ok {
		return nil, kerr.UnknownTopicOrPartition.Code
	}
	if !slices.Contains(p.Replicas, b.ID) {
		return nil, kerr.NotLeaderForPartition.Code
	}
	if v, ok := c.change(img, t, id.Partition, p, dirAssigned{b, dir}); ok {
		return []records.Versioned{v}, 0
	}
	return nil, 0
}

// replacedDisk reports whether a replica has started over in place of a directory that its broker no longer has. The broker's other
// directories may have shut down cleanly, so its registration did not show the loss.
func replacedDisk(p *image.Partition, b *image.Broker, dir uuid.UUID) bool {
	old := p.Directory(b.ID)
	return old != dir && !b.HasOnlineDir(old) && b.HasOnlineDir(dir)
}
