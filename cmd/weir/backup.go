package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/backup"
	"weir/internal/ops/tool/mirror"
)

const (
	backupURLHelp   = "the backup's `URL`: s3://bucket/prefix, or a directory"
	backupStoreHelp = "a `file` with rsm.config.* keys: credentials, compression and encryption"
)

func backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup --to URL",
		Short: "Copy a running cluster to a directory or to S3",
		Long: `Copies a running cluster, Weir's or Apache Kafka's, to a directory or to S3. Each run copies
what is new and ends with a point, which weir restore can bring back: records, schemas,
settings, groups' offsets, ACLs and quotas. After an interruption, the next run continues.

What stays unavailable for a minute keeps its previous copy. The point is then incomplete,
and a single run exits with status 1. A pattern is a regular expression for whole names,
and commas separate several.

With ACLs, allow READ and DESCRIBE_CONFIGS on topics, DESCRIBE and DESCRIBE_CONFIGS on groups
and the cluster, and DESCRIBE on transactional ids.`,
		Example: `  weir backup -b localhost:9092 --to /mnt/backup
  weir backup -b localhost:9092 --to s3://bucket/prod --every 5m --keep 7d
  weir backup list --from s3://bucket/prod`,
		Args:    cobra.NoArgs,
		PreRunE: rejectEmptyFlags,
	}
	var flags backupFlags
	flags.addTo(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := flags.parse()
		if err != nil {
			return err
		}
		if os.Getenv("GOMEMLIMIT") == "" { // garbage would otherwise double what the buffers take
			debug.SetMemoryLimit(240 << 20)
		}
		runOnCluster(cmd, func(ctx context.Context, e *cli.Env, cluster client.Options) error {
			o.Cluster = cluster
			return backup.Run(ctx, e, o)
		})
		return nil
	}
	cmd.AddCommand(backupListCommand(), backupVerifyCommand())
	return cmd
}

type backupFlags struct {
	o                       backup.Options
	every, keep             amount.Span
	rate                    amount.Bytes
	topics, exclude, recopy []string
	fileMode                string
}

func (b *backupFlags) addTo(cmd *cobra.Command) {
	f := cmd.Flags()
	// The sub-commands need no cluster, so they must not inherit its flags.
	var cluster cobra.Command
	addClusterFlags(&cluster)
	f.AddFlagSet(cluster.PersistentFlags())
	f.StringVar(&b.o.Place.URL, "to", "", backupURLHelp)
	f.StringVar(&b.o.Place.StoreConfig, "store-config", "", backupStoreHelp)
	f.Var(&b.every, "every", "keep running, and write a point at this interval, such as 5m")
	f.Var(&b.keep, "keep", "delete the points that are not needed to go back this far, such as 7d (default: keep all)")
	f.BoolVar(&b.o.Retention.AllowShrink, "allow-shrink", false,
		"let points expire although the cluster has since lost most of its records")
	f.StringArrayVar(&b.topics, "topics", nil, "copy only the topics that match this `pattern`, and _schemas")
	f.StringArrayVar(&b.exclude, "exclude-topics", nil, "leave out the topics that match this `pattern`")
	f.StringArrayVar(&b.recopy, "recopy", nil, "copy the topics that match this `pattern` afresh, once")
	f.Var(&b.rate, "rate", "fetch at most this much per second, such as 50MB")
	f.StringVar(&b.fileMode, "file-mode", "0600", "the `mode` of new files in a directory; 0640 lets their group read")
	f.StringVar(&b.o.MetadataDir, "metadata-dir", "", "a node's metadata `directory`, from which to copy SCRAM users")
	f.StringVar(&b.o.MetricsListener, "metrics-listener", "", "serve /metrics at this `host:port`")
}

