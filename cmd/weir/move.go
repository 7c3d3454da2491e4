package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	adminmove "weir/internal/ops/admin/move"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/move"
)

func moveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "move",
		Short: "Move replicas to other brokers or disks, and watch or cancel moves",
		Long: `Moves replicas to other brokers or disks, on Weir or Apache Kafka. It also lists,
throttles and cancels the moves that other tools have started.`,
		Example: "  weir move partition orders-0 --to 1,2,4\n  weir move topic orders --from 3\n  weir move list",
	}
	cmd.AddCommand(movePartitionCommand(), moveTopicCommand(), moveLeaderCommand(),
		adminCommand(&cobra.Command{
			Use: "list", Aliases: []string{"ls"}, Args: arguments(0, 0),
			Short: "List all running moves with their progress",
		}, func(ctx context.Context, s *session, _ []string) error { return move.List(ctx, s) }),
		adminCommand(&cobra.Command{
			Use: "wait", Args: arguments(0, 0),
			Short: "Wait until nothing moves, and remove the throttles that weir move has set",
		}, func(ctx context.Context, s *session, _ []string) error { return move.Wait(ctx, s) }),
		throttleMovesCommand(), cancelMovesCommand())
	pointToTool(cmd, "reassign-partitions")
	return cmd
}

const movingHelp = `

A plan with warnings needs a yes or --yes. The command then waits for
the end, and removes the throttle. Ctrl-C takes back the moves that still run.`

func movePartitionCommand() *cobra.Command {
	return movingCommand(&cobra.Command{
		Use: "partition TOPIC-N", Short: "Move one partition to other brokers, or to another disk",
		Long: `Moves one partition. --to lists all its new replicas, with the leader first. With
--from, only the replica on that broker moves.` + movingHelp,
		Example: "  weir move partition orders-0 --to 1,2,4\n  weir move partition orders-0 --from 3 --to 4\n" +
			"  weir move partition orders-0 --from 4 --to-dir /data/weir",
	}, func(r *adminmove.Request, arg string) error {
		p, err := client.ParsePartition(arg)
		r.Topic, r.Partitions = p.Topic, []int32{p.Partition}
		return err
	})
}

func moveTopicCommand() *cobra.Command {
	return movingCommand(&cobra.Command{
		Use: "topic TOPIC", Short: "Move a topic, or its replicas on one broker",
		Long: `Moves the replicas of a topic that are outside the brokers of --to, or with --from
those on that broker. They are spread over racks, and evenly over the brokers.` + movingHelp,
		Example: "  weir move topic orders --to 4,5,6\n  weir move topic orders --from 3 --throttle 100MB/s\n" +
			"  weir move topic orders --from 4 --to-dir /data/weir",
	}, func(r *adminmove.Request, arg string) error {
		r.Topic = arg
		return nil
	})
}

// movingCommand completes a command whose argument says what moves.
func movingCommand(cmd *cobra.Command, parse func(r *adminmove.Request, arg string) error) *cobra.Command {
	var r adminmove.Request
	var noThrottle, noWait bool
	rate := amount.Bytes(balance.DefaultRate)
	f := cmd.Flags()
	f.Var((*brokerList)(&r.From), "from", "move only the replicas on these `brokers`")
	f.Var((*brokerList)(&r.To), "to", "the `brokers` to move to; with --from or --replicas, the default is any")
	f.StringVar(&r.Dir, "to-dir", "", "move to this log `directory` of the broker in --from")
	f.IntVar(&r.Replicas, "replicas", 0, "change the replication factor to this `number`")
	f.Var(&rate, "throttle", "what each broker may copy per second")
	f.BoolVar(&noThrottle, "no-throttle", false, "set no throttle, which needs no rights to configs")
	f.BoolVar(&noWait, "no-wait", false, "return once the moves have started")
	cmd.Args = cobra.MatchAll(arguments(1, 1), func(cmd *cobra.Command, args []string) error {
		switch {
		case f.Changed("replicas") && r.Replicas < 1:
			return errors.New("--replicas must be at least 1")
		case f.Changed("to-dir") && r.From == nil:
			return errors.New("--to-dir needs --from with the broker that has the directory")
		case r.From == nil && r.To == nil && r.Replicas == 0:
			return errors.New("say where to move with --to, or from where with --from")
		}
		return errors.Join(parse(&r, args[0]), checkThrottle(rate),
			rejectTogether(cmd, "to-dir", "to", "replicas"), rejectTogether(cmd, "throttle", "no-throttle"))
	})
	return askingCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		if !noThrottle {
			r.Rate = int64(rate)
		}
		return move.Start(ctx, s, r, !noWait)
	})
}

func moveLeaderCommand() *cobra.Command {
	var p client.Partition
	var broker int32
	cmd := &cobra.Command{
		Use: "leader TOPIC-N", Short: "Choose the leader of a partition",
		Long:    "Makes an in-sync replica the leader, and the preferred leader. Nothing is copied.",
		Example: "  weir move leader orders-0 --to 2",
		Args: cobra.MatchAll(arguments(1, 1), func(cmd *cobra.Command, args []string) (err error) {
			if !cmd.Flags().Changed("to") {
				return errors.New("it needs --to with the broker that is to lead")
			}
			p, err = client.ParsePartition(args[0])
			return err
		}),
	}
	cmd.Flags().Int32Var(&broker, "to", 0, "the `broker` that is to lead")
	return askingCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		return move.Lead(ctx, s, p, broker)
	})
}

func throttleMovesCommand() *cobra.Command {
	var rate amount.Bytes
	return askingCommand(&cobra.Command{
		Use: "throttle RATE", Short: "Change the throttle of all running moves",
		Long: `Changes what each broker may copy per second, for all running moves. It asks before it
replaces a rate that someone else has set, and puts that back when the moves have ended.`,
		Example: "  weir move throttle 200MB/s",
		Args: cobra.MatchAll(arguments(1, 1), func(_ *cobra.Command, args []string) error {
			if err := rate.Set(args[0]); err != nil {
				return err
			}
			return checkThrottle(rate)
		}),
	}, func(ctx context.Context, s *session, _ []string) error { return move.Throttle(ctx, s, int64(rate)) })
}

func cancelMovesCommand() *cobra.Command {
	var which move.Selection
	var all bool
	cmd := &cobra.Command{
		Use: "cancel [TOPIC-N...]", Short: "Take running moves back",
		Long: `Returns partitions to their old replicas, and discards the unfinished copies. It asks
first if a move belongs to a rebalance or a decommission, because that ends too, or if
a partition would fall below min.insync.replicas.`,
		Example: "  weir move cancel orders-0\n  weir move cancel --topic orders\n  weir move cancel --all",
		Args: func(cmd *cobra.Command, args []string) error {
			hasArgs, hasTopic := len(args) > 0, cmd.Flags().Changed("topic")
			if hasArgs && hasTopic || all == (hasArgs || hasTopic) {
				return errors.New("give exactly one of these: partitions such as orders-0, --topic, or --all")
			}
			for _, arg := range args {
				p, err := client.ParsePartition(arg)
				if err != nil {
					return err
				}
				which.Partitions = append(which.Partitions, p)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&which.Topic, "topic", "", "cancel the moves of this `topic`")
	cmd.Flags().BoolVar(&all, "all", false, "cancel all moves")
	return askingCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		return move.Cancel(ctx, s, which)
	})
}

func checkThrottle(rate amount.Bytes) error {
	if !rate.IsThrottle() {
		return errors.New("the throttle must be between 1B/s and 1PB/s")
	}
	return nil
}
