package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/tool/access"
	"weir/internal/tool/clientsettings"
)

func userSettingsCommand() *cobra.Command {
	var r clientsettings.Request
	var password access.PasswordSource
	cmd := &cobra.Command{
		Use:   "settings USER --client LIBRARY",
		Short: "Write the settings with which an application logs in as a user",
		Long: `Writes a user's settings for a client library and the schema registry. The addresses and
the certificate authority are those of your own profile. It asks for the user's password,
unless a flag says where that is, and checks it by a login. The output holds the password.`,
		Example: "  weir user settings alice --client java --file alice.properties\n" +
			"  weir user settings alice --client librdkafka --password-file alice.password --file alice.conf",
		PreRunE: rejectEmptyFlags,
		Run: func(cmd *cobra.Command, args []string) {
			r.User, r.ReadPassword = args[0], password.ReadExisting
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
	complete := cobra.FixedCompletions(libraries, cobra.ShellCompDirectiveNoFileComp)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("client", complete))
	cmd.Args = cobra.MatchAll(arguments(1, 1), func(cmd *cobra.Command, _ []string) error {
		if !slices.Contains(libraries, string(r.Library)) {
			return fmt.Errorf("--client must be one of %s", strings.Join(libraries, ", "))
		}
		return rejectTogether(cmd, "password-file", "password-env")
	})
	return cmd
}
