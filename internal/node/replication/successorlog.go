package replication

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// The timestamps that make ListOffsets return the ends of a log.
const (
	latestOffset   int64 = -1
	earliestOffset int64 = -2
)

// logQuery asks a leader where an earlier epoch ends in its log, where that log starts, and how far it is committed.
// All requests name the leader's epoch, so that the responses describe the same log.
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
		err = queries.readOffsets(ctx, leader, earliestOffset)
	}
	if err == nil {
		err = queries.readOffsets(ctx, leader, latestOffset)
	}
	for _, q := range queries.list {
		if q.hasEnd && q.log.LogStart >= 0 {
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
			Leader: f.leader, LeaderEpoch: f.leaderEpoch, AskedEpoch: epoch, LogStart: -1, HighWatermark: -1,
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
			qs.applyRow(t.Topic, row.Partition, row.ErrorCode, func(q *logQuery) {
				q.hasEnd = true
				q.log.End = storage.EpochEnd{Epoch: row.LeaderEpoch, EndOffset: row.EndOffset}
			})
		}
	}
	return nil
}

// readOffsets asks as a consumer, because a replica would get the log's end in place of the high watermark.
func (qs *logQueries) readOffsets(ctx context.Context, leader Peer, which int64) error {
	const consumer = -1
	var rows wire.ByTopic[kmsg.ListOffsetsRequestTopic]
	for _, q := range qs.list {
		t := rows.Of(q.replica.TopicID(), kmsg.NewListOffsetsRequestTopic)
		t.Topic = q.replica.Topic()
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: q.replica.ID(), CurrentLeaderEpoch: q.leaderEpoch, Timestamp: which,
		})
	}
	res, err := leader.Do(ctx, &kmsg.ListOffsetsRequest{Version: 6, ReplicaID: consumer, Topics: rows.Topics})
	if err != nil {
		return fmt.Errorf("list offsets: %w", err)
	}
	for _, t := range res.(*kmsg.ListOffsetsResponse).Topics {
		for _, row := range t.Partitions {
			qs.applyRow(t.Topic, row.Partition, row.ErrorCode, func(q *logQuery) {
				if which == earliestOffset {
					q.log.LogStart = row.Offset
				} else {
					q.log.HighWatermark = row.Offset
				}
			})
		}
	}
	return nil
}

// applyRow calls store for a row without an error, and refuses the writes after an error that will last. A retriable
// one usually means that the broker does not lead yet, or has yet to commit what it has inherited.
func (qs *logQueries) applyRow(topic string, id int32, code int16, store func(*logQuery)) {
	q := qs.byName[checkpoint.TopicPartition{Topic: topic, Partition: id}]
	err := kerr.ErrorForCode(code)
	switch {
	case q == nil:
	case err == nil:
		store(q)
	case !kerr.IsRetriable(err):
		q.refuseWrites()
		qs.denial = fmt.Errorf("%s: %w", q.replica, err)
	}
}
