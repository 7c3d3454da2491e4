package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin"
	"weir/internal/ops/tool/access"
)

func userCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "List, create and delete SCRAM users, and set their passwords",
		Long: `Manages the users who log in with SCRAM. The cluster does not store those of PLAIN,
OAuth, Kerberos or certificates. weir acl gives users their rights.`,
		Example: "  weir user create alice\n  weir user set-password alice --password-file alice.password --yes",
	}
	list := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the users", Args: arguments(0, 0)}
	create := &cobra.Command{Use: "create USER", Short: "Create a user with a password"}
	first := addCredentialFlags(create, access.DefaultMechanism, "4096")
	ifNotExists := create.Flags().Bool("if-not-exists", false, "leave a user who exists unchanged, without an error")
	set := &cobra.Command{Use: "set-password USER", Short: "Replace a user's password"}
	next := addCredentialFlags(set, "those that the user has", "as before")
	set.Flags().BoolVar(&next.Revokes, "revoke", false,
		"close the user's connections now instead of in an hour, and end its delegation tokens")
	remove := &cobra.Command{Use: "delete USER...", Short: "Delete users", Args: arguments(1, -1)}
	purge := remove.Flags().Bool("purge", false, "also delete the ACLs and quotas that name them")
	cmd.AddCommand(
		adminCommand(list, func(ctx context.Context, s *session, _ []string) error { return access.ListUsers(ctx, s) }),
		askingCommand(create, func(ctx context.Context, s *session, args []string) error {
			return access.CreateUser(ctx, s, args[0], *first, *ifNotExists)
		}),
		askingCommand(set, func(ctx context.Context, s *session, args []string) error {
			return access.SetPassword(ctx, s, args[0], *next)
		}),
		askingCommand(remove, func(ctx context.Context, s *session, args []string) error {
			return access.DeleteUsers(ctx, s, args, *purge)
		}),
		userSettingsCommand(),
	)
	return cmd
}

func addPasswordFlags(cmd *cobra.Command, p *access.PasswordSource) {
	f := cmd.Flags()
	f.StringVar(&p.File, "password-file", "", "read the password from this `file`; - for standard input")
	f.StringVar(&p.Variable, "password-env", "", "read the password from this environment `variable`")
}

func addCredentialFlags(cmd *cobra.Command, defaultMechanisms, defaultIterations string) *access.Credentials {
	c := new(access.Credentials)
	cmd.Long = cmd.Short + ". It asks for the password, unless a flag says where that is."
	mechanisms := strings.Join(admin.SCRAMMechanisms, " or ")
	f := cmd.Flags()
	addPasswordFlags(cmd, &c.Password)
	f.StringVar(&c.Mechanism, "mechanism", "", "the `mechanism`: "+mechanisms+" (default: "+defaultMechanisms+")")
	f.IntVar(&c.Iterations, "iterations", 0, "the `number` of hashing rounds (default: "+defaultIterations+")")
	cmd.Args = cobra.MatchAll(arguments(1, 1), func(cmd *cobra.Command, _ []string) error {
		const least, most = admin.MinSCRAMIterations, admin.MaxSCRAMIterations
		c.Mechanism = strings.ToUpper(c.Mechanism)
		switch {
		case f.Changed("mechanism") && !slices.Contains(admin.SCRAMMechanisms, c.Mechanism):
			return fmt.Errorf("--mechanism is %s", mechanisms)
		case f.Changed("iterations") && (c.Iterations < least || c.Iterations > most):
			return fmt.Errorf("--iterations is from %d to %d", least, most)
		}
		return rejectTogether(cmd, "password-file", "password-env")
	})
	return c
}
