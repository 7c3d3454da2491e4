package main

import (
	"context"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/bundle"
)

const (
	rackHelp    = "a host's rack or zone, as `HOST=RACK`, for all brokers or none (repeatable)"
	dataDirHelp = "a `directory` for the records, one for each disk (repeatable)"
	lookUpHelp  = "accept hosts whose addresses this machine cannot look up"
)

func bundleCommands() []*cobra.Command {
	return []*cobra.Command{
		initCommand(), installBundleCommand(), addNodeCommand(), renewCommand(), replaceDiskCommand(),
	}
}

// folderCommand completes a command that writes bundles.
func folderCommand(cmd *cobra.Command, o *bundle.Options, run func(context.Context, *cli.Env) error) *cobra.Command {
	validFor := amount.Span(bundle.DefaultValidity.Seconds())
	f := cmd.Flags()
	f.StringVar(&o.Dir, "dir", "weir-cluster", "the cluster's `folder`")
	f.StringSliceVar(&o.Names, "name", nil,
		"a further name in the certificates, as `NAME` for all nodes or HOST=NAME for one (repeatable)")
	f.StringVar(&o.Certificates, "certificates", "",
		"a `folder` with your own ca.crt, HOST.crt and HOST.key, for the ports that clients use")
	f.Var(&validFor, "valid-for", "the `time` for which the nodes' certificates are valid")
	cmd.PreRunE = rejectEmptyFlags
	cmd.Run = func(cmd *cobra.Command, hosts []string) {
		runAndExit(cmd, func(ctx context.Context, e *cli.Env) error {
			o.ValidFor = validFor.Duration()
			o.Hosts, o.Network, o.Now = hosts, bundle.SystemNetwork(), time.Now()
			return run(ctx, e)
		})
	}
	return cmd
}

func initCommand() *cobra.Command {
	o := bundle.InitOptions{Profiles: profile.DefaultStore()}
	cmd := &cobra.Command{
		Use: "init HOST...", Short: "Write all the files of a new, secured cluster", Args: arguments(1, -1),
		Long: `Writes a folder with a certificate authority and a bundle for each host, and saves
an administrator's profile. The cluster has TLS, logins, ACLs, metrics and a schema
registry. weir cluster install then sets up each machine from its bundle.

Every host is a broker. Three of them are controllers too, unless you name
--controllers. In the name of a directory, {host} stands for the node's host.`,
		Example: `  weir cluster init node1 node2 node3
  weir cluster init b1 b2 b3 --controllers c1,c2,c3 --rack b1=a,b2=b,b3=c --data-dir /data/weir`,
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Controllers, "controllers", nil, "further `hosts` that are only controllers")
	f.StringSliceVar(&o.Racks, "rack", nil, rackHelp)
	f.StringSliceVar(&o.DataDirs, "data-dir", []string{"/var/lib/weir/data"}, dataDirHelp)
	f.StringVar(&o.ConfigDir, "config-dir", bundle.ServiceConfigDir, "the `directory` for a node's settings and keys")
	f.StringToIntVar(&o.Ports, "port", nil,
		"change a port, as `NAME=NUMBER`: client=9092, controller=9093, broker=9094, registry=8081, metrics=9404")
	f.StringArrayVar(&o.Settings, "set", nil, "a further setting of all nodes, as `KEY=VALUE` (repeatable)")
	f.StringVar(&o.Profile, "save-profile", "admin", "the `name` of the administrator's profile")
	f.BoolVar(&o.NoHostCheck, "no-host-check", false, lookUpHelp)
	return folderCommand(cmd, &o.Options, func(ctx context.Context, e *cli.Env) error { return bundle.Init(ctx, e, o) })
}

func addNodeCommand() *cobra.Command {
	var o bundle.Options
	var roles []string
	cmd := &cobra.Command{
		Use: "add-node HOST...", Short: "Write the bundle of a further node", Args: arguments(1, -1),
		Long: `Adds a bundle to the folder that weir cluster init wrote. The other nodes need no change.
A new controller gets its vote by itself, once it has copied the metadata.`,
		Example: "  weir cluster add-node node4",
	}
	f := cmd.Flags()
	f.StringSliceVar(&roles, "roles", []string{"broker"}, "the node's `roles`: broker, controller or broker,controller")
	f.StringSliceVar(&o.Racks, "rack", nil, rackHelp)
	f.StringSliceVar(&o.DataDirs, "data-dir", nil, dataDirHelp+"; by default as given to init")
	f.BoolVar(&o.NoHostCheck, "no-host-check", false, lookUpHelp)
	return folderCommand(cmd, &o, func(ctx context.Context, e *cli.Env) error {
		return bundle.AddNodes(ctx, e, o, roles)
	})
}

func renewCommand() *cobra.Command {
	var o bundle.Options
	cmd := &cobra.Command{
		Use: "renew [HOST...]", Short: "Put new certificates into the bundles",
		Long: `Gives the bundles of all hosts, or of the named ones, new keys and certificates.
weir cluster install then hands them to each node, which needs no restart.`,
		Example: "  weir cluster renew",
	}
	return folderCommand(cmd, &o, func(_ context.Context, e *cli.Env) error { return bundle.Renew(e, o) })
}

func installBundleCommand() *cobra.Command {
	var o bundle.InstallOptions
	cmd := &cobra.Command{
		Use: "install BUNDLE", Short: "Set up this machine from its bundle", Args: arguments(1, 1),
		Long: `Copies a bundle's files to their place, formats the node's directories if all are
empty, and says how to start the node. It never changes existing data. Where the
bundle is installed already, it replaces only renewed keys and certificates.

A cluster's first machines need --new-cluster. Without it, a node can only join.`,
		Example: `  sudo weir cluster install node1 --new-cluster
  sudo weir cluster install node4`,
		Run: func(cmd *cobra.Command, args []string) {
			o.Bundle, o.Network, o.Now = args[0], bundle.SystemNetwork(), time.Now()
			runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return bundle.Install(ctx, e, o) })
		},
	}
	cmd.Flags().BoolVar(&o.NewCluster, "new-cluster", false, "this cluster has never run, and is to start empty")
	cmd.Flags().BoolVar(&o.NoHostCheck, "no-host-check", false, "install even if this machine lacks the host's address")
	return cmd
}

func replaceDiskCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "replace-disk", Short: "Format this machine's new, empty disks", Args: arguments(0, 0),
		Long: `Formats the empty directories of the node that weir cluster install has set up here.
At its next start, the node copies their content from the others. First check that
every disk is mounted, because a record that only a missing disk holds is given up.`,
		Example: "  sudo weir cluster replace-disk",
		Run: func(cmd *cobra.Command, _ []string) {
			runAndExit(cmd, func(_ context.Context, e *cli.Env) error {
				path, err := filepath.Abs(dir)
				if err != nil {
					return err
				}
				return bundle.ReplaceDisk(e, path, time.Now())
			})
		},
	}
	cmd.Flags().StringVar(&dir, "config-dir", bundle.ServiceConfigDir, "the `directory` with the node's settings")
	return cmd
}

// adviseOnBundle returns what an installed node with an empty directory needs, or "" for a file without a bundle.
func adviseOnBundle(file string) string {
	dir := filepath.Dir(file)
	if !bundle.IsInstalled(dir) {
		return ""
	}
	command := "sudo weir cluster replace-disk"
	if dir != bundle.ServiceConfigDir {
		command = "weir cluster replace-disk --config-dir " + cli.Quote(dir)
	}
	return "check that every disk is mounted; only if a disk is new: " + command
}
