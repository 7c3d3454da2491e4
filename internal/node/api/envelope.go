package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/quorum"
)

// Envelope serves what brokers forward for their clients (API key 58, KIP-590),
// version 0, on controller listeners: the request inside is executed as if its
// client had sent it, and its answer goes back inside the Envelope's. A
// controller that is not active answers NOT_CONTROLLER, and the broker looks for
// the one that is.
type Envelope struct{ table *Table }

// Bind tells which table executes the requests inside; it is called once, when the table is made.
func (h *Envelope) Bind(t *Table) { h.table = t }

// Key is Envelope.
func (*Envelope) Key() kmsg.Key { return kmsg.Envelope }

// Handle opens the envelope, has the request executed and wraps the answer.
func (h *Envelope) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	env := as[*kmsg.EnvelopeRequest](r)
	res := responseTo[*kmsg.EnvelopeResponse](r)
	header, req, from, refused := quorum.OpenEnvelope(env)
	if refused == nil && h.table.handlers[header.Key] == nil {
		refused = kerr.UnsupportedVersion // the broker tells its client that the cluster does not serve this
	}
	if refused != nil {
		res.ErrorCode = refused.Code
		return reply(res)
	}
	client := &acl.Subject{Principal: from.Principal, Host: hostOf(from.Host)}
	inner := &Call{Conn: c.Conn, Header: header, Body: env.RequestData, changes: c.changes, authorizer: c.authorizer, client: client}
	answer := h.table.serve(ctx, inner, req)
	m, ok := answer.(wire.Message)
	switch {
	case !ok:
		return answer
	case tellsNotController(m.Response):
		res.ErrorCode = kerr.NotController.Code
	default:
		if err := c.reserveRow(m.Response); err != nil {
			return wire.Fail{Err: err}
		}
		frame := wire.AppendResponse(nil, header, m.Response)
		if frame == nil {
			return wire.Fail{Err: wire.ErrLongString}
		}
		res.ResponseData = frame[4:] // without the size
	}
	return reply(res)
}

// tellsNotController tells whether an answer says in any row that its sender is
// not the active controller (AbstractResponse.errorCounts).
func tellsNotController(res kmsg.Response) bool {
	is := kerr.NotController.Code
	switch r := res.(type) {
	case *kmsg.CreateTopicsResponse:
		return anyRow(r.Topics, func(x kmsg.CreateTopicsResponseTopic) bool { return x.ErrorCode == is })
	case *kmsg.DeleteTopicsResponse:
		return anyRow(r.Topics, func(x kmsg.DeleteTopicsResponseTopic) bool { return x.ErrorCode == is })
	case *kmsg.CreatePartitionsResponse:
		return anyRow(r.Topics, func(x kmsg.CreatePartitionsResponseTopic) bool { return x.ErrorCode == is })
	case *kmsg.AlterConfigsResponse:
		return anyRow(r.Resources, func(x kmsg.AlterConfigsResponseResource) bool { return x.ErrorCode == is })
	case *kmsg.IncrementalAlterConfigsResponse:
		return anyRow(r.Resources, func(x kmsg.IncrementalAlterConfigsResponseResource) bool { return x.ErrorCode == is })
	case *kmsg.UpdateFeaturesResponse:
		return r.ErrorCode == is
	case *kmsg.ElectLeadersResponse:
		return r.ErrorCode == is
	case *kmsg.UnregisterBrokerResponse:
		return r.ErrorCode == is
	case *kmsg.UnregisterControllerResponse:
		return r.ErrorCode == is
	case *kmsg.AlterPartitionAssignmentsResponse:
		return r.ErrorCode == is
	case *kmsg.ListPartitionReassignmentsResponse:
		return r.ErrorCode == is
	case *kmsg.CreateACLsResponse:
		return anyRow(r.Results, func(x kmsg.CreateACLsResponseResult) bool { return x.ErrorCode == is })
	case *kmsg.DeleteACLsResponse:
		return anyRow(r.Results, func(x kmsg.DeleteACLsResponseResult) bool { return x.ErrorCode == is })
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		return anyRow(r.Results, func(x kmsg.AlterUserSCRAMCredentialsResponseResult) bool { return x.ErrorCode == is })
	case *kmsg.AlterClientQuotasResponse:
		return anyRow(r.Entries, func(x kmsg.AlterClientQuotasResponseEntry) bool { return x.ErrorCode == is })
	case *kmsg.CreateDelegationTokenResponse:
		return r.ErrorCode == is
	case *kmsg.RenewDelegationTokenResponse:
		return r.ErrorCode == is
	case *kmsg.ExpireDelegationTokenResponse:
		return r.ErrorCode == is
	}
	return false
}

func anyRow[T any](rows []T, is func(T) bool) bool {
	for _, x := range rows {
		if is(x) {
			return true
		}
	}
	return false
}
