package balance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DirRequest tells a broker on which disks to create replicas that it is about to get.
type DirRequest struct {
	Broker     int32
	Request    *kmsg.AlterReplicaLogDirsRequest
	Partitions []ID
}

// NewDirRequests returns one request for each broker. Send them before the moves start.
func NewDirRequests(dirs map[Replica]string) (requests []DirRequest) {
	order := func(a, b Replica) int {
		return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(dirs[a], dirs[b]), a.Compare(b.ID))
	}
	for _, r := range slices.SortedFunc(maps.Keys(dirs), order) {
		if len(requests) == 0 || requests[len(requests)-1].Broker != r.Broker {
			req := kmsg.NewPtrAlterReplicaLogDirsRequest()
			req.Version = req.MaxVersion()
			requests = append(requests, DirRequest{Broker: r.Broker, Request: req})
		}
		requests[len(requests)-1].add(r.ID, dirs[r])
	}
	return requests
}

// add takes the partitions in order of directory and topic.
func (r *DirRequest) add(id ID, path string) {
	r.Partitions = append(r.Partitions, id)
	req := r.Request
	if len(req.Dirs) == 0 || req.Dirs[len(req.Dirs)-1].Dir != path {
		req.Dirs = append(req.Dirs, kmsg.AlterReplicaLogDirsRequestDir{Dir: path})
	}
	dir := &req.Dirs[len(req.Dirs)-1]
	if len(dir.Topics) == 0 || dir.Topics[len(dir.Topics)-1].Topic != id.Topic {
		dir.Topics = append(dir.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: id.Topic})
	}
	topic := &dir.Topics[len(dir.Topics)-1]
	topic.Partitions = append(topic.Partitions, id.Partition)
}

// Check returns an error unless the broker has noted all the directories.
func (r DirRequest) Check(res *kmsg.AlterReplicaLogDirsResponse) error {
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			switch p.ErrorCode {
			case 0, kerr.ReplicaNotAvailable.Code: // Apache Kafka's response for a replica that it does not have yet
			case kerr.UnknownTopicOrPartition.Code: // deleted meanwhile
			default:
				return fmt.Errorf("broker %d does not take %s-%d on the disk that has space for it: %w",
					r.Broker, t.Topic, p.Partition, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return nil
}
