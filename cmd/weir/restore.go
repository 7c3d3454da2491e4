package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/addon/tier/backend"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/liverestore"
	"weir/internal/ops/tool/restore"
)

const restoreHelp = `Shows what can be restored, and with --execute restores it. It never changes its source.

` + liveRestoreHelp + `

With --from and -c, it rebuilds a cluster from a point of weir backup: records with their
offsets, schemas, groups' offsets, settings, ACLs, quotas and users. Format all new nodes,
and run the command that the preview prints on each, as the user that runs the node, before
any of them starts. A repeated restore keeps finished logs. See docs/operate/backup.md.

Without --from, it rebuilds tiered topics from the store of tiered storage, on such nodes too.
Stop the old cluster for good first. Records that were never uploaded, topic settings, ACLs
and the offsets of groups are not restored. To practise while the old cluster runs, add
--rehearse. The new cluster then never changes the store, and read-only credentials are enough.
See docs/operate/recovery.md, "Restore from the bucket".`

const restoreExamples = `  weir restore --from /mnt/backup -b localhost:9092 --topic orders --execute
  weir restore -b localhost:9092 --finish
  weir restore --from /mnt/backup -c server.properties --execute
  weir restore --from s3://backups/prod -c server.properties --brokers 1,2,3
  weir restore -c server.properties --rehearse --execute
  weir restore -c server.properties --topic orders --replicas 1,2,3 --execute`

type restoreFlags struct {
	file    string
	until   string
	rate    amount.Bytes
	server  serverFlags
	options restore.Options
	backup  restore.Backup
	live    liverestore.Options
}

func restoreCommand() *cobra.Command {
	var r restoreFlags
	cmd := &cobra.Command{
		Use:     "restore [--from URL] (-b HOST | -c server.properties)",
		Short:   "Restore from a backup, or from the bucket of tiered storage",
		Long:    restoreHelp,
		Example: restoreExamples,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: topics need --topic, and a properties file -c", args[0])
			}
			if err := errors.Join(checkPlanFlags(cmd), r.parseLimits()); err != nil {
				return err
			}
			if cmd.Flags().Changed("from") && os.Getenv("GOGC") == "" {
				debug.SetGCPercent(20) // most of the heap is buffers, which are cheap to collect
			}
			if (cmd.Flags().Changed("from") || r.live.Finish) && !cmd.Flags().Changed("config") {
				return r.runLive(cmd)
			}
			if err := refuseLiveFlags(cmd); err != nil {
				return err
			}
			r.options.Yes = isOn(cmd, yesFlag)
			if cmd.Flags().Changed("from") {
				return r.runFromBackup(cmd)
			}
			return r.runFromTier(cmd)
		},
	}
	r.register(cmd)
	r.registerLive(cmd)
	return cmd
}

func (r *restoreFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	b := &r.backup
	f.StringVar(&b.URL, "from", "", "the backup: s3://bucket/prefix, or a directory")
	f.StringVar(&b.At, "at", "",
		"restore the newest point at or before this time, in UTC if it has no zone (default: the newest of all)")
	f.Int64Var(&b.Point, "point", 0, "restore the point with this number, as weir backup list shows it")
	f.StringVar(&r.until, "until", "",
		"with --from: restore the state just before this `date`, even between two points; in UTC if it has no zone")
	f.Var(&r.rate, "rate", "with --from: copy at most this much per second, such as 50MB")
	f.StringVar(&b.StoreConfig, "store-config", "", "a file with the backup's rsm.config. keys, as for weir backup")
	f.StringSliceVar(&b.Brokers, "brokers", nil,
		"with --from: all new brokers, as 1,2,3 or with racks as 1:a,2:b,3:c; not needed for a single node")
	o := &r.options
	f.StringVarP(&r.file, "config", "c", "", "the new node's server.properties")
	f.StringArrayVar(&r.server.overrides, "override", nil, "set one key, as for weir server: key=value (repeatable)")
	f.StringSliceVar(&o.Topics, "topic", nil, "restore only these topics, by name or id (repeatable)")
	f.StringSliceVar(&o.Exclude, "exclude", nil, "leave these topics out, by name or id (repeatable)")
	f.Int32SliceVar(&o.Replicas, "replicas", nil,
		"without --from: the brokers that get every partition; not needed for a single node")
	addPlanFlags(cmd, &o.Execute, "run the plan")
	f.BoolVar(&o.Rehearse, "rehearse", false, "make a cluster that only reads the store, so the old one may keep running")
	f.StringSliceVar(&o.Histories, "history", nil, "where a partition has several histories, restore this one: an id, or newest (repeatable)")
	f.BoolVar(&o.AllowGaps, "allow-gaps", false, "continue although records are missing or damaged")
	f.BoolVar(&o.Force, "force", false, "continue although the old cluster used the store in the last 15 minutes, "+
		"or the cluster of -b is not new")
}

