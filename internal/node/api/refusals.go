package api

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// This file turns the refusals that keep a client from working into notices. Errors that are part of normal operation, such as
// REBALANCE_IN_PROGRESS, are left out.

// report makes a notice that names the client.
func (c *Call) report(kind notice.Kind, subject string, attrs ...any) {
	if c.logger != nil {
		c.reported = true
		attrs = append(attrs, "client_id", c.shortClientID(), "host", c.Conn.Address())
		notice.Report(c.logger, kind, subject, attrs...)
	}
}

const maxReportedID = 200

func (c *Call) shortClientID() string {
	id := c.ClientID()
	return id[:min(len(id), maxReportedID)]
}

func errorName(code int16) string { return kerr.TypedErrorForCode(code).Message }

// reportResponse reports the refusals in a response that have a notice of their own.
func (t *Table) reportResponse(c *Call, req kmsg.Request, response kmsg.Response) {
	switch res := response.(type) {
	case *kmsg.MetadataResponse:
		reportMissingTopics(c, as[*kmsg.MetadataRequest](req), res)
	case *kmsg.JoinGroupResponse:
		t.reportJoin(c, as[*kmsg.JoinGroupRequest](req), res.ErrorCode)
	case *kmsg.SyncGroupResponse:
		q := as[*kmsg.SyncGroupRequest](req)
		t.reportMember(c, res.ErrorCode, refusedMember{group: q.Group, instance: q.InstanceID})
	case *kmsg.HeartbeatResponse:
		q := as[*kmsg.HeartbeatRequest](req)
		t.reportMember(c, res.ErrorCode, refusedMember{group: q.Group, instance: q.InstanceID})
	case *kmsg.LeaveGroupResponse:
		reportPollTimeout(c, as[*kmsg.LeaveGroupRequest](req))
	case *kmsg.ConsumerGroupHeartbeatResponse:
		q := as[*kmsg.ConsumerGroupHeartbeatRequest](req)
		t.reportMember(c, res.ErrorCode, refusedMember{q.Group, q.InstanceID, res.ErrorMessage, q.MemberEpoch == 0, "group.consumer.max.size"})
	case *kmsg.ShareGroupHeartbeatResponse:
		q := as[*kmsg.ShareGroupHeartbeatRequest](req)
		t.reportMember(c, res.ErrorCode, refusedMember{q.GroupID, nil, res.ErrorMessage, q.MemberEpoch == 0, "group.share.max.size"})
	case *kmsg.StreamsGroupHeartbeatResponse:
		t.reportStreams(c, as[*kmsg.StreamsGroupHeartbeatRequest](req), res)
	case *kmsg.OffsetCommitResponse:
		for i := range res.Topics {
			for _, p := range res.Topics[i].Partitions {
				if p.ErrorCode != 0 && reportCommit(c, as[*kmsg.OffsetCommitRequest](req).Group, res.Topics[i].Topic, p.ErrorCode) {
					return
				}
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		for i := range res.Topics {
			for _, p := range res.Topics[i].Partitions {
				if p.ErrorCode != 0 && reportTxnCommit(c, as[*kmsg.TxnOffsetCommitRequest](req).Group, res.Topics[i].Topic, p.ErrorCode) {
					return
				}
			}
		}
	case *kmsg.EndTxnResponse:
		t.reportAborts(c, as[*kmsg.EndTxnRequest](req), res)
		t.reportTransaction(c, req, response)
	default:
		t.reportTransaction(c, req, response)
	}
}

// refusedMember is what the requests of all group protocols have in common.
type refusedMember struct {
	group    string
	instance *string
	message  *string
	joining  bool
	maxSize  string // the key that limits the group's size
}

func (t *Table) reportJoin(c *Call, q *kmsg.JoinGroupRequest, code int16) {
	switch code {
	case kerr.InvalidSessionTimeout.Code:
		const low, high = "group.min.session.timeout.ms", "group.max.session.timeout.ms"
		c.report(notice.GroupSessionTimeout, q.Group, "session_timeout_ms", q.SessionTimeoutMillis, "setting", t.setting(low)+", "+t.setting(high))
	case kerr.InconsistentGroupProtocol.Code:
		var names []string
		for _, p := range q.Protocols {
			names = append(names, p.Name)
		}
		c.report(notice.GroupProtocolMismatch, q.Group, "error", errorName(code), "protocol_type", q.ProtocolType, "protocols", strings.Join(names, ","))
	default:
		t.reportMember(c, code, refusedMember{group: q.Group, instance: q.InstanceID, joining: true, maxSize: "group.max.size"})
	}
}

func (t *Table) reportStreams(c *Call, q *kmsg.StreamsGroupHeartbeatRequest, res *kmsg.StreamsGroupHeartbeatResponse) {
	t.reportMember(c, res.ErrorCode, refusedMember{q.Group, q.InstanceID, res.ErrorMessage, q.MemberEpoch == 0, "group.streams.max.size"})
	lasting := [...]string{"STALE_TOPOLOGY", "MISSING_SOURCE_TOPICS", "INCORRECTLY_PARTITIONED_TOPICS"} // by status code
	for _, s := range res.Status {
		if s.StatusCode >= 0 && int(s.StatusCode) < len(lasting) {
			c.report(notice.GroupProtocolMismatch, q.Group, "error", lasting[s.StatusCode], "message", notice.LogOnly(s.StatusDetail))
		}
	}
}

func (t *Table) reportMember(c *Call, code int16, m refusedMember) {
	if code == 0 {
		return
	}
	var kind notice.Kind
	attrs := []any{"error", errorName(code)}
	switch code {
	case kerr.GroupMaxSizeReached.Code:
		kind, attrs = notice.GroupFull, append(attrs, "setting", t.setting(m.maxSize))
	case kerr.GroupIDNotFound.Code: // to a member that joins, it means that the group has another type
		if !m.joining {
			return
		}
		kind = notice.GroupProtocolMismatch
	case kerr.InconsistentGroupProtocol.Code, kerr.UnsupportedAssignor.Code, kerr.UnsupportedVersion.Code,
		kerr.StreamsInvalidTopology.Code, kerr.StreamsInvalidTopologyEpoch.Code, kerr.StreamsTopologyFenced.Code:
		kind = notice.GroupProtocolMismatch
	case kerr.FencedInstanceID.Code, kerr.UnreleasedInstanceID.Code:
		kind = notice.GroupMemberFenced
	case kerr.InvalidRegularExpression.Code:
		kind = notice.GroupPatternInvalid
	case kerr.InvalidRequest.Code, kerr.InvalidGroupID.Code, kerr.UnknownServerError.Code:
		kind = notice.GroupRequestRefused
	default:
		return
	}
	if m.instance != nil {
		attrs = append(attrs, "instance", *m.instance)
	}
	if m.message != nil {
		attrs = append(attrs, "message", notice.LogOnly(*m.message)) // it may name topics
	}
	c.report(kind, m.group, attrs...)
}

// reportPollTimeout recognizes the reason with which the Java client leaves after max.poll.interval.ms.
func reportPollTimeout(c *Call, q *kmsg.LeaveGroupRequest) {
	for _, m := range q.Members {
		if m.Reason != nil && strings.Contains(*m.Reason, meaning.TextPollTimeout) {
			c.report(notice.GroupMemberSlow, q.Group, "member", m.MemberID, "cause", "it left after max.poll.interval.ms")
			return
		}
	}
}

// reportCommit reports whether the error was worth a notice.
func reportCommit(c *Call, group, topic string, code int16) bool {
	switch code {
	case kerr.FencedInstanceID.Code:
		c.report(notice.GroupMemberFenced, group, "error", errorName(code))
	case kerr.UnknownMemberID.Code, kerr.IllegalGeneration.Code, kerr.GroupIDNotFound.Code, kerr.OffsetMetadataTooLarge.Code,
		kerr.InvalidCommitOffsetSize.Code, kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.UnknownServerError.Code:
		c.report(notice.GroupCommitRefused, group, "error", errorName(code), "topic", topic)
	default:
		return false
	}
	return true
}

// reportTxnCommit also reports a stale epoch: a consumer retries its commit, but a producer must abort its transaction.
func reportTxnCommit(c *Call, group, topic string, code int16) bool {
	if code != kerr.StaleMemberEpoch.Code {
		return reportCommit(c, group, topic, code)
	}
	c.report(notice.GroupCommitRefused, group, "error", errorName(code), "topic", topic)
	return true
}

func (t *Table) reportTransaction(c *Call, req kmsg.Request, response kmsg.Response) {
	switch res := response.(type) {
	case *kmsg.InitProducerIDResponse:
		if q := as[*kmsg.InitProducerIDRequest](req); res.ErrorCode == kerr.InvalidTransactionTimeout.Code && q.TransactionalID != nil {
			c.report(notice.TransactionTimeoutRefused, *q.TransactionalID,
				"timeout_ms", q.TransactionTimeoutMillis, "setting", t.setting("transaction.max.timeout.ms"))
		}
	case *kmsg.AddPartitionsToTxnResponse: // brokers, which verify for a producer, use another list
		if len(res.Topics) > 0 && len(res.Topics[0].Partitions) > 0 {
			reportUnknownTxn(c, as[*kmsg.AddPartitionsToTxnRequest](req).TransactionalID, res.Topics[0].Partitions[0].ErrorCode)
		}
	case *kmsg.AddOffsetsToTxnResponse:
		reportUnknownTxn(c, as[*kmsg.AddOffsetsToTxnRequest](req).TransactionalID, res.ErrorCode)
	case *kmsg.EndTxnResponse:
		reportUnknownTxn(c, as[*kmsg.EndTxnRequest](req).TransactionalID, res.ErrorCode)
	}
}

func reportUnknownTxn(c *Call, id string, code int16) {
	if code == kerr.InvalidProducerIDMapping.Code {
		c.report(notice.TransactionalIDExpired, id, "error", errorName(code), "setting", "transactional.id.expiration.ms")
	}
}

// setting returns key=value.
func (t *Table) setting(key string) string {
	value, _ := t.configs.Effective().Value(key)
	return key + "=" + value
}

// reportAppend looks at the error with which a partition refused a producer's batch.
func reportAppend(c *Call, r *partition.Replica, err error) {
	cause, cfg := err.Error(), r.Log().Config()
	if invalid, ok := errors.AsType[*batch.InvalidRecordError](err); ok && len(invalid.RecordErrors) > 0 {
		cause = invalid.RecordErrors[0].Message
	}
	var k notice.Kind
	var setting string
	switch kind(err) {
	case kerr.InvalidTimestamp:
		k, setting = notice.TimestampRefused, fmt.Sprintf("message.timestamp.after.max.ms=%d", cfg.TimestampAfterMaxMs)
		if cfg.TimestampBeforeMaxMs != math.MaxInt64 {
			setting += fmt.Sprintf(", message.timestamp.before.max.ms=%d", cfg.TimestampBeforeMaxMs)
		}
	case kerr.MessageTooLarge:
		k, setting = notice.BatchTooLarge, fmt.Sprintf("max.message.bytes=%d", cfg.MaxMessageBytes)
	case kerr.RecordListTooLarge:
		k, setting = notice.BatchTooLarge, fmt.Sprintf("segment.bytes=%d", cfg.SegmentBytes)
	case kerr.OutOfOrderSequenceNumber:
		k, setting = notice.ProducerStateLost, "producer.id.expiration.ms"
	case kerr.InvalidRecord:
		switch {
		case errors.Is(err, batch.ErrRecordTooLarge):
			k, setting = notice.BatchTooLarge, fmt.Sprintf("max.decompressed.message.bytes=%d", cfg.MaxDecompressedBytes)
		case errors.Is(err, batch.ErrMissingKey):
			k, setting = notice.UnkeyedRecords, "cleanup.policy"
		default:
			return
		}
	default:
		return
	}
	c.report(k, r.Topic(), "partition", r.ID(), "cause", cause, "setting", setting)
}

// reportOutOfRange looks at the error of a consumer's read. A client that falls behind retention skips records or stops.
func reportOutOfRange(c *Call, r *partition.Replica, err error) {
	if e, ok := errors.AsType[*storage.OutOfRangeError](err); ok {
		c.report(notice.OffsetOutOfRange, r.Topic(), "partition", r.ID(), "offset", e.Offset, "log_start", e.Start, "log_end", e.End)
	}
}

// reportThrottle leaves out short delays, which are how a quota normally works.
func reportThrottle(c *Call, ms int32) {
	if delay := time.Duration(ms) * time.Millisecond; delay >= time.Second {
		c.report(notice.ClientThrottled, c.Conn.Principal().Name+"/"+c.ClientID(), "api", kmsg.NameForKey(c.Header.Key), "delay", delay)
	}
}
