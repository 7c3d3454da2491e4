package logend

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
)

// A controller may be unable to connect to a broker, so brokers also announce their log ends. They send the controller the Fetch
// that they would send a leader, which has the broker's epoch, the leader epoch, and the log's end and last epoch.
// Apache Kafka's controllers respond with INVALID_REQUEST.

const (
	announcementVersion = 15 // the first with the broker's epoch
	stillLoading        = meaning.LoadingLogEnd
)

// Announcement holds a broker's reports, one for each partition.
type Announcement struct {
	Broker      int32
	BrokerEpoch int64
	Partitions  []Partition
	Reports     []Report
}

// Request returns the Fetch for the logs that are intact or loading, or nil if there are none.
func (a Announcement) Request(clusterID string) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ClusterID, req.SessionEpoch = announcementVersion, &clusterID, -1
	req.ReplicaState.ID, req.ReplicaState.Epoch = a.Broker, a.BrokerEpoch
	for i, p := range a.Partitions {
		row := kmsg.NewFetchRequestTopicPartition()
		row.Partition, row.CurrentLeaderEpoch, row.FetchOffset = p.ID, p.LeaderEpoch, stillLoading
		if r := a.Reports[i]; r.Err == nil {
			row.FetchOffset, row.LastFetchedEpoch = r.End.Offset, r.End.Epoch
			if r.LacksPrefix {
				row.LogStartOffset = meaning.MissingPrefix
			}
		} else if !r.Loading() {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != p.TopicID {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: p.TopicID})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, row)
	}
	if len(req.Topics) == 0 {
		return nil
	}
	return req
}

// IsAnnouncement tells an announcement from a fetch of the metadata log, and from a follower's, which names no cluster.
func IsAnnouncement(req *kmsg.FetchRequest, clusterID string) bool {
	return req.Version >= announcementVersion && req.ClusterID != nil && *req.ClusterID == clusterID && req.ReplicaState.Epoch >= 0 &&
		len(req.Topics) > 0 && req.Topics[0].TopicID != uuid.MetadataTopic
}

// ReadAnnouncement is the inverse of Request, without the topics' names.
func ReadAnnouncement(req *kmsg.FetchRequest) Announcement {
	a := Announcement{Broker: req.ReplicaState.ID, BrokerEpoch: req.ReplicaState.Epoch}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			report := Report{End: End{Epoch: p.LastFetchedEpoch, Offset: p.FetchOffset}}
			report.LacksPrefix = p.LogStartOffset == meaning.MissingPrefix
			if p.FetchOffset < 0 {
				report = Report{Err: kerr.NotLeaderForPartition}
			}
			a.Partitions = append(a.Partitions, Partition{TopicID: t.TopicID, ID: p.Partition, LeaderEpoch: p.CurrentLeaderEpoch})
			a.Reports = append(a.Reports, report)
		}
	}
	return a
}
