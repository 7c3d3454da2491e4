package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/filter"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/copyrecords"
)

// copyFlags are the flags that need a conversion into copyrecords.Options.
type copyFlags struct {
	copyrecords.Options
	back        bool
	untilOffset int64
	partitioner string
}

func copyCommand() *cobra.Command {
	var c copyFlags
	cmd := &cobra.Command{
		Use:   "copy FROM [TO]",
		Short: "Copy a range of records to another topic, or send dead letters back",
		Long: `Copies records to a topic that exists, with their keys, headers and timestamps.

If it is interrupted, the same command continues where it stopped. After it has
finished, the same command copies only the records that have arrived since.

` + timeHelp,
		Example: `  weir copy orders orders-replay --since 2h --until 1h --rate 500
  weir copy orders failed --filter 'status = "FAILED"'
  weir copy orders orders --profile production --to-profile staging
  weir copy dlq.billing --back`,
		Args: cobra.MatchAll(arguments(1, 2), c.complete),
	}
	f := cmd.Flags()
	f.BoolVar(&c.back, "back", false, "send dead letters and skipped records back to their partitions")
	f.StringVar(&c.ToProfile, "to-profile", "", "the `name` of the profile of the cluster that has TO")
	f.StringP("since", "s", "", "begin at this `time`")
	f.String("until", "", "end before this `time`")
	f.Int64Var(&c.Start.Offset, "offset", 0, "begin at this `offset` in each partition")
	f.Int64Var(&c.untilOffset, "until-offset", 0, "end before this `offset` in each partition")
	addPartitionsFlag(cmd, &c.Partitions)
	for _, option := range append([]cli.Option{filter.Flag}, decode.Flags...) {
		f.String(option.Name, "", option.Help)
	}
	f.Float64Var(&c.Rate, "rate", 0, "write at most this `number` of records a second")
	f.StringVar(&c.partitioner, "partitioner", "", "place keys by this `hash`: "+strings.Join(keyed.Names(), ", "))
	f.BoolVar(&c.KeepPartitions, "keep-partitions", false, "write each record to the partition with the same number")
	f.StringVar(&c.Name, "name", "", "the `name` of the group and the transactional id that keep the progress")
	return askingCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		defer keepSpareHeap()()
		return copyrecords.Run(ctx, s, c.Options)
	})
}

func (c *copyFlags) complete(cmd *cobra.Command, args []string) error {
	const leastRate = 0.001
	now := time.Now()
	since, sinceErr := parseTimeFlag(cmd, "since", now)
	until, untilErr := parseTimeFlag(cmd, "until", now)
	hash, hashErr := keyed.ParseHash(c.partitioner)
	if err := cmp.Or(sinceErr, untilErr, hashErr,
		rejectTogether(cmd, "offset", "since"),
		rejectTogether(cmd, "until-offset", "until"),
		rejectTogether(cmd, "partitioner", "keep-partitions"),
		rejectTogether(cmd, "back", "to-profile", "partitioner", "keep-partitions"),
	); err != nil {
		return err
	}
	hasEndOffset := cmd.Flags().Changed("until-offset")
	switch {
	case c.back == (len(args) == 2) || args[len(args)-1] == "":
		return errors.New("give either the topic to copy to, or --back")
	case c.Start.Offset < 0:
		return errors.New("--offset is 0 or more")
	case hasEndOffset && c.untilOffset <= c.Start.Offset:
		return errors.New("--until-offset must be above the first offset, because its own record is not copied")
	case since != nil && until != nil && !since.Before(*until):
		return errors.New("--since must be earlier than --until, as in --since 2h --until 1h")
	case cmd.Flags().Changed("rate") && !(c.Rate >= leastRate):
		return fmt.Errorf("--rate is at least %v; leave it out for no limit", leastRate)
	case hasEndOffset || until != nil:
		c.End = &reader.Position{Offset: c.untilOffset, Time: until}
	}
	c.FromName, c.Start.Time, c.Hash = args[0], since, hash
	if !c.back {
		c.ToName = args[1]
	}
	c.Decoding = func(flag string) string { return cmd.Flag(flag).Value.String() }
	c.FilterText = c.Decoding(filter.Flag.Name)
	c.Selection = fmt.Sprintf("%q %q %d %d %v %q",
		c.Decoding("since"), c.Decoding("until"), c.Start.Offset, c.untilOffset, c.Partitions, c.FilterText)
	return nil
}
