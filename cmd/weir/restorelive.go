package main

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/liverestore"
)

const liveRestoreHelp = `With --from and -b, it brings each --topic back into a running cluster, with its offsets,
configs and groups' positions. It never overwrites a topic. Without --topic it fills a new
cluster with everything but users. The brokers fetch from this command over TLS, so they must
be able to connect to it. If it is interrupted, the same command continues.
It refuses while a topic's groups subscribe to it, except for a copy beside the original.
It also refuses if space is lacking, and pauses before a disk is full.
Restored topics keep all records until --finish gives them their retention back.`

func (r *restoreFlags) registerLive(cmd *cobra.Command) {
	addClusterFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&r.live.As, "as", "", "with -b: restore the --topic under this `name`")
	f.BoolVar(&r.live.NoGroups, "no-groups", false, "with -b: give no group a position, and let all keep running")
	f.StringArrayVar(&r.live.ExcludeGroups, "exclude-group", nil,
		"with -b: give this `group` no positions, and let it keep running (repeatable)")
	f.BoolVar(&r.live.TightSpace, "tight-space", false,
		"with -b: begin although the records do not seem to fit, and leave clients less free space")
	f.StringVar(&r.live.Listen, "listen", "",
		"with -b: the `host:port` to serve the brokers on (default: a free port on the route to them)")
	f.StringVar(&r.live.Advertise, "advertise", "",
		"with -b: the `host:port` at which the brokers reach --listen, if it is forwarded")
	f.BoolVar(&r.live.Finish, "finish", false, "with -b: give restored topics their retention back")
}

func refuseLiveFlags(cmd *cobra.Command) error {
	return refuseFlags(cmd, "is for a restore into a running cluster, which needs --from or --finish, and takes no -c",
		cli.BootstrapFlag, cli.ProfileFlag, cli.ConfigFlag, "as", "listen", "advertise", "finish",
		"no-groups", "exclude-group", "tight-space")
}

func (r *restoreFlags) checkLive(cmd *cobra.Command) error {
	combination := rejectTogether(cmd, "force", "topic")
	if r.live.Finish {
		combination = refuseFlags(cmd, "cannot be used with --finish, which needs only the cluster",
			"from", "at", "point", "store-config", "as", "allow-gaps", "listen", "advertise", "force",
			"until", "rate", "no-groups", "exclude-group", "tight-space")
	}
	return cmp.Or(
		r.checkChoice(cmd),
		refuseFlags(cmd, "is for a node that has never started; name its server.properties with -c",
			"brokers", "override", "replicas", "rehearse", "history"),
		combination,
	)
}

func (r *restoreFlags) runLive(cmd *cobra.Command) error {
	if err := r.checkLive(cmd); err != nil {
		return err
	}
	o := r.live
	o.FS = openDisk()
	o.From, o.StoreConfig = r.backup.URL, r.backup.StoreConfig
	o.At, o.Point = r.backup.At, r.backup.Point
	o.Until = r.backup.Until
	o.BytesPerSecond = r.backup.BytesPerSecond
	o.Topics, o.Exclude = r.options.Topics, r.options.Exclude
	o.AllowGaps, o.Force, o.Execute = r.options.AllowGaps, r.options.Force, r.options.Execute
	o.Yes = isOn(cmd, yesFlag)
	runOnCluster(cmd, func(ctx context.Context, e *cli.Env, cluster client.Options) error {
		o.Cluster = cluster
		return liverestore.Run(ctx, e, o)
	})
	return nil
}
