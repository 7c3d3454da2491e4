package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/topic"
)

type session = topic.Session

// addShortCommands adds Weir's own commands for everyday work. weir cluster keeps the sub-commands of Apache Kafka's tool.
func addShortCommands(root *cobra.Command) {
	root.AddCommand(produceCommand(), consumeCommand(), topicCommand(), groupCommand(), schemaCommand())
	root.AddCommand(copyCommand(), userCommand(), aclCommand(), quotaCommand())
	for _, cmd := range root.Commands() {
		if cmd.Name() == "cluster" {
			cmd.Long = cmd.Short + "."
			cmd.Example = "  weir cluster info\n  weir cluster health\n  weir cluster set message.max.bytes=2MiB"
			cmd.AddCommand(clusterCommands()...)
			listBothKinds(cmd)
		}
	}
}

// toShortCommand turns "topics list" into "topic list". A line with a flag that the short command lacks stays with Apache
// Kafka's tool, which does nothing without such a flag.
func toShortCommand(args []string) []string {
	if len(args) < 2 || strings.HasPrefix(args[1], "-") {
		return args
	}
	build, ok := map[string]func() *cobra.Command{
		"topics": topicCommand, "groups": groupCommand, "consumer-groups": groupCommand, "acls": aclCommand,
	}[args[0]]
	if !ok {
		return args
	}
	parent := build()
	if sub, rest, err := parent.Find(args[1:]); err != nil || sub == parent || sub.ParseFlags(rest) != nil {
		return args
	}
	return slices.Concat([]string{parent.Name()}, args[1:])
}

// pointToTool explains a flag of Apache Kafka's tool that was given to the short command with a similar name.
func pointToTool(parent *cobra.Command, tool string) {
	parent.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		flag, unknown := unknownLongFlag(err)
		if cmd != parent || !unknown || cmd.Flags().NArg() > 0 {
			return hintAtFlag(cmd, err)
		}
		return fmt.Errorf("%w\nhint: %s takes a command first, such as list; weir %s takes flags such as --%s",
			err, parent.CommandPath(), tool, cli.HideSecret(flag))
	})
}

// arguments checks the number of arguments; most is -1 for no limit.
func arguments(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return fmt.Errorf("an argument is missing: %s", cmd.UseLine())
		case most >= 0 && len(args) > most:
			return fmt.Errorf("there are too many arguments: %s\nhint: a value with spaces needs quotes", cmd.UseLine())
		}
		return nil
	}
}

// rejectEmptyFlags keeps an unset shell variable from meaning "all" or "none".
func rejectEmptyFlags(cmd *cobra.Command, _ []string) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.String() == "" && !slices.Contains([]string{"key", cli.ConfigFlag, executeFlag}, f.Name) {
			err = fmt.Errorf("--%s is empty", f.Name)
		}
	})
	return err
}

// rejectTogether refuses a flag together with any of the others.
func rejectTogether(cmd *cobra.Command, flag string, others ...string) error {
	for _, other := range others {
		if cmd.Flags().Changed(flag) && cmd.Flags().Changed(other) {
			return fmt.Errorf("--%s and --%s exclude each other", flag, other)
		}
	}
	return nil
}

// optional returns nil for a flag that was not given.
func optional[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return &value
}

// action is the work of an administrative command.
type action func(ctx context.Context, s *session, args []string) error

// adminCommand completes a command that connects and prints rows.
func adminCommand(cmd *cobra.Command, run action) *cobra.Command {
	return newAdminCommand(cmd, new(session), run)
}

// askingCommand is adminCommand for a change that may need a confirmation.
func askingCommand(cmd *cobra.Command, run action) *cobra.Command {
	s := new(session)
	addAskingFlags(cmd, s)
	return newAdminCommand(cmd, s, func(ctx context.Context, s *session, args []string) error {
		return s.RunChange(ctx, s.DryRun || isOn(cmd, "check"), func() error { return run(ctx, s, args) })
	})
}

func newAdminCommand(cmd *cobra.Command, s *session, run action) *cobra.Command {
	addClusterFlags(cmd)
	addOutputFlag(cmd, (*string)(&s.Output), "json, yaml or table", "json", "yaml", "table")
	cmd.Run = func(cmd *cobra.Command, args []string) {
		runOnCluster(cmd, func(ctx context.Context, e *cli.Env, o client.Options) (err error) {
			if s.Client, err = client.Connect(o); err != nil {
				return err
			}
			defer s.Client.Close()
			s.Env = e
			return run(ctx, s, args)
		})
	}
	return cmd
}

const timeHelp = `A time is an age such as 15m or 7d, a date such as 2026-01-31T14:00:00Z (UTC if it
has no zone), or seconds or milliseconds since 1970.`

const unitsHelp = "Durations and sizes may have units: 7d, 12h, 10GiB, 500MB."
