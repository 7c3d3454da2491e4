package replication

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/wire"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// logQuery asks a leader where an earlier epoch ends in its log, and how far that log is committed. Both requests name
// the leader's epoch, so that the responses describe the same log.
type logQuery struct {
	formerLeader
	log    partition.SuccessorLog
	hasEnd bool
}

// logQueries are the queries for one leader.
type logQueries struct {
	list   []*logQuery
	byName map[checkpoint.TopicPartition]*logQuery
	// denial is an error of some partition that a retry would not cure.
	denial error
}

// decideWrites asks a leader once. The writes that it cannot be asked about are refused.
func decideWrites(ctx context.Context, leader Peer, self int32, queue []formerLeader) error {
	queries := newLogQueries(queue)
	err := queries.readEpochEnds(ctx, leader, self)
	if err == nil {
		err = queries.readHighWatermarks(ctx, leader)
	}
	for _, q := range queries.list {
		if q.hasEnd {
			q.replica.DecideWrites(q.log)
		}
		if err != nil {
			q.refuseWrites()
		}
	}
	if err != nil {
		return err
	}
	return queries.denial
}

// newLogQueries makes one query for each partition, because a request must not name any twice.
func newLogQueries(queue []formerLeader) *logQueries {
	queries := &logQueries{byName: map[checkpoint.TopicPartition]*logQuery{}}
	for _, f := range queue {
		name := replicaName(f.replica)
		epoch, isUndecided := f.replica.FindUndecidedEpoch()
		if !isUndecided || queries.byName[name] != nil {
			continue
		}
		q := &logQuery{formerLeader: f}
		q.log = partition.SuccessorLog{
			Leader: f.leader, LeaderEpoch: f.leaderEpoch, AskedEpoch: epoch, HighWatermark: -1,
		}
		queries.list = append(queries.list, q)
		queries.byName[name] = q
	}
	return queries
}

func (qs *logQueries) readEpochEnds(ctx context.Context, leader Peer, self int32) error {
	var rows wire.ByTopic[kmsg.OffsetForLeaderEpochRequestTopic]
	for _, q := range qs.list {
		t := rows.Of(q.replica.TopicID(), kmsg.NewOffsetForLeaderEpochRequestTopic)
		t.Topic = q.replica.Topic()
		t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: q.replica.ID(), CurrentLeaderEpoch: q.leaderEpoch, LeaderEpoch: q.log.AskedEpoch,
		})
	}
	res, err := leader.Do(ctx, &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: self, Topics: rows.Topics})
	if err != nil {
		return fmt.Errorf("read the ends of leader epochs: %w", err)
	}
	for _, t := range res.(*kmsg.OffsetForLeaderEpochResponse).Topics {
		for _, row := range t.Partitions {
			q := qs.takeRow(t.Topic, row.Partition, row.ErrorCode)
			if q != nil {
				q.hasEnd = true
				q.log.End = storage.EpochEnd{Epoch: row.LeaderEpoch, EndOffset: row.EndOffset}
			}
		}
	}
	return nil
}

// readHighWatermarks asks as a consumer, because a replica would get the log's end.
func (qs *logQueries) readHighWatermarks(ctx context.Context, leader Peer) error {
	const consumer, latest = -1, -1
	var rows wire.ByTopic[kmsg.ListOffsetsRequestTopic]
	for _, q := range qs.list {
		t := rows.Of(q.replica.TopicID(), kmsg.NewListOffsetsRequestTopic)
		t.Topic = q.replica.Topic()
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: q.replica.ID(), CurrentLeaderEpoch: q.leaderEpoch, Timestamp: latest,
		})
	}
	res, err := leader.Do(ctx, &kmsg.ListOffsetsRequest{Version: 6, ReplicaID: consumer, Topics: rows.Topics})
	if err != nil {
		return fmt.Errorf("read the high watermarks: %w", err)
	}
	for _, t := range res.(*kmsg.ListOffsetsResponse).Topics {
		for _, row := range t.Partitions {
			q := qs.takeRow(t.Topic, row.Partition, row.ErrorCode)
			if q != nil {
				q.log.HighWatermark = row.Offset
			}
		}
	}
	return nil
}

// takeRow returns the query of a row that has no error. A retriable error usually means that the broker does not lead
// yet, or has yet to commit what it has inherited.
func (qs *logQueries) takeRow(topic string, id int32, code int16) *logQuery {
	q := qs.byName[checkpoint.TopicPartition{Topic: topic, Partition: id}]
	if q == nil || code == 0 {
		return q
	}
	if err := kerr.ErrorForCode(code); !kerr.IsRetriable(err) {
		q.refuseWrites()
		qs.denial = fmt.Errorf("%s: %w", q.replica, err)
	}
	return nil
}
