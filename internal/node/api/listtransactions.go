package api

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/pattern"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/txn"
)

// ListTransactions lists the transactional ids that this broker coordinates (API
// key 66), versions 0–2 (KIP-664).
//
//	v1  those that have been open for longer than a time (KIP-994)
//	v2  those that match a regular expression (KIP-1152)
//
// Not implemented: look-around and back references in the regular expression are
// refused with INVALID_REGULAR_EXPRESSION.
type ListTransactions struct {
	Txns  Transactions
	Clock clock.Clock
}

// matchTimeout limits the time for matching a pattern against all transactional ids.
const matchTimeout = 5 * time.Second

// Key is ListTransactions.
func (*ListTransactions) Key() kmsg.Key { return kmsg.ListTransactions }

// Handle passes the filters on.
func (h *ListTransactions) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ListTransactionsRequest](r)
	res := responseTo[*kmsg.ListTransactionsResponse](r)
	if len(req.StateFilters) > maxStateFilters {
		res.ErrorCode = kerr.InvalidRequest.Code
		return reply(res)
	}
	slices.Sort(req.ProducerIDFilters)
	f := txn.Filter{ProducerIDs: req.ProducerIDFilters, States: req.StateFilters, LongerThanMs: -1}
	if req.Version >= 1 {
		f.LongerThanMs = req.DurationFilterMillis
	}
	var re *regexp.Regexp
	if p := req.TransactionalIDPattern; req.Version >= 2 && p != nil && *p != "" {
		err := c.Conn.Reserve(pattern.MaxMemory)
		if err != nil {
			return wire.Fail{Err: err}
		}
		if re, err = pattern.Compile(*p); err != nil {
			res.ErrorCode = kerr.InvalidRegularExpression.Code
			return reply(res)
		}
	}
	list, err := h.Txns.List(ctx, &f)
	if err != nil {
		res.ErrorCode = err.Code
		return reply(res)
	}
	if re != nil { // here, since matching in the coordinator would hold up transactions
		ctx, cancel := clock.WithTimeout(ctx, h.Clock, matchTimeout)
		defer cancel()
		list = slices.DeleteFunc(list, func(t *txn.Txn) bool { return !pattern.Match(ctx, re, t.ID) })
		if ctx.Err() != nil {
			res.ErrorCode = kerr.RequestTimedOut.Code
			return reply(res)
		}
	}
	res.UnknownStateFilters = f.UnknownStates()
	for _, t := range list {
		row := kmsg.NewListTransactionsResponseTransactionState()
		row.TransactionalID, row.ProducerID, row.TransactionState = t.ID, t.ProducerID, t.Status.String()
		res.TransactionStates = append(res.TransactionStates, row)
	}
	return reply(res)
}
