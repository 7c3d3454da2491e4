package logend

import "github.com/twmb/franz-go/pkg/kmsg"

// Two ends in different leader epochs do not show whether one log begins with the other. The broker with the later
// epoch can tell, from where the earlier epoch ends in its own log. Apache Kafka tells that only while it leads, so its
// logs never count as holding another.

func hasBase(p Partition) bool { return p.Base.Offset > 0 }

func (q *Query) requestComparison() kmsg.Request {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = req.MaxVersion(), debuggingReplica
	for _, p := range q.partitions {
		if !hasBase(p) {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: p.ID, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: p.Base.Epoch,
		})
	}
	return req
}

func (q *Query) handleComparison(res *kmsg.OffsetForLeaderEpochResponse) {
	q.holdsBase = map[name]bool{}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			key := name{t.Topic, p.Partition}
			i, isAsked := q.pending[key]
			if isAsked && p.ErrorCode == 0 {
				base := q.partitions[i].Base
				q.holdsBase[key] = p.LeaderEpoch == base.Epoch && p.EndOffset >= base.Offset
			}
		}
	}
}
