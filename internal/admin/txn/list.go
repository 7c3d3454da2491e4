package transactions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// listed is a transactional id as its coordinator lists it.
type listed struct {
	kmsg.ListTransactionsResponseTransactionState
	coordinator int32
}

// all asks every broker for the transactions that it coordinates. With an error it returns those of the other brokers.
func all(ctx context.Context, c *client.Client, req *kmsg.ListTransactionsRequest) ([]listed, error) {
	var out []listed
	var failure error
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			failure = cmp.Or(failure, c.Explain("listTransactions", shard.Err))
			continue
		}
		resp := shard.Resp.(*kmsg.ListTransactionsResponse)
		failure = cmp.Or(failure, client.Refused(resp.ErrorCode, nil))
		for _, t := range resp.TransactionStates {
			out = append(out, listed{t, shard.Meta.NodeID})
		}
	}
	slices.SortFunc(out, func(a, b listed) int { return cmp.Compare(a.TransactionalID, b.TransactionalID) })
	return out, failure
}

// failed says what could not be done, and why.
func failed(what string, err error) error {
	return cli.Wrap(what+": ", err)
}

func list(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	req := kmsg.NewPtrListTransactionsRequest()
	req.DurationFilterMillis = -1
	if p.Has("duration-filter") {
		req.DurationFilterMillis = p.Long("duration-filter")
	}
	if p.Has("transactional-id-pattern") {
		req.TransactionalIDPattern = kmsg.StringPtr(p.Value("transactional-id-pattern"))
	}
	found, err := all(ctx, c, req)
	if err != nil {
		return failed("Failed to list transactions", err)
	}
	t := cli.Table{Columns: []string{"transactionalId", "coordinator", "producerId", "transactionState"}}
	for _, l := range found {
		t.Add(l.TransactionalID, l.coordinator, l.ProducerID, l.TransactionState)
	}
	return e.ShowOrTabulate(p.Output, []string{"TransactionalId", "Coordinator", "ProducerId", "TransactionState"}, t)
}

// state asks the coordinators for transactions; ids that they do not know are missing.
func state(ctx context.Context, c *client.Client, ids []string) (map[string]kmsg.DescribeTransactionsResponseTransactionState, error) {
	out := map[string]kmsg.DescribeTransactionsResponseTransactionState{}
	if len(ids) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = ids
	resp, err := client.Ask[*kmsg.DescribeTransactionsResponse](ctx, c, "describeTransactions", req)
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

func describe(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	id := p.Value("transactional-id")
	states, err := state(ctx, c, []string{id})
	if err != nil {
		return err
	}
	s, ok := states[id]
	if !ok {
		return cli.Failf("Failed to describe transaction state of transactional-id `%s`: DescribeTransactions request for transactionalId `%s` "+
			"failed because the ID could not be found", id, id)
	}
	at := c.Admin.FindTxnCoordinators(ctx, id)[id]
	if at.Err != nil {
		return c.Explain("findCoordinator", at.Err)
	}
	var started, lasts any
	if s.StartTimestamp >= 0 {
		started, lasts = s.StartTimestamp, time.Now().UnixMilli()-s.StartTimestamp
	}
	var partitions []string
	for _, t := range s.Topics {
		for _, n := range t.Partitions {
			partitions = append(partitions, fmt.Sprintf("%s-%d", t.Topic, n))
		}
	}
	t := cli.Table{Columns: []string{
		"coordinatorId", "transactionalId", "producerId", "producerEpoch", "transactionState", "transactionTimeoutMs", "currentTransactionStartTimeMs",
		"transactionDurationMs", "topicPartitions",
	}}
	t.Add(at.NodeID, id, s.ProducerID, s.ProducerEpoch, s.State, s.TimeoutMillis, started, lasts, strings.Join(partitions, ","))
	return e.ShowOrTabulate(p.Output, []string{
		"CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs", "CurrentTransactionStartTimeMs",
		"TransactionDurationMs", "TopicPartitions",
	}, t)
}
