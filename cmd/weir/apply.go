package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/tool/apply"
)

func applyCommand() *cobra.Command {
	var o apply.Options
	var files []string
	cmd := &cobra.Command{
		Use:   "apply FILE...",
		Short: "Make topics, schemas, users, ACLs and quotas match YAML files",
		Long: `Makes topics, schemas, users, ACLs and quotas match YAML files, on Weir or Apache Kafka.
A FILE can be a folder, or - for standard input. weir export shows the format.
Strimzi's KafkaTopic and KafkaUser work too.

It checks everything first, and asks before a risky change. A script needs --yes for that.
It never deletes a topic or a schema, or moves replicas. What the files do not name stays;
the value default resets a setting or a limit.`,
		Example: "  weir apply cluster.yaml --dry-run\n  weir apply kafka/ --prune-acls",
		Args: func(cmd *cobra.Command, paths []string) error {
			return arguments(1, -1)(cmd, slices.Concat(files, paths))
		},
	}
	f := cmd.Flags()
	f.StringArrayVarP(&files, "filename", "f", nil, "another way to give a `file`, as with kubectl; may be repeated")
	f.BoolVar(&o.Check, "check", false, "change nothing, and exit with 2 if the cluster differs from the files")
	f.BoolVar(&o.PruneACLs, "prune-acls", false, "remove the other ACLs of the users and principals in the files")
	newIDs := f.Bool("new-ids", false, "let the registry choose the ids and version numbers of schemas")
	f.StringVar(&o.RegistryURLs, decode.RegistryFlag.Name, "", decode.RegistryFlag.Help)
	return askingCommand(cmd, func(ctx context.Context, s *session, paths []string) error {
		spec, err := apply.Load(slices.Concat(files, paths), s.Stdin)
		if err != nil {
			return err
		}
		if *newIDs {
			spec.IgnoreIDs()
		}
		return apply.Run(ctx, s, spec, o)
	})
}

func exportCommand() *cobra.Command {
	var registryURLs string
	cmd := adminCommand(&cobra.Command{
		Use:       "export [topics|users|acls|quotas|schemas]...",
		Short:     "Print topics, schemas, users, ACLs and quotas as a file for weir apply",
		Long:      "Prints topics, schemas, users, ACLs and quotas as a file for weir apply. It has no passwords.",
		Example:   "  weir export > cluster.yaml\n  weir export acls quotas",
		ValidArgs: apply.Sections(),
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cobra.OnlyValidArgs(cmd, args); err != nil {
				return fmt.Errorf("%w; choose from %s", err, strings.Join(cmd.ValidArgs, ", "))
			}
			return nil
		},
	}, func(ctx context.Context, s *session, sections []string) error {
		return apply.Export(ctx, s, sections, registryURLs)
	})
	cmd.Flags().StringVar(&registryURLs, decode.RegistryFlag.Name, "", decode.RegistryFlag.Help)
	cmd.Flag("output").Usage = "yaml or json"
	return cmd
}
