package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Listed is a transactional id as its coordinator lists it.
type Listed struct {
	kmsg.ListTransactionsResponseTransactionState
	Coordinator int32
}

// IsOpen reports whether the id has a transaction that its coordinator has not completed.
func (l Listed) IsOpen() bool { return slices.Contains(openStates, l.TransactionState) }

// List asks every broker for the transactions that it coordinates. With an error it returns those of the other brokers.
func List(ctx context.Context, c *client.Client, req *kmsg.ListTransactionsRequest) ([]Listed, error) {
	var out []Listed
	var failure error
	for _, shard := range c.SendSharded(ctx, "listTransactions", req) {
		if shard.Err != nil {
			failure = cmp.Or(failure, shard.Err)
			continue
		}
		resp := shard.Resp.(*kmsg.ListTransactionsResponse)
		failure = cmp.Or(failure, client.Refused(resp.ErrorCode, nil))
		for _, t := range resp.TransactionStates {
			out = append(out, Listed{t, shard.Meta.NodeID})
		}
	}
	slices.SortFunc(out, func(a, b Listed) int { return cmp.Compare(a.TransactionalID, b.TransactionalID) })
	return out, failure
}

// Describe asks the coordinators for transactions; ids that they do not know are missing.
func Describe(ctx context.Context, c *client.Client, ids []string) (map[string]kmsg.DescribeTransactionsResponseTransactionState, error) {
	out := map[string]kmsg.DescribeTransactionsResponseTransactionState{}
	if len(ids) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = ids
	resp, err := client.Send[*kmsg.DescribeTransactionsResponse](ctx, c, "describeTransactions", req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.TransactionStates {
		err := client.Refused(t.ErrorCode, nil)
		if errors.Is(err, kerr.TransactionalIDNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.TransactionalID, err)
		}
		out[t.TransactionalID] = t
	}
	return out, nil
}
