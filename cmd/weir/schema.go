package main

import (
	"context"
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/apply"
	"weir/internal/ops/tool/schema"
)

func schemaCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "List, show, register, check and delete schemas, and set their rules",
		Long: `Works with the cluster's schema registry, or any other with Confluent's API.
A subject holds the versions of one schema. Serializers use TOPIC-value and TOPIC-key.`,
		Example: "  weir schema register orders-value order.avsc\n  weir schema show orders-value",
	}
	cmd.AddCommand(schemaListCommand(), schemaShowCommand(), schemaRegisterCommand(), schemaCheckCommand())
	cmd.AddCommand(schemaSetCommand(), schemaDeleteCommand())
	return cmd
}

// withRegistry gives a command the flag that names a registry, and returns an action that opens it.
func withRegistry(cmd *cobra.Command, run func(context.Context, schema.Session, []string) error) (*cobra.Command, action) {
	urls := cmd.Flags().String(decode.RegistryFlag.Name, "", decode.RegistryFlag.Help)
	return cmd, func(ctx context.Context, s *session, args []string) error {
		registry, err := schemas.Open(ctx, s.Client, *urls)
		if err != nil {
			return err
		}
		props := s.Client.Props
		hasCluster := *urls == "" && (props["schema.registry.url"] == "" || props["bootstrap.servers"] != "")
		return run(ctx, schema.Session{Session: s, Registry: registry, HasCluster: hasCluster}, args)
	}
}

// positiveFlag is 0 only if it was not given, so that --version 0 cannot mean all versions.
type positiveFlag int

func (*positiveFlag) Type() string     { return "int" }
func (f *positiveFlag) String() string { return strconv.Itoa(int(*f)) }

func (f *positiveFlag) Set(text string) error {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return errors.New("it must be a number of 1 or more")
	}
	*f = positiveFlag(n)
	return nil
}

func schemaListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list [SUBJECT]", Aliases: []string{"ls"}, Short: "List the subjects, or the versions of one", Args: arguments(0, 1)}
	deleted := cmd.Flags().Bool("deleted", false, "include those that are deleted, but not permanently")
	return adminCommand(withRegistry(cmd, func(ctx context.Context, s schema.Session, args []string) error {
		if len(args) == 0 {
			return s.ListSubjects(ctx, *deleted)
		}
		return s.ListVersions(ctx, args[0], *deleted)
	}))
}

func schemaShowCommand() *cobra.Command {
	var version, id positiveFlag
	cmd := &cobra.Command{
		Use: "show [SUBJECT]", Aliases: []string{"describe"}, Short: "Print a subject's schema, or the one with an id",
		Example: "  weir schema show orders-value --version 1 > order.avsc\n  weir schema show --id 7",
	}
	cmd.Args = cobra.MatchAll(arguments(0, 1), func(cmd *cobra.Command, args []string) error {
		if (len(args) == 0) == (id == 0) {
			return errors.New("give either a subject or --id")
		}
		return rejectTogether(cmd, "id", "version")
	})
	cmd.Flags().Var(&version, "version", "the version with this `number`, instead of the latest")
	cmd.Flags().Var(&id, "id", "the schema whose id is this `number`")
	return adminCommand(withRegistry(cmd, func(ctx context.Context, s schema.Session, args []string) error {
		if len(args) == 0 {
			return s.ShowID(ctx, int(id))
		}
		return s.Show(ctx, args[0], int(version))
	}))
}

func addSchemaFileFlags(cmd *cobra.Command) *schema.File {
	f := new(schema.File)
	cmd.Flags().StringVar(&f.Type, "type", "", "the `format`, if the file does not show it: avro, protobuf or json")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("type", cobra.FixedCompletions([]string{"avro", "protobuf", "json"}, cobra.ShellCompDirectiveNoFileComp)))
	cmd.Flags().StringArrayVarP(&f.References, "reference", "r", nil, "a type, import or $ref that the file uses, as `name=subject:version`; may be repeated")
	return f
}

func schemaRegisterCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "register SUBJECT FILE", Short: "Add a schema as a subject's next version, unless the subject has it", Args: arguments(2, 2),
		Example: "  weir schema register customer customer.proto\n  weir schema register orders-value order.proto -r customer.proto=customer:1",
	}
	file := addSchemaFileFlags(cmd)
	return askingCommand(withRegistry(cmd, func(ctx context.Context, s schema.Session, args []string) error {
		file.Path = args[1]
		return s.Register(ctx, args[0], *file)
	}))
}

func schemaCheckCommand() *cobra.Command {
	var version positiveFlag
	cmd := &cobra.Command{Use: "check SUBJECT FILE", Short: "Test whether a schema is compatible with a subject; exit with 1 if not", Args: arguments(2, 2)}
	file := addSchemaFileFlags(cmd)
	cmd.Flags().Var(&version, "version", "compare only with the version with this `number`")
	return adminCommand(withRegistry(cmd, func(ctx context.Context, s schema.Session, args []string) error {
		file.Path = args[1]
		return s.Check(ctx, args[0], int(version), *file)
	}))
}

func schemaSetCommand() *cobra.Command {
	var isDefault bool
	o := apply.Options{Unchanged: "Nothing changes."}
	cmd := &cobra.Command{
		Use: "set SUBJECT KEY=VALUE...", Short: "Set the compatibility level or the mode of a subject",
		Long: `Sets compatibility, compatibilityPolicy or mode, as weir apply does from a file.
weir export schemas shows them.`,
		Example: "  weir schema set orders-value compatibility=FULL mode=READONLY\n" +
			"  weir schema set --defaults compatibility=BACKWARD_TRANSITIVE",
		Args: func(cmd *cobra.Command, args []string) error {
			if isDefault {
				return arguments(1, -1)(cmd, args)
			}
			return arguments(2, -1)(cmd, args)
		},
	}
	cmd.Flags().BoolVar(&isDefault, "defaults", false, "instead of a subject, change what all subjects inherit")
	cmd.Flags().StringVar(&o.RegistryURLs, decode.RegistryFlag.Name, "", decode.RegistryFlag.Help)
	return askingCommand(cmd, func(ctx context.Context, s *session, args []string) error {
		var subject *string
		if !isDefault {
			subject, args = &args[0], args[1:]
		}
		spec, err := manifest.DeclareSettings(subject, args)
		if err != nil {
			return cli.Misusef("%v", err)
		}
		return apply.Run(ctx, s, spec, o)
	})
}

func schemaDeleteCommand() *cobra.Command {
	var version positiveFlag
	cmd := &cobra.Command{Use: "delete SUBJECT", Short: "Delete a subject, or one of its versions", Args: arguments(1, 1)}
	cmd.Flags().Var(&version, "version", "only the version with this `number`")
	permanent := cmd.Flags().Bool("permanent", false, "also remove the schemas' ids, so that their records can no longer be decoded")
	return askingCommand(withRegistry(cmd, func(ctx context.Context, s schema.Session, args []string) error {
		return s.Delete(ctx, args[0], int(version), *permanent)
	}))
}
