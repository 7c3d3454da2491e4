package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/access"
	"weir/internal/ops/tool/clientsettings"
)

func userSettingsCommand() *cobra.Command {
	var r clientsettings.Request
	var password access.PasswordSource
	cmd := &cobra.Command{
		Use:   "settings [USER] --client LIBRARY",
		Short: "Write the recommended settings of an application, for any cluster",
		Long: `Writes the recommended settings for a client library and the schema registry. With them,
a producer waits for all in-sync replicas, and a client leaves a dead machine within seconds.
The addresses and the certificate authority are those of your own profile.

With a USER, the output holds that user's password. The command asks for it, unless a flag
says where it is, and checks it by a login. Without a USER, the output has no login.`,
		Example: "  weir user settings --client confluent-kafka --file cluster.py\n" +
			"  weir user settings alice --client java --file alice.properties\n" +
			"  weir user settings alice --client librdkafka --password-file alice.password --file alice.conf",
		PreRunE: rejectEmptyFlags,
		Run: func(cmd *cobra.Command, args []string) {
			if len(args) > 0 {
				r.User, r.ReadPassword = args[0], password.ReadExisting
			}
			runOnCluster(cmd, func(ctx context.Context, e *cli.Env, o client.Options) error {
				return clientsettings.Run(ctx, e, o, r)
			})
		},
	}
	addClusterFlags(cmd)
	addPasswordFlags(cmd, &password)
	libraries := clientsettings.Libraries()
	f := cmd.Flags()
	f.StringVar((*string)(&r.Library), "client", "", "the `library`: "+strings.Join(libraries, ", "))
	f.StringVar(&r.File, "file", "", "write a new `file` that only you can read, instead of standard output")
	f.DurationVar(&r.Timeout, "request-timeout", clientsettings.MinTimeout,
		"the `time` in which a request must cross the link, from 1s to 30s; all timeouts follow it")
	complete := cobra.FixedCompletions(libraries, cobra.ShellCompDirectiveNoFileComp)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("client", complete))
	cmd.Args = cobra.MatchAll(arguments(0, 1), func(cmd *cobra.Command, args []string) error {
		hasPassword := f.Changed("password-file") || f.Changed("password-env")
		switch {
		case !slices.Contains(libraries, string(r.Library)):
			return fmt.Errorf("--client must be one of %s", strings.Join(libraries, ", "))
		case r.Timeout < clientsettings.MinTimeout || r.Timeout > clientsettings.MaxTimeout:
			return fmt.Errorf("--request-timeout must be from %v to %v",
				clientsettings.MinTimeout, clientsettings.MaxTimeout)
		case r.File == "-":
			return errors.New("leave out --file to write to standard output")
		case slices.Contains([]string{".yml", ".yaml"}, filepath.Ext(r.File)):
			return errors.New("no library's settings are YAML; for Spring Boot, import a .properties file")
		case slices.Contains(args, ""):
			return errors.New("USER is empty")
		case hasPassword && len(args) == 0:
			return errors.New("a password needs a USER")
		}
		return rejectTogether(cmd, "password-file", "password-env")
	})
	return cmd
}
