package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/term"

	"weir/internal/common/base/textfile"
	"weir/internal/common/security/bounded"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/filter"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/consume"
	"weir/internal/ops/tool/produce"
)

// produceFlags are the flags that need a conversion into produce.Options.
type produceFlags struct {
	produce.Options
	key, file, output, partitioner string
	headers                        []string
	partition                      int32
	encode                         bool
}

func produceCommand() *cobra.Command {
	var p produceFlags
	cmd := &cobra.Command{
		Use:   "produce TOPIC [VALUE]",
		Short: "Write a value, or each line of standard input, to a topic",
		Long: `Writes one value, or each line of standard input, to a topic that exists.

It writes idempotently with acks=all, and stops at the first bad line or refused
record. The exit code is 0 only if every record was acknowledged.

A key goes to the partition that the topic's other producers use, as its newest
records show. A tombstone goes to every partition that holds its key.`,
		Example: `  weir produce orders tea -k alice -H source=shop
  weir produce orders -K : < keys-and-values.txt
  weir produce users -k alice --tombstone
  weir produce orders --encode '{"id":1,"item":"tea"}'
  weir consume orders -o json | weir produce copy --json`,
		Args: arguments(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := p.complete(cmd, args); err != nil {
				return err
			}
			runOnCluster(cmd, func(ctx context.Context, e *cli.Env, o client.Options) error {
				defer keepSpareHeap()()
				return produce.Run(ctx, e, o, p.Options)
			})
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVarP(&p.key, "key", "k", "", "the `key` of every record")
	f.StringVarP(&p.KeySeparator, "key-separator", "K", "", "take each line's key from before the first `separator`; \\t is a tab")
	f.StringArrayVarP(&p.headers, "header", "H", nil, "a header of every record, as `name=value`; may be repeated")
	f.Int32VarP(&p.partition, "partition", "p", 0, "write to the partition with this `number`, whatever the key")
	f.StringVar(&p.partitioner, "partitioner", "",
		"place keys by this `hash`, without reading the topic: "+strings.Join(keyed.Names(), ", "))
	hashes := cobra.FixedCompletions(keyed.Names(), cobra.ShellCompDirectiveNoFileComp)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("partitioner", hashes))
	f.BoolVarP(&p.Tombstone, "tombstone", "Z", false, "write a null value for --key; with --key-separator, for each line whose value is empty")
	f.StringVar(&p.file, "file", "", "write this whole `file` as one value")
	f.BoolVar(&p.JSON, "json", false, "read lines as weir consume -o json prints them, with keys, headers and timestamps")
	f.BoolVar(&p.KeepPartitions, "keep-partitions", false, "with --json, write each record to the partition that its line names")
	f.BoolVarP(&p.encode, "encode", "e", false, "take values as JSON, and encode them by the schema of the subject TOPIC-value")
	f.StringVar(&p.Registry, decode.RegistryFlag.Name, "", decode.RegistryFlag.Help)
	for name, c := range map[string]*schemas.Choice{"key": &p.KeySchema, "value": &p.ValueSchema} {
		f.StringVar(&c.Subject, name+"-subject", "", "take "+name+"s as JSON, and encode them by the schema of this `subject`")
		f.Var((*positiveFlag)(&c.Version), name+"-version", "encode "+name+"s by the version with this `number`, instead of the latest")
		f.StringVar(&c.Message, name+"-message", "", "the `name` of the Protobuf message of "+name+"s, instead of the schema's first")
	}
	addOutputFlag(cmd, &p.output, "json prints the partition and offset of each acknowledged record", "json")
	addClusterFlags(cmd)
	return cmd
}

func (p *produceFlags) complete(cmd *cobra.Command, args []string) error {
	var hashErr error
	p.Partitioner, hashErr = keyed.ParseHash(p.partitioner)
	if err := cmp.Or(
		hashErr,
		rejectTogether(cmd, "partitioner", "partition", "keep-partitions"),
		rejectTogether(cmd, "json", "key", "key-separator", "tombstone", "file"),
		rejectTogether(cmd, "key-separator", "key", "file"),
		rejectTogether(cmd, "file", "tombstone"),
		rejectTogether(cmd, "partition", "keep-partitions"),
		p.chooseSchemas(args[0]),
	); err != nil {
		return err
	}
	p.Topic, p.Partition, p.Acknowledge = args[0], optional(cmd, "partition", p.partition), p.output != ""
	p.KeySeparator, p.Typed = withTabs(p.KeySeparator), term.IsTerminal(int(os.Stdin.Fd()))
	if cmd.Flags().Changed("key") {
		p.Key = append([]byte{}, p.key...)
	}
	for _, header := range p.headers {
		name, value, ok := strings.Cut(header, "=")
		if !ok || name == "" {
			return errors.New("--header is written as name=value")
		}
		p.Headers = append(p.Headers, kgo.RecordHeader{Key: name, Value: append([]byte{}, value...)})
	}
	switch {
	case len(args) == 2 && (p.JSON || p.Tombstone || p.KeySeparator != "" || p.file != ""):
		return errors.New("a value on the command line excludes --json, --key-separator, --tombstone and --file")
	case p.Tombstone && p.Key == nil && p.KeySeparator == "":
		return errors.New("--tombstone needs --key or --key-separator")
	case p.KeepPartitions && !p.JSON:
		return errors.New("--keep-partitions needs --json")
	case len(args) == 2:
		p.Value = append([]byte{}, args[1]...)
	case p.file != "":
		return p.readFile()
	}
	return nil
}

func (p *produceFlags) readFile() (err error) {
	if p.Value, err = bounded.ReadFile(p.file, produce.MaxInput); err == nil && p.ValueSchema.Subject != "" {
		p.Value = bytes.TrimPrefix(p.Value, []byte(textfile.BOM))
	}
	return err
}

// chooseSchemas refuses flags without a subject, with which plain JSON would be written among encoded records.
func (p *produceFlags) chooseSchemas(topic string) error {
	if p.encode {
		p.ValueSchema.Subject = cmp.Or(p.ValueSchema.Subject, topic+"-value")
	}
	switch none := (schemas.Choice{}); {
	case p.KeySchema.Subject == "" && p.KeySchema != none:
		return errors.New("--key-version and --key-message need --key-subject")
	case p.ValueSchema.Subject == "" && p.ValueSchema != none:
		return errors.New("--value-version and --value-message need --encode or --value-subject")
	case p.Registry != "" && !p.JSON && p.KeySchema == none && p.ValueSchema == none:
		return errors.New("--schema-registry needs --encode, --json, --value-subject or --key-subject")
	}
	return nil
}

func withTabs(separator string) string { return strings.ReplaceAll(separator, `\t`, "\t") }

// consumeFlags are the flags that need a conversion into consume.Options.
type consumeFlags struct {
	consume.Options
	output    string
	last      int
	committed bool
	fromEnd   bool
}

func consumeCommand() *cobra.Command {
	var c consumeFlags
	cmd := &cobra.Command{
		Use:   "consume TOPIC...",
		Short: "Print a topic's records: all, the last ones, a range of time, or new ones",
		Long: `Prints the records of topics from the start to the end, and exits. It creates no
topic, and uses a group only with --group.

` + timeHelp + `
A range begins and ends at each partition's first record of that time or later.`,
		Example: `  weir consume orders --last 5 --follow
  weir consume orders --since 1h -o json
  weir consume orders -p 3 --offset 1200 -n 1 -v
  weir consume orders --filter 'status = "FAILED" and amount > 100'`,
		Args: arguments(1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.complete(cmd, args); err != nil {
				return err
			}
			signal.Ignore(syscall.SIGPIPE) // a member must leave its group when the pipe closes
			runOnCluster(cmd, func(ctx context.Context, e *cli.Env, o client.Options) error {
				defer keepSpareHeap()()
				return consume.Run(ctx, e, o, c.Options)
			})
			return nil
		},
	}
	f := cmd.Flags()
	f.IntVarP(&c.last, "last", "l", 0, "print only this `number` of the newest records of all partitions, oldest first")
	f.Int64VarP(&c.Count, "count", "n", 0, "exit after this `number` of records")
	f.BoolVarP(&c.Follow, "follow", "f", false, "wait for new records instead of exiting at the end")
	f.BoolVar(&c.fromEnd, "from-end", false, "print only records that arrive from now on; implies --follow")
	f.Int64Var(&c.From.Offset, "offset", 0, "begin at this `offset` in each partition")
	f.StringP("since", "s", "", "begin at this `time`")
	f.String("until", "", "end before this `time`")
	addPartitionsFlag(cmd, &c.Partitions)
	f.BoolVar(&c.committed, "committed", true, "leave out aborted and open transactions; --committed=false shows them")
	f.StringVarP(&c.Group, "group", "g", "", "join this `group`, continue from its offsets, and commit what was read")
	f.StringVarP(&c.KeySeparator, "key-separator", "K", "", "print the key and this `separator` before each value; \\t is a tab")
	f.BoolVarP(&c.Verbose, "verbose", "v", false, "print the partition, offset, time, headers and key before each value")
	f.BoolVar(&c.Raw, "raw", false, "do not decode; into a pipe or a file, write the bytes of keys and values unchanged")
	for _, option := range append([]cli.Option{filter.Flag}, decode.Flags...) {
		f.String(option.Name, "", option.Help)
		if option.Suggestions != nil {
			cobra.CheckErr(cmd.RegisterFlagCompletionFunc(option.Name, cobra.FixedCompletions(option.Suggestions, cobra.ShellCompDirectiveNoFileComp)))
		}
	}
	f.BoolVar(&c.FromBeginning, "from-beginning", false, "the default; accepted for those who know weir console-consumer")
	addOutputFlag(cmd, &c.output, "json prints one object a line, with the key, headers, offset and timestamp", "json", "text")
	addClusterFlags(cmd)
	return cmd
}

func (c *consumeFlags) complete(cmd *cobra.Command, topics []string) error {
	now := time.Now()
	since, sinceErr := parseTimeFlag(cmd, "since", now)
	until, untilErr := parseTimeFlag(cmd, "until", now)
	if err := cmp.Or(sinceErr, untilErr,
		rejectTogether(cmd, "from-end", "last", "offset", "since", "until", "from-beginning"),
		rejectTogether(cmd, "offset", "since", "from-beginning"),
		rejectTogether(cmd, "since", "from-beginning"),
		rejectTogether(cmd, "until", "follow"),
		rejectTogether(cmd, "output", "verbose", "key-separator"),
	); err != nil {
		return err
	}
	if err := rejectTogether(cmd, "group", "last", "offset", "since", "partitions"); err != nil {
		return fmt.Errorf("%w\nhint: a group continues from its offsets, which weir group seek moves", err)
	}
	switch {
	case c.From.Offset < 0:
		return errors.New("--offset is 0 or more; --last prints the newest records")
	case c.last < 0:
		return errors.New("--last is 0 or more")
	case cmd.Flags().Changed("count") && c.Count < 1:
		return errors.New("--count is 1 or more")
	case since != nil && until != nil && !since.Before(*until):
		return errors.New("--since must be earlier than --until, as in --since 2h --until 1h")
	case c.fromEnd:
		c.From.Offset, c.Follow = math.MaxInt64, true
	}
	c.Topics, c.From.Time, c.Until, c.Last = topics, since, until, optional(cmd, "last", c.last)
	c.JSON, c.KeySeparator, c.Terminal = c.output == "json", withTabs(c.KeySeparator), term.IsTerminal(int(os.Stdout.Fd()))
	c.Decoding = func(flag string) string { return cmd.Flag(flag).Value.String() }
	c.Committed = optional(cmd, "committed", c.committed)
	c.Filter = c.Decoding(filter.Flag.Name)
	return nil
}