// refuseFlags fails if one of some flags was given. The reason follows the flag's name.
func refuseFlags(cmd *cobra.Command, reason string, names ...string) error {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s %s", name, reason)
		}
	}
	return nil
}

// checkChoice keeps an unset shell variable from choosing all topics, or the newest point.
func (r *restoreFlags) checkChoice(cmd *cobra.Command) error {
	for flag, names := range map[string][]string{"topic": r.options.Topics, "exclude": r.options.Exclude} {
		if cmd.Flags().Changed(flag) && len(names) == 0 {
			return fmt.Errorf("--%s is empty", flag)
		}
	}
	return cmp.Or(checkPointFlag(cmd, r.backup.Point), rejectEmptyFlags(cmd, nil))
}

// parseLimits reads --rate and --until.
func (r *restoreFlags) parseLimits() (err error) {
	r.backup.BytesPerSecond = math.Ceil(float64(r.rate))
	if r.until == "" {
		return nil
	}
	r.backup.Until, err = amount.Time(r.until, time.Now())
	if err != nil { // its text suggests an age
		return fmt.Errorf("--until needs a date such as 2026-01-31T14:00:00Z, not %.40q", r.until)
	}
	if err := amount.CheckZone(r.until, time.Now()); err != nil {
		return fmt.Errorf("--until: %w", err)
	}
	if !liverestore.IsFixedTime(r.until) {
		return fmt.Errorf("--until needs a date, so that a repeated command cuts at the same place; that age means %s",
			r.backup.Until.UTC().Format(time.RFC3339))
	}
	return nil
}

func (r *restoreFlags) runFromBackup(cmd *cobra.Command) error {
	const reason = "is for a restore from tiered storage, and cannot be used with --from"
	if err := refuseFlags(cmd, reason, "rehearse", "history", "force"); err != nil {
		return err
	}
	if err := refuseFlags(cmd, reason+"; name the new brokers with --brokers", "replicas"); err != nil {
		return err
	}
	if err := r.checkChoice(cmd); err != nil {
		return err
	}
	if err := r.readNode(); err != nil {
		return err
	}
	r.backup.File = r.file
	r.backup.HasOverrides = len(r.server.overrides) > 0
	runAndExit(cmd, func(ctx context.Context, e *cli.Env) error {
		return restore.RunBackup(ctx, e, r.options, r.backup)
	})
	return nil
}

func (r *restoreFlags) runFromTier(cmd *cobra.Command) error {
	const reason = "is for a restore from a backup; name that with --from"
	if err := refuseFlags(cmd, reason, "at", "point", "store-config", "brokers", "until", "rate"); err != nil {
		return err
	}
	if err := r.readNode(); err != nil {
		return err
	}
	if err := openRestoredTier(r.file, &r.options); err != nil {
		return err
	}
	runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return restore.Run(ctx, e, r.options) })
	return nil
}

func (r *restoreFlags) readNode() (err error) {
	if r.file == "" {
		return errors.New("--config is missing: the server.properties of the new node")
	}
	if _, err := os.Stat(r.file); err != nil { // readConfig would suggest starting a new node
		return fmt.Errorf("--config: %w", err)
	}
	o := &r.options
	o.FS = openDisk()
	o.Now = time.Now()
	o.Static, o.Node, err = readConfig(r.server, []string{r.file}, slog.New(slog.DiscardHandler))
	return err
}

func openRestoredTier(file string, o *restore.Options) error {
	if !o.Static.Tiering() {
		return fmt.Errorf("%s does not turn tiered storage on; example: %s=s3://bucket/prefix", file, config.KeyStoreURL)
	}
	settings, err := backend.Parse(o.Static)
	if err != nil {
		return err
	}
	o.Store = settings.String()
	o.Archive, err = settings.Open(o.FS)
	return err
}
