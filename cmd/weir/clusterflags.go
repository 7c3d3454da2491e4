package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// addClusterFlags gives a command and its sub-commands the flags that say which cluster is meant.
func addClusterFlags(cmd *cobra.Command) {
	f := cmd.PersistentFlags()
	f.StringP(cli.BootstrapFlag, "b", "", cli.BootstrapHelp)
	f.String(cli.ProfileFlag, "", cli.ProfileHelp)
	f.String(cli.ConfigFlag, "", "a `file` with settings of the client, for example for TLS and SASL")
}

// findCluster returns the connection options for a command that has the flags of addClusterFlags.
func findCluster(cmd *cobra.Command, e *cli.Env) (client.Options, error) {
	values := map[string]string{}
	for _, name := range []string{cli.BootstrapFlag, cli.ControllerFlag, cli.ProfileFlag, cli.ConfigFlag} {
		if flag := cmd.Flag(name); flag != nil && flag.Changed {
			if values[name] = flag.Value.String(); values[name] == "" && name != cli.ConfigFlag {
				return client.Options{}, cli.EmptyFlag(name)
			}
		}
	}
	c, err := e.FindCluster(cli.ClusterFlags{
		Bootstrap: values[cli.BootstrapFlag] + values[cli.ControllerFlag], Controllers: values[cli.ControllerFlag] != "",
		Config: values[cli.ConfigFlag], Profile: values[cli.ProfileFlag],
		TakesControllers: cmd.Flag(cli.ControllerFlag) != nil,
	})
	return client.Options{Bootstrap: c.Bootstrap, Controllers: c.Controllers, Config: c.Config, Name: e.ClientID(), Env: e}, err
}

// systemEnv is the environment of a command that was called as "weir NAME".
func systemEnv(name string) *cli.Env {
	e := cli.System(name, buildVersion())
	e.Finder = findWithClient
	return e
}

// runAndExit runs a command until it ends or a signal ends it, and exits with its code.
func runAndExit(cmd *cobra.Command, run func(context.Context, *cli.Env) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c := cli.Command{Run: func(ctx context.Context, e *cli.Env, _ []string) error { return run(ctx, e) }}
	os.Exit(cli.Main(ctx, systemEnv(cmd.CommandPath()), c, nil))
}

// runOnCluster is runAndExit for a command that has the flags of addClusterFlags.
func runOnCluster(cmd *cobra.Command, run func(context.Context, *cli.Env, client.Options) error) {
	runAndExit(cmd, func(ctx context.Context, e *cli.Env) error {
		o, err := findCluster(cmd, e)
		if err != nil {
			return err
		}
		return run(ctx, e, o)
	})
}

func findWithClient(e *cli.Env, f cli.ClusterFlags) (cli.Cluster, error) {
	return client.FindCluster(e, f)
}
