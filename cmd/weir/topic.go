package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/topic"
)

func topicCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "topic",
		Short:   "List, create, describe, change and delete topics",
		Long:    "Lists, creates, describes, changes and deletes topics. Names are exact, never patterns.",
		Example: "  weir topic create orders -p 6 -c retention.ms=7d\n  weir topic describe orders",
	}
	var all bool
	config := &cobra.Command{Use: "config TOPIC [KEY...]", Short: "Show a topic's settings that are not defaults, or the given ones", Args: arguments(1, -1)}
	config.Aliases = []string{"get"}
	config.Flags().BoolVarP(&all, "all", "a", false, "show the defaults too")
	cmd.AddCommand(
		listTopicsCommand(),
		createTopicCommand(),
		describeTopicCommand(),
		adminCommand(config, func(ctx context.Context, s *session, args []string) error {
			return topic.Config(ctx, s, args[0], args[1:], all)
		}),
		askingCommand(&cobra.Command{
			Use: "set TOPIC KEY=VALUE...", Short: "Change settings of a topic", Args: arguments(2, -1),
			Long:    "Changes settings of a topic. It asks first if a change can delete records.\n" + unitsHelp,
			Example: "  weir topic set orders retention.ms=30d retention.bytes=10GiB",
		}, func(ctx context.Context, s *session, args []string) error {
			return topic.Set(ctx, s, args[0], args[1:])
		}),
		askingCommand(&cobra.Command{Use: "unset TOPIC KEY...", Short: "Return settings of a topic to their defaults", Args: arguments(2, -1)},
			func(ctx context.Context, s *session, args []string) error {
				return topic.Unset(ctx, s, args[0], args[1:])
			}),
		addPartitionsCommand(), setReplicasCommand(), trimCommand(), emptyCommand(),
		askingCommand(protectionCommand("protect",
			"Protect topics from deletion, trimming and shorter retention", topic.Protect)),
		askingCommand(protectionCommand("unprotect",
			"Lift the protection of topics, or with --yes exempt prefixed or internal ones", topic.Unprotect)),
		adminCommand(&cobra.Command{
			Use: "protections", Short: "List the protected names and prefixes", Args: arguments(0, 0),
		}, func(ctx context.Context, s *session, _ []string) error { return topic.ListProtections(ctx, s) }),
		askingCommand(&cobra.Command{Use: "delete TOPIC...", Short: "Delete topics with all their records", Args: arguments(1, -1)}, topic.Delete),
	)
	for _, alias := range []*cobra.Command{produceCommand(), consumeCommand()} { // where users of other tools look for them
		alias.Hidden = true
		cmd.AddCommand(alias)
	}
	pointToTool(cmd, "topics")
	return cmd
}

func describeTopicCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe TOPIC...", Args: arguments(1, -1),
		Short: "Show a topic's leaders, replicas, offsets, settings, writers and readers",
	}
	showsUse := cmd.Flags().Bool("usage", false, "show the writers, readers and last use also without a terminal")
	return adminCommand(cmd, func(ctx context.Context, s *session, names []string) error {
		return topic.Describe(ctx, s, names, *showsUse)
	})
}

func listTopicsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the topics, or find the largest or the unused ones",
		Example: "  weir topic list --size\n  weir topic list --size --all --broker 2\n  weir topic list --unused 30d",
	}
	f := cmd.Flags()
	all := f.BoolP("all", "a", false, "list the internal topics too")
	bySize := f.Bool("size", false, "show the disk space of all replicas, largest first; remote storage is not counted")
	brokers := f.Int32Slice("broker", nil, "with --size: count only the replicas on the brokers with these `ids`")
	var unused amount.Span
	f.Var(&unused, "unused", "list only the topics that nobody has written or read for this `time`, such as 30d")
	cmd.Args = cobra.MatchAll(arguments(0, 0), func(cmd *cobra.Command, _ []string) error {
		if f.Changed("unused") && (unused < 1 || unused > amount.Century) {
			return errors.New("--unused is between a second and 100 years")
		}
		if *bySize {
			return refuseFlags(cmd, "does not go with --size", "unused")
		}
		return refuseFlags(cmd, "needs --size", "broker")
	})
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		if *bySize {
			return topic.ListSizes(ctx, s, *all, *brokers)
		}
		if unused > 0 {
			return topic.ListUnused(ctx, s, *all, unused.Duration())
		}
		return topic.List(ctx, s, *all)
	})
}

func protectionCommand(
	verb, summary string, run func(ctx context.Context, s *session, names, prefixes []string) error,
) (*cobra.Command, action) {
	var prefixes []string
	cmd := &cobra.Command{
		Use: verb + " [TOPIC...]", Short: summary,
		Example: fmt.Sprintf("  weir topic %[1]s orders\n  weir topic %[1]s --prefix billing.", verb),
		Args: func(_ *cobra.Command, names []string) error {
			if len(names)+len(prefixes) == 0 {
				return errors.New("give a topic or --prefix; weir topic protections lists what is protected")
			}
			return nil
		},
	}
	cmd.Flags().StringArrayVar(&prefixes, "prefix", nil, "all names that begin with this `text`; may be repeated")
	return cmd, func(ctx context.Context, s *session, names []string) error {
		return run(ctx, s, names, prefixes)
	}
}

