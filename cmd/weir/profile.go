package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/profiles"
)

func profileCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "profile",
		Short: "Save clusters and their client settings under names",
		Long: `Saves the address of a cluster and the settings of its clients under a name.

A command finds its cluster in this order: --bootstrap-server; --profile, or
bootstrap.servers in --command-config; WEIR_BOOTSTRAP_SERVER or WEIR_PROFILE;
the current profile; 127.0.0.1:9092.

A profile is a private properties file in ~/.config/weir/profiles (on macOS below
~/Library/Application Support), or in $WEIR_CONFIG_DIR/profiles.`,
		Example: `  weir profile set prod -b kafka1:9092 --command-config client.properties
  weir topics --list --profile prod
  weir profile use prod`,
	}
	var format cli.Format
	list := &cobra.Command{
		Use: "list", Short: "List the profiles", Args: cobra.NoArgs,
		Run: onProfiles(func(e *cli.Env, store profile.Store, _ string) error { return profiles.List(e, store, format) }),
	}
	outputFlag(list, &format)
	cmd.AddCommand(setProfileCommand(), useProfileCommand(), list,
		&cobra.Command{
			Use: "show [PROFILE]", Short: "Print a profile, by default the current one, with its secrets hidden",
			Args: cobra.MaximumNArgs(1), Run: onProfiles(profiles.Show),
		},
		&cobra.Command{Use: "delete PROFILE", Short: "Delete a profile", Args: oneArg, Run: onProfiles(profiles.Delete)},
	)
	return cmd
}

// onProfiles runs a command on the user's profiles, with its first argument or "".
func onProfiles(run func(*cli.Env, profile.Store, string) error) func(*cobra.Command, []string) {
	return func(cmd *cobra.Command, args []string) {
		name := ""
		if len(args) > 0 {
			name = args[0]
		}
		runAndExit(cmd, func(_ context.Context, e *cli.Env) error { return run(e, profile.DefaultStore(), name) })
	}
}

func setProfileCommand() *cobra.Command {
	var change profiles.Change
	cmd := &cobra.Command{
		Use:     "set PROFILE [KEY=VALUE...]",
		Aliases: []string{"create"},
		Short:   "Create a profile, or change its settings",
		Long: `Creates a profile, or changes the given settings and keeps the others. The keys are
those of Apache Kafka's clients, and schema.registry.url and basic.auth.user.info for a
schema registry. Copy passwords from a file, so that they stay out of the shell's history.
Comments in the files are not kept.`,
		Example: `  weir profile set test -b test1:9092 schema.registry.url=http://registry:8081
  weir profile set prod -b kafka1:9092 --command-config client.properties`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("a name is needed: %s", cmd.UseLine())
			}
			change.Settings = args[1:]
			for _, flag := range []string{cli.BootstrapFlag, cli.ConfigFlag} {
				if f := cmd.Flag(flag); f.Changed && f.Value.String() == "" {
					return cli.EmptyFlag(flag)
				}
			}
			return nil
		},
		Run: onProfiles(func(e *cli.Env, store profile.Store, name string) error { return profiles.Set(e, store, name, change) }),
	}
	f := cmd.Flags()
	f.StringVarP(&change.Bootstrap, cli.BootstrapFlag, "b", "", "the cluster's brokers, as `host:port,…`")
	f.StringVar(&change.File, cli.ConfigFlag, "", "copy the settings of this properties `file`")
	f.StringArrayVar(&change.Unset, "unset", nil, "remove this `key` from the profile (repeatable)")
	return cmd
}

func useProfileCommand() *cobra.Command {
	var none bool
	cmd := &cobra.Command{
		Use:   "use PROFILE",
		Short: "Choose the profile for commands that name no cluster",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case !none:
				return oneArg(cmd, args)
			case len(args) > 0:
				return errors.New("--none takes no profile")
			}
			return nil
		},
		Run: onProfiles(func(e *cli.Env, store profile.Store, name string) error {
			if none {
				return profiles.UseNone(e, store)
			}
			return profiles.Use(e, store, name)
		}),
	}
	cmd.Flags().BoolVar(&none, "none", false, "use no profile, but 127.0.0.1:9092")
	return cmd
}