func (b *backupFlags) parse() (backup.Options, error) {
	o := b.o
	if o.Place.URL == "" {
		return o, errors.New("--to is missing: a directory, or s3://bucket/prefix")
	}
	if o.Retention.AllowShrink && b.keep == 0 {
		return o, errors.New("--allow-shrink needs --keep, without which nothing is deleted")
	}
	if max(b.every, b.keep) > amount.Century {
		return o, errors.New("--every and --keep can be at most 36500d")
	}
	mode, err := strconv.ParseUint(b.fileMode, 8, 32)
	if err != nil || mode&^0o066 != 0o600 {
		return o, errors.New("--file-mode must let the owner read and write, and nobody execute, as 0640 does")
	}
	o.FileMode = os.FileMode(mode)
	o.FS = openDisk()
	o.Every = b.every.Duration()
	o.Retention.Keep = b.keep.Duration()
	o.BytesPerSecond = int64(min(math.Ceil(float64(b.rate)), 1<<60))
	var errs [3]error
	o.Topics, errs[0] = compileTopicPatterns("topics", b.topics)
	o.Exclude, errs[1] = compileTopicPatterns("exclude-topics", b.exclude)
	o.Recopy, errs[2] = compileTopicPatterns("recopy", b.recopy)
	return o, errors.Join(errs[:]...)
}

func compileTopicPatterns(flag string, lists []string) (backup.Patterns, error) {
	var texts []string
	for _, list := range lists {
		texts = append(texts, mirror.SplitPatterns(list)...)
	}
	if slices.Contains(texts, "") {
		return backup.Patterns{}, fmt.Errorf("--%s has an empty pattern", flag)
	}
	patterns, err := backup.CompilePatterns(texts)
	if err != nil {
		return patterns, fmt.Errorf("--%s is not a valid regular expression: %w", flag, err)
	}
	return patterns, nil
}

func backupListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list --from URL",
		Short:   "List the points of a backup, or show what one holds",
		Long:    "Lists the points of a backup. With --at or --point, shows what one holds and lacks.\n\n" + timeHelp,
		Example: "  weir backup list --from /mnt/backup\n  weir backup list --from /mnt/backup --at 2h",
	}
	o := completeBackupReader(cmd, backup.List)
	cmd.Flags().StringVar(&o.Show, "show", "",
		"list these `details` of the chosen or the newest point: offsets, acls or settings")
	addOutputFlag(cmd, (*string)(&o.Output), "json, yaml or table", "json", "yaml", "table")
	return cmd
}

func backupVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify --from URL",
		Short: "Read a backup, and name what is damaged or missing",
		Long: `Reads all points of a backup, or the chosen one, with their records. It names each damaged
or missing object, and then exits with status 1. A backup may run meanwhile.

` + timeHelp,
		Example: "  weir backup verify --from /mnt/backup\n  weir backup verify --from /mnt/backup --point 12",
	}
	completeBackupReader(cmd, backup.Verify)
	return cmd
}

// completeBackupReader completes a command that only reads a backup.
func completeBackupReader(cmd *cobra.Command, run func(context.Context, *cli.Env, backup.ReadOptions) error,
) *backup.ReadOptions {
	o := new(backup.ReadOptions)
	f := cmd.Flags()
	f.StringVar(&o.Place.URL, "from", "", backupURLHelp)
	f.StringVar(&o.Place.StoreConfig, "store-config", "", backupStoreHelp)
	f.StringVar(&o.Choice.At, "at", "", "choose the newest point that is not later than this `time`")
	f.Int64Var(&o.Choice.Number, "point", 0, "choose the point with this `number`")
	cmd.Args = cobra.NoArgs
	cmd.PreRunE = rejectEmptyFlags
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.Place.URL == "" {
			return errors.New("--from is missing: the URL that weir backup had as --to")
		}
		if err := checkPointFlag(cmd, o.Choice.Number); err != nil {
			return err
		}
		o.FS = openDisk()
		runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return run(ctx, e, *o) })
		return nil
	}
	return o
}

// checkPointFlag keeps --point 0 from passing for the flag's absence.
func checkPointFlag(cmd *cobra.Command, number int64) error {
	if cmd.Flags().Changed("point") && number < 1 {
		return errors.New("--point must be at least 1; weir backup list shows the numbers")
	}
	return nil
}
