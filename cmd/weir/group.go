package main

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/group"
)

func groupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "group",
		Short:   "List, describe, move and delete groups of every type",
		Example: "  weir group describe billing\n  weir group seek billing 1h",
	}
	cmd.AddCommand(
		listGroupsCommand(),
		describeGroupsCommand(),
		seekCommand(),
		skipCommand(),
		deleteGroupsCommand(),
	)
	pointToTool(cmd, "consumer-groups")
	return cmd
}

const lagTimeHelp = `BEHIND is the age of the first unread record. LOSES RECORDS IN is the time until retention may
delete that record. These columns appear at a terminal or with --time, and need READ on the topics.
With --time, reading the records may use up a fetch quota that applications share.`

func addTimeFlag(cmd *cobra.Command, o *group.Options) {
	cmd.Long = cmd.Short + ".\n\n" + lagTimeHelp
	cmd.Flags().BoolVar(&o.Times, "time", false, "show the lag in time in any output; wait up to 15 s")
}

func listGroupsCommand() *cobra.Command {
	var o group.Options
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the groups with their lag", Args: arguments(0, 0),
	}
	addTimeFlag(cmd, &o)
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error { return o.List(ctx, s) })
}

func describeGroupsCommand() *cobra.Command {
	var o group.Options
	cmd := &cobra.Command{
		Use: "describe GROUP...", Args: arguments(1, -1),
		Short: "Show a group's members, and its lag in every partition",
	}
	addTimeFlag(cmd, &o)
	return adminCommand(cmd, func(ctx context.Context, s *session, ids []string) error {
		return o.Describe(ctx, s, ids)
	})
}

func seekCommand() *cobra.Command {
	var m group.Move
	var offset, shift int64
	cmd := &cobra.Command{
		Use: "seek GROUP [start|end|TIME]", Aliases: []string{"reset"}, Short: "Move the offsets of a group",
		Long: `Shows the new offsets of a group, asks, and stores exactly those. Running
consumers continue there without a restart. The members of a share group or a
Kafka Streams application must be stopped first.

` + timeHelp,
		Example: `  weir group seek billing start
  weir group seek billing 2026-01-31T14:00:00Z --topic orders
  weir group seek billing --shift 1 --topic orders:3 --yes`,
	}
	cmd.Args = cobra.MatchAll(arguments(1, 2), func(cmd *cobra.Command, args []string) error {
		m.Offset, m.Shift = optional(cmd, "offset", offset), optional(cmd, "shift", shift)
		if len(args) == 2 {
			m.To = args[1]
		}
		switch given := slices.DeleteFunc([]bool{len(args) == 2, m.Offset != nil, m.Shift != nil}, func(is bool) bool { return !is }); {
		case len(given) != 1:
			return errors.New("give exactly one position: start, end, a time, --offset or --shift")
		case offset < 0:
			return errors.New("--offset is 0 or more")
		}
		return nil
	})
	cmd.Flags().Int64Var(&offset, "offset", 0, "move to this `offset` in each partition")
	cmd.Flags().Int64Var(&shift, "shift", 0, "move by this `number` of offsets; a negative one moves back")
	cmd.Flags().StringArrayVarP(&m.Topics, "topic", "t", nil, "only this `topic`, or its partitions as in orders:0,2; may be repeated")
	return askingCommand(cmd, func(ctx context.Context, s *session, args []string) error { return group.Seek(ctx, s, args[0], m) })
}

func skipCommand() *cobra.Command {
	var k group.Skipping
	var last int64
	cmd := &cobra.Command{
		Use: "skip GROUP", Short: "Move a group past the record at which it is stuck, and keep a copy",
		Long: `Copies the group's next record to a topic, and then moves the group past it.
Running consumers join again, and continue after it.

Consumers usually commit after several records, so the one that fails may come
later. Name its offset then, and all records up to it are copied and skipped.`,
		Example: `  weir group skip billing
  weir group skip billing --topic orders:3 --offset 1207`,
	}
	cmd.Args = cobra.MatchAll(arguments(1, 1), func(cmd *cobra.Command, _ []string) error {
		k.Last = optional(cmd, "offset", last)
		if last < 0 {
			return errors.New("--offset is 0 or more")
		}
		return nil
	})
	f := cmd.Flags()
	f.StringVarP(&k.Partition, "topic", "t", "", "the `partition`, as in orders:3, if several have unread records")
	f.Int64Var(&last, "offset", 0, "skip the records up to and including this `offset`")
	f.StringVar(&k.KeepIn, "keep-in", "", "the `topic` for the copies, which is created if needed (default dlq.GROUP)")
	return askingCommand(cmd, func(ctx context.Context, s *session, args []string) error {
		return group.Skip(ctx, s, args[0], k)
	})
}

func deleteGroupsCommand() *cobra.Command {
	var abandoned group.Abandoned
	var unused amount.Span
	cmd := &cobra.Command{
		Use: "delete GROUP...", Short: "Delete groups without members, and their offsets",
		Long: `Shows groups without members, asks, and deletes them with their offsets.

Instead of naming the groups, you can select abandoned ones with both --match and --unused.
A group that has had a member or a commit within that time is kept. This needs READ on the
topic __consumer_offsets. You can interrupt the command, and run it again.`,
		Example: `  weir group delete billing
  weir group delete --match 'reply-.*' --unused 1d --dry-run`,
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		hasMatch, hasUnused := cmd.Flags().Changed("match"), cmd.Flags().Changed("unused")
		switch {
		case !hasMatch && !hasUnused:
			return arguments(1, -1)(cmd, args)
		case !hasMatch || !hasUnused || len(args) > 0:
			return errors.New("give either the names of groups, or both --match and --unused")
		case unused < 1 || unused > amount.Century:
			return errors.New("--unused is between a second and 100 years")
		}
		abandoned.Unused = unused.Duration()
		return nil
	}
	cmd.Flags().StringVar(&abandoned.Match, "match", "", "select the groups whose whole id matches this `regexp`")
	cmd.Flags().Var(&unused, "unused", "select only groups without a member or a commit for this `time`, such as 1d")
	return askingCommand(cmd, func(ctx context.Context, s *session, args []string) error {
		if len(args) > 0 {
			return group.Delete(ctx, s, args)
		}
		return abandoned.Delete(ctx, s)
	})
}