func createTopicCommand() *cobra.Command {
	var n topic.New
	cmd := &cobra.Command{
		Use: "create NAME...", Short: "Create topics", Long: "Creates topics. " + unitsHelp,
		Example: "  weir topic create orders -p 6 -r 3 -c retention.ms=7d",
		Args: cobra.MatchAll(arguments(1, -1), func(cmd *cobra.Command, _ []string) error {
			given := cmd.Flags().Changed
			if given("partitions") && n.Partitions < 1 || (given("replicas") || given("replication-factor")) && n.Replicas < 1 {
				return errors.New("--partitions and --replicas are 1 or more")
			}
			return nil
		}),
	}
	f := cmd.Flags()
	f.Int32VarP(&n.Partitions, "partitions", "p", 0, "the `number` of partitions (default: the brokers' num.partitions)")
	f.Int16VarP(&n.Replicas, "replicas", "r", 0,
		"the `number` of replicas of each partition (default: default.replication.factor if it is set, or up to 3)")
	f.Var(f.Lookup("replicas").Value, "replication-factor", "Apache Kafka's name for --replicas")
	f.Lookup("replication-factor").Hidden = true
	f.StringArrayVarP(&n.Settings, "config", "c", nil, "a setting, as `key=value`; may be repeated")
	f.BoolVar(&n.IfNotExists, "if-not-exists", false, "leave a topic that exists as it is, without an error")
	return askingCommand(cmd, func(ctx context.Context, s *session, names []string) error {
		n.Partitions, n.Replicas = cmp.Or(n.Partitions, -1), cmp.Or(n.Replicas, -1)
		return topic.Create(ctx, s, names, n)
	})
}

func addPartitionsCommand() *cobra.Command {
	var count int64
	var leaveGroups bool
	cmd := askingCommand(&cobra.Command{
		Use: "add-partitions TOPIC NUMBER", Short: "Add a number of partitions to a topic",
		Long: "Adds partitions to a topic. Its groups without members get offset 0 there, so that they skip no records.",
		Args: cobra.MatchAll(arguments(2, 2), func(_ *cobra.Command, args []string) (err error) {
			if count, err = strconv.ParseInt(args[1], 10, 32); err != nil || count < 1 {
				return fmt.Errorf("the number of partitions to add is 1 or more, not %.40q", args[1])
			}
			return nil
		}),
	}, func(ctx context.Context, s *session, args []string) error {
		return topic.AddPartitions(ctx, s, args[0], int32(count), leaveGroups)
	})
	cmd.Flags().BoolVar(&leaveGroups, "leave-groups", false,
		"commit no offsets for stopped groups; Weir's coordinator still starts them at offset 0")
	return cmd
}

func addPartitionsFlag(cmd *cobra.Command, ids *[]int32) {
	cmd.Flags().Int32SliceVarP(ids, "partitions", "p", nil, "only the partitions with these `numbers`, such as 0,2")
}

// parseTimeFlag returns nil for a flag that was not given.
func parseTimeFlag(cmd *cobra.Command, flag string, now time.Time) (*time.Time, error) {
	if !cmd.Flags().Changed(flag) {
		return nil, nil
	}
	at, err := amount.Time(cmd.Flag(flag).Value.String(), now)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	if doubt := amount.CheckFuture(cmd.Flag(flag).Value.String(), now); doubt != nil {
		cmd.PrintErrln("hint:", doubt)
	}
	return &at, nil
}

func trimCommand() *cobra.Command {
	var before reader.Position
	var ids []int32
	cmd := &cobra.Command{
		Use: "trim TOPIC", Short: "Delete a topic's records before a time or an offset",
		Long:    "Deletes the records before an offset, or before the first record of a time or later.\n\n" + timeHelp,
		Example: "  weir topic trim orders --before 7d\n  weir topic trim orders --offset 1000 -p 3",
		Args: cobra.MatchAll(arguments(1, 1), func(cmd *cobra.Command, _ []string) (err error) {
			switch {
			case cmd.Flags().Changed("before") == cmd.Flags().Changed("offset"):
				return errors.New("give either --before or --offset; weir topic empty deletes all records")
			case before.Offset < 0 || before.Offset == math.MaxInt64:
				return errors.New("--offset is an offset within the partition; weir topic empty deletes all records")
			}
			if err := amount.CheckFuture(cmd.Flag("before").Value.String(), time.Now()); err != nil {
				return fmt.Errorf("--before: %w", err)
			}
			before.Time, err = parseTimeFlag(cmd, "before", time.Now())
			return err
		}),
	}
	cmd.Flags().String("before", "", "keep the records from this `time` on")
	cmd.Flags().Int64Var(&before.Offset, "offset", 0, "keep the records from this `offset` on")
	addPartitionsFlag(cmd, &ids)
	return askingCommand(cmd, func(ctx context.Context, s *session, args []string) error {
		return topic.Trim(ctx, s, args[0], ids, before)
	})
}

func emptyCommand() *cobra.Command {
	var ids []int32
	cmd := &cobra.Command{Use: "empty TOPIC", Short: "Delete all records of a topic, and keep the topic", Args: arguments(1, 1)}
	addPartitionsFlag(cmd, &ids)
	return askingCommand(cmd, func(ctx context.Context, s *session, args []string) error {
		return topic.Trim(ctx, s, args[0], ids, reader.Position{Offset: math.MaxInt64})
	})
}
