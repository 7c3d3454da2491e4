package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/load"
	"weir/internal/ops/tool/top"
)

func topCommand() *cobra.Command {
	var o top.Options
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show which clients cause the load",
		Long: `Ranks the clients of all brokers by the brokers' time that they take. A row is a user and
a client id, and its rates are averages of the last 10 to 15 seconds.

BUSY is the work on a client's requests, without waits for records or commits; 100% is one
thread. CHANGE compares requests and bytes with those of an hour ago, or of a younger
broker's first minutes, and is ? where those are unknown. The row "(many ids)" adds up ids
that were short-lived or too light to be kept apart.

--offenders lists the clients that have sent records without the schemas that a topic
requires, since their brokers started. The last of each client's offences is shown.

At a terminal the table refreshes. Otherwise it is printed once.`,
		Example: "  weir top\n  weir top --by topic\n  weir top --changed\n  weir top --output json",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case !slices.Contains(load.ListGroupings(), load.By(o.By)):
				return fmt.Errorf("--by %q: it can be client, user, address or topic", o.By)
			case o.Limit < 0:
				return errors.New("--limit cannot be negative")
			case o.Changed && load.By(o.By) == load.ByTopic:
				return errors.New("--changed compares clients, so it cannot be used with --by topic")
			case o.Errors && load.By(o.By) == load.ByTopic:
				return errors.New("--errors selects clients, so it cannot be used with --by topic")
			case o.Offenders && (o.Changed || o.Errors || cmd.Flags().Changed("by")):
				return errors.New("--offenders cannot be used with --by, --changed or --errors")
			}
			return arguments(0, 0)(cmd, args)
		},
	}
	cmd.Flags().StringVar(&o.By, "by", "client", "one row for each client, user, address or topic")
	cmd.Flags().IntVar(&o.Limit, "limit", 20, "the number of rows, or 0 for all; JSON and YAML have all by default")
	cmd.Flags().BoolVar(&o.Changed, "changed", false, "only the rows that have changed threefold within the last hour")
	cmd.Flags().BoolVar(&o.Errors, "errors", false, "only the rows whose requests fail or are refused")
	cmd.Flags().BoolVar(&o.Offenders, "offenders", false, "the clients whose records lack a topic's required schema")
	cmd.Flags().BoolVar(&o.Once, "once", false, "print once, also at a terminal")
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		if s.IsData() && !cmd.Flags().Changed("limit") {
			o.Limit = 0
		}
		return top.Run(ctx, s, o)
	})
}
