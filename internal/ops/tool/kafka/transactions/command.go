// Package transactions is the command kafka-transactions: what producers have open, and a way out for what hangs.
//
//	command.go    sub-commands and their flags
//	list.go       list and describe: what coordinators know; describe-producers: what a leader knows
//	hanging.go    find-hanging: what is open on a partition and unknown to its coordinator
//	abort.go      abort
package transactions

import (
	"context"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/cli"
)

func syntax() *cli.Argparse {
	topic := cli.Flag{Long: "topic", Value: "TOPIC", Help: "the topic"}
	partition := cli.Flag{Long: "partition", Value: "PARTITION", Number: true, Help: "number of the partition"}
	needed := func(f cli.Flag) cli.Flag { f.Required = true; return f }
	return &cli.Argparse{
		Prog:     "kafka-transactions.sh",
		About:    "Shows the transactions of producers, finds those that hang, and ends them.",
		Versions: true,
		Flags: []cli.Flag{
			{Long: "command-config", Value: "FILE", Help: "settings of the client, for example for TLS and SASL"},
			{Long: "bootstrap-server", Value: "host:port", Required: true, Help: "brokers to connect to"},
		},
		Commands: []cli.Sub{
			{Name: "list", About: "List transactional ids and their state.", Flags: []cli.Flag{
				{Long: "duration-filter", Value: "DURATION_FILTER", Kind: cli.Long, Help: "only transactions that have been open for longer than so many milliseconds"},
				{Long: "transactional-id-pattern", Value: "TRANSACTIONAL_ID_PATTERN", Help: "only ids that match this regular expression"},
				cli.OutputFlag,
			}},
			{Name: "describe", About: "Show the transaction of a transactional id.", Flags: []cli.Flag{
				{Long: "transactional-id", Value: "TRANSACTIONAL_ID", Required: true, Help: "the id that a producer has in its settings"},
				cli.OutputFlag,
			}},
			{Name: "describe-producers", About: "Show the producers that a partition remembers, and what they have open.", Flags: []cli.Flag{
				{Long: "broker-id", Value: "BROKER_ID", Number: true, Help: "ask this replica instead of the leader"},
				needed(topic), needed(partition), cli.OutputFlag,
			}},
			{Name: "abort", About: "Abort a hanging transaction, so that read_committed consumers can continue. Takes the values that find-hanging shows.", Flags: []cli.Flag{
				needed(topic), needed(partition),
				{Long: "start-offset", Value: "START_OFFSET", Kind: cli.Long, Help: "where the transaction begins on the partition"},
				{Long: "producer-id", Value: "PRODUCER_ID", Kind: cli.Long, Help: "instead of --start-offset, with --producer-epoch and --coordinator-epoch"},
				{Long: "producer-epoch", Value: "PRODUCER_EPOCH", Number: true, Help: "the producer's epoch"},
				{Long: "coordinator-epoch", Value: "COORDINATOR_EPOCH", Number: true, Help: "the epoch of the transaction's coordinator"},
			}},
			{Name: "find-hanging", About: "Find transactions that are open on a partition and that no coordinator will end.", Flags: []cli.Flag{
				{Long: "broker-id", Value: "BROKER_ID", Number: true, Help: "check the partitions of this broker"},
				{Long: "max-transaction-timeout", Value: "MAX_TRANSACTION_TIMEOUT", Number: true, Help: "minutes that a transaction may last, 15 without this flag: that of transaction.max.timeout.ms"},
				topic, partition, cli.OutputFlag,
			}},
			{Name: "forceTerminateTransaction", About: "Abort the transaction of a transactional id and fence its producer.", Flags: []cli.Flag{
				{Long: "transactionalId", Value: "TRANSACTIONALID", Required: true, Help: "the id that a producer has in its settings"},
			}},
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 list",
			"--bootstrap-server 127.0.0.1:9092 find-hanging --broker-id 1",
			"--bootstrap-server 127.0.0.1:9092 abort --topic orders --partition 0 --start-offset 4711",
		},
	}
}

// Command is kafka-transactions.
func Command() cli.Command {
	return cli.Command{Name: "transactions", About: "Transactions: list, describe, find and end those that hang", Syntax: syntax(), Run: run}
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	s := syntax()
	p, err := s.Parse(e, args)
	if err != nil {
		return err
	}
	if err := together(s, p); err != nil {
		return err
	}
	c, err := client.ConnectTo(e, p)
	if err != nil {
		return err
	}
	defer c.Close()
	switch p.Command {
	case "list":
		return list(ctx, e, c, p)
	case "describe":
		return describe(ctx, e, c, p)
	case "describe-producers":
		return describeProducers(ctx, e, c, p)
	case "abort":
		return abort(ctx, c, p)
	case "find-hanging":
		return findHanging(ctx, e, c, p)
	}
	return txn.Terminate(ctx, c, p.Value("transactionalId"))
}
