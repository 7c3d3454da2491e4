package transactions

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/cli"
)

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
	found, err := txn.List(ctx, c, req)
	err = failed("Failed to list transactions", err)
	if len(found) == 0 && err != nil {
		return err
	}
	t := cli.Table{Columns: []string{"transactionalId", "coordinator", "producerId", "transactionState"}}
	for _, l := range found {
		t.Add(l.TransactionalID, l.Coordinator, l.ProducerID, l.TransactionState)
	}
	titles := []string{"TransactionalId", "Coordinator", "ProducerId", "TransactionState"}
	return cmp.Or(e.ShowOrTabulate(p.Output, titles, t), err)
}

func describe(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	id := p.Value("transactional-id")
	states, err := txn.Describe(ctx, c, []string{id})
	if err != nil {
		return err
	}
	s, ok := states[id]
	if !ok {
		return cli.Failf("Failed to describe transaction state of transactional-id `%s`: DescribeTransactions request for transactionalId `%s` "+
			"failed because the ID could not be found", id, id)
	}
	at, err := c.Coordinator(ctx, client.TransactionCoordinator, id)
	if err != nil {
		return err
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

func describeProducers(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	at := client.Partition{Topic: p.Value("topic"), Partition: p.Number("partition")}
	broker := int32(-1)
	if p.Has("broker-id") {
		broker = p.Number("broker-id")
	}
	found, err := txn.Producers(ctx, c, broker, []client.Partition{at})
	if err != nil {
		who := "leader"
		if broker >= 0 {
			who = fmt.Sprintf("broker %d", broker)
		}
		return failed(fmt.Sprintf("Failed to describe producers for partition %s on %s", at, who), err)
	}
	t := cli.Table{Columns: []string{"producerId", "producerEpoch", "latestCoordinatorEpoch", "lastSequence", "lastTimestamp", "currentTransactionStartOffset"}}
	for _, one := range found[at] {
		var start any
		if one.CurrentTxnStartOffset >= 0 {
			start = one.CurrentTxnStartOffset
		}
		t.Add(one.ProducerID, one.ProducerEpoch, one.CoordinatorEpoch, one.LastSequence, one.LastTimestamp, start)
	}
	return e.ShowOrTabulate(p.Output, []string{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"}, t)
}
