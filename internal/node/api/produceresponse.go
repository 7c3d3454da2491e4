package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// commitWait is a partition whose row is not final until its commit is decided.
type commitWait struct {
	replica *partition.Replica
	commit  *partition.Commit
	row     *kmsg.ProduceResponseTopicPartition

	isIdempotent bool
}

// addRow starts a partition's row. addTopic puts it into the response.
func (s *produceState) addRow(id int32) *kmsg.ProduceResponseTopicPartition {
	s.rows = s.rows[:len(s.rows)+1]
	row := &s.rows[len(s.rows)-1]
	row.Default()
	row.Partition, row.BaseOffset, row.LogStartOffset = id, -1, -1
	return row
}

// addTopic puts the rows from firstRow on into the response, if there are any.
func (s *produceState) addTopic(t *kmsg.ProduceRequestTopic, firstRow int) {
	if firstRow == len(s.rows) {
		return
	}
	topic := kmsg.NewProduceResponseTopic()
	topic.Topic, topic.TopicID = t.Topic, t.TopicID
	topic.Partitions = slices.Clip(s.rows[firstRow:])
	s.res.Topics = append(s.res.Topics, topic)
}

// recordAppend fills the row of a batch that is in the log, and notes the wait for its commit if it has one.
func (s *produceState) recordAppend(w *partitionWrite, a partition.Appended) {
	s.appended = append(s.appended, w.replica)
	s.addPrompt(w.topic, w.row)
	s.call.recordWrite(w.topic)
	s.call.countWrite(w.topic, len(w.part.Records))
	w.row.BaseOffset, w.row.LogAppendTime, w.row.LogStartOffset = a.FirstOffset, a.LogAppendTimeMs, a.LogStart
	if a.FirstOffset > a.LastOffset {
		w.row.BaseOffset = -1 // a message set without a whole message
	}
	if a.Commit != nil {
		wait := commitWait{replica: w.replica, commit: a.Commit, row: w.row, isIdempotent: w.batch.isIdempotent}
		s.waits = append(s.waits, wait)
	}
}

// recordRefusal fills the row of a batch that the replica has refused.
func (s *produceState) recordRefusal(w *partitionWrite, err error) {
	w.replica.Stats().FailedProduce.Add(1)
	s.fail(w.row, err)
	// With acks=0 any error closes the connection, so there is nothing to confirm.
	if w.row.ErrorCode == kerr.OutOfOrderSequenceNumber.Code && s.acks != partition.AcksNone {
		before, _ := w.topic.Partition(w.part.Partition) // checkWrite has checked that it exists
		id := image.PartitionID{Topic: w.topic.ID, Partition: w.part.Partition}
		s.sequenceErrors = append(s.sequenceErrors, sequenceError{id, before.LeaderEpoch, w.replica, w.row, err})
	} else {
		reportAppend(s.call, w.replica, err)
	}
	if includesLogStart(err) {
		w.row.LogStartOffset = w.replica.Log().LogStart()
	}
}

// includesLogStart reports whether the row of a refused append has the log start offset. Kafka omits it for a few
// errors (ReplicaManager.appendToLocalLog).
func includesLogStart(err error) bool {
	switch kind(err) {
	case kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition, kerr.MessageTooLarge, kerr.RecordListTooLarge,
		kerr.CorruptMessage, kerr.KafkaStorageError:
		return false
	}
	return true
}

// fail puts an error into a row. The offsets of an append that has happened stay, since the records are in the log.
func (s *produceState) fail(row *kmsg.ProduceResponseTopicPartition, err error) {
	if _, isOffence := errors.AsType[*batch.RefusedError](err); !isOffence {
		s.failed = true
	}
	row.ErrorCode = code(err)
	if errors.As(err, new(*limit.FullError)) {
		// All clients retry this code and know that nothing was written. librdkafka does not retry
		// THROTTLING_QUOTA_EXCEEDED.
		row.ErrorCode, row.ErrorMessage = kerr.NotEnoughReplicas.Code, new(err.Error())
	}
	if kindOfMirror(err) != nil || errors.Is(err, errRetryInOrder) || errors.Is(err, errCheckUnavailable) {
		row.ErrorMessage = new(err.Error())
	}
	if growth, ok := errors.AsType[*storage.GrowthError](err); ok {
		row.ErrorMessage = new(growth.Error())
	}
	if s.res.Version < 4 && errors.Is(err, storage.ErrNoSpace) {
		row.ErrorCode = kerr.NotLeaderForPartition.Code // these clients know no storage error, and would not retry
	}
	if invalid, ok := errors.AsType[*batch.InvalidRecordError](err); ok && len(invalid.RecordErrors) > 0 {
		s.addRecordErrors(row, invalid)
	}
	if moved, ok := errors.AsType[*partition.NotLeaderError](err); ok {
		row.CurrentLeader.LeaderID, row.CurrentLeader.LeaderEpoch = moved.Leader, moved.LeaderEpoch
		if s.leaders == nil {
			s.leaders = map[int32]struct{}{}
		}
		s.leaders[moved.Leader] = struct{}{}
	}
}

// addRecordErrors names the invalid records of a batch (KIP-467), if the memory budget allows.
func (s *produceState) addRecordErrors(row *kmsg.ProduceResponseTopicPartition, invalid *batch.InvalidRecordError) {
	row.ErrorMessage = &invalid.Message
	row.ErrorRecords = make([]kmsg.ProduceResponseTopicPartitionErrorRecord, 0, len(invalid.RecordErrors))
	for _, e := range invalid.RecordErrors {
		record := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		record.RelativeOffset, record.ErrorMessage = e.Index, &e.Message
		row.ErrorRecords = append(row.ErrorRecords, record)
	}
	if err := s.conn.Reserve(wire.PrepareResponse(row).Total()); err != nil {
		row.ErrorMessage, row.ErrorRecords = nil, nil // the code must do
	}
}

func (s *produceState) describeFirstError() string {
	for i := range s.rows {
		row := &s.rows[i]
		if row.ErrorCode == kerr.PolicyViolation.Code && row.ErrorMessage != nil {
			return *row.ErrorMessage
		}
		if row.ErrorCode != 0 {
			return kerr.ErrorForCode(row.ErrorCode).Error()
		}
	}
	return "unknown"
}

// finishResponse completes the rows that have waited. A commit that is still undecided gets REQUEST_TIMED_OUT,
// although its records are in the log.
func (s *produceState) finishResponse() wire.Response {
	for _, w := range s.waits {
		switch {
		case !w.commit.Decided():
			w.replica.Forget(w.commit)
			s.fail(w.row, kerr.RequestTimedOut)
			s.endQueuedWaits(w)
		case w.commit.Err() != nil:
			s.fail(w.row, w.commit.Err())
		}
	}
	endpoints(s.img, s.conn.Listener(), s.leaders, func(b *image.Broker, e image.Endpoint) {
		node := kmsg.NewProduceResponseBroker()
		node.NodeID, node.Host, node.Port, node.Rack = b.ID, e.Host, int32(e.Port), b.Rack
		s.res.Brokers = append(s.res.Brokers, node)
	})
	return reply(&s.res)
}
