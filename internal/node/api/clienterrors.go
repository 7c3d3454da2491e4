package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/software"
)

// This file counts the errors that have no notice of their own, so that the doctor can name whoever keeps getting them.

// reportsOwnErrors reports whether a node or one of Weir's commands has sent the request.
func (c *Call) reportsOwnErrors() bool {
	return c.fromFollower || c.Conn.HasNodeClientID() || c.Conn.Quirks().Has(software.ReportsOwnErrors)
}

// maxMissingTopics bounds the notices that one request causes.
const maxMissingTopics = 10

// reportMissingTopics names the topics that a client waits for. A producer sends no other request until they exist.
func reportMissingTopics(c *Call, req *kmsg.MetadataRequest, res *kmsg.MetadataResponse) {
	if c.reportsOwnErrors() && !req.AllowAutoTopicCreation {
		return
	}
	reported := 0
	for i := 0; i < len(res.Topics) && reported < maxMissingTopics; i++ {
		t := &res.Topics[i]
		missing := t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.InvalidTopicException.Code
		if missing && t.Topic != nil && !t.IsInternal {
			c.report(notice.TopicMissing, *t.Topic, "error", errorName(t.ErrorCode),
				"allows_creation", req.AllowAutoTopicCreation)
			reported++
		}
	}
}

// reportOtherError counts a refusal for the request's transactional id, or else for its client.
func (t *Table) reportOtherError(c *Call, req kmsg.Request, response any) {
	if c.reported || c.client != nil || c.reportsOwnErrors() {
		return
	}
	key := kmsg.Key(req.Key())
	var fault int16
	t.errorCodes.Visit(response, func(code int16) {
		if fault == 0 && isClientFault(key, code) {
			fault = code
		}
	})
	if fault == 0 {
		return
	}
	kind, subject := notice.TransactionError, findTransactionalID(req)
	if subject == "" {
		kind, subject = notice.ClientError, c.shortClientID()+"@"+c.Conn.Address()
	}
	c.report(kind, subject, "error", errorName(fault), "api", key.Name())
}

// isClientFault reports whether an error lasts until somebody changes the application or its settings.
func isClientFault(key kmsg.Key, code int16) bool {
	if key == kmsg.ApiVersions || key == kmsg.PushTelemetry { // their errors are a negotiation
		return false
	}
	switch err := kerr.TypedErrorForCode(code); err {
	case kerr.CorruptMessage, kerr.UnknownTopicOrPartition:
		return key == kmsg.Produce
	case kerr.InvalidPartitions:
		return key != kmsg.CreatePartitions // the topic has enough already
	case kerr.MemberIDRequired, kerr.RebalanceInProgress, kerr.UnknownMemberID, kerr.IllegalGeneration,
		kerr.FencedMemberEpoch, kerr.StaleMemberEpoch, kerr.FencedLeaderEpoch, kerr.ConcurrentTransactions,
		kerr.OperationNotAttempted, kerr.DuplicateSequenceNumber, kerr.RebootstrapRequired:
		return false // steps of the protocols
	case kerr.TopicAlreadyExists, kerr.GroupIDNotFound, kerr.TransactionalIDNotFound, kerr.ResourceNotFound,
		kerr.ElectionNotNeeded, kerr.NoReassignmentInProgress, kerr.SecurityDisabled, kerr.DelegationTokenAuthDisabled,
		kerr.NonEmptyGroup, kerr.GroupSubscribedToTopic:
		return false // how tools learn what exists
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed:
		return false // the authorizer reports them
	default:
		return !err.Retriable
	}
}

// findTransactionalID returns "" for a request without one.
func findTransactionalID(req kmsg.Request) string {
	var id *string
	switch q := req.(type) {
	case *kmsg.ProduceRequest:
		id = q.TransactionID
	case *kmsg.InitProducerIDRequest:
		id = q.TransactionalID
	case *kmsg.AddPartitionsToTxnRequest:
		id = &q.TransactionalID
	case *kmsg.AddOffsetsToTxnRequest:
		id = &q.TransactionalID
	case *kmsg.TxnOffsetCommitRequest:
		id = &q.TransactionalID
	case *kmsg.EndTxnRequest:
		id = &q.TransactionalID
	}
	if id == nil {
		return ""
	}
	return *id
}
