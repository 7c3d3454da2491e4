package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
	"weir/internal/ops/tool/access"
)

const aclWordsHelp = `

A principal is a user's name, User:NAME, or Group:NAME for the members of an OAuth group.
The operations are Apache Kafka's, such as read, write, create, describe-configs and all, or:
  consume   read, on the given topics and groups
  produce   write, on the given topics and transactional ids; it does not create topics
The flags for resources may be repeated. The name '*' stands for all users or resources.`

func aclCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "acl",
		Short: "Allow and deny access, and explain which ACL decides a request",
		Example: `  weir acl allow alice consume --topic-prefix shop. --group billing
  weir acl explain alice read --topic shop.orders`,
	}
	cmd.AddCommand(listACLsCommand(), addACLsCommand("allow", "Allow operations on resources"),
		addACLsCommand("deny", "Deny operations on resources, whatever other ACLs allow"),
		deleteACLsCommand(), explainACLsCommand())
	pointToTool(cmd, "acls")
	return cmd
}

func listACLsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [PRINCIPAL]", Aliases: []string{"ls"}, Args: arguments(0, 1),
		Short:   "List all ACLs, or those that name a principal or cover a resource",
		Example: "  weir acl list alice\n  weir acl list --topic shop.orders",
	}
	sel := addSelectionFlags(cmd, "LITERAL")
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		return access.ListACLs(ctx, s, *sel)
	})
}

func addACLsCommand(verb, summary string) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " PRINCIPAL OPERATION...", Short: summary, Args: arguments(2, -1),
		Long: summary + ".\nIt asks first if the ACLs name everyone, or can lock somebody out of the cluster." +
			aclWordsHelp,
		Example: "  weir acl " + verb + " alice produce consume --topic orders\n" +
			"  weir acl " + verb + " Group:interns read --topic-prefix shop.",
	}
	sel := addSelectionFlags(cmd, "LITERAL", "PREFIXED")
	cmd.Flags().StringArrayVar(&sel.Hosts, "host", nil, "only from this IP `address` or CIDR range; may be repeated")
	return askingCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		return access.AddACLs(ctx, s, strings.ToUpper(verb), *sel)
	})
}

func deleteACLsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete PRINCIPAL [OPERATION...]", Short: "Delete ACLs of a principal", Args: arguments(1, -1),
		Long: `Shows the ACLs that allow a principal something, asks, and deletes exactly those.
To delete only some, name their operations or resources as for weir acl allow.`,
		Example: "  weir acl delete alice produce --topic orders\n  weir acl delete alice",
	}
	sel := addSelectionFlags(cmd, "LITERAL", "PREFIXED")
	cmd.Flags().StringArrayVar(&sel.Hosts, "host", nil, "only the ACLs for this `address` or range; may be repeated")
	deny := cmd.Flags().Bool("deny", false, "delete the ACLs that deny, instead of those that allow")
	return askingCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		if *deny {
			return access.DeleteACLs(ctx, s, "DENY", *sel)
		}
		return access.DeleteACLs(ctx, s, "ALLOW", *sel)
	})
}

func explainACLsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "explain PRINCIPAL OPERATION...", Args: arguments(2, -1),
		Short: "Show which ACLs allow or deny a request; exit with 2 if it is denied",
		Long: `Shows which ACLs allow or deny a request, and exits with 2 if it is denied. It takes the
words of weir acl allow. Clients can read neither super.users nor
allow.everyone.if.no.acl.found, so it decides as if both were unset.`,
		Example: `  weir acl explain alice consume --topic shop.orders --group billing
  weir acl explain bob write --topic orders --member-of interns --host 10.0.0.7`,
	}
	sel := addSelectionFlags(cmd, "LITERAL")
	cmd.Flags().StringArrayVar(&sel.Hosts, "host", nil, "the client's IP `address`")
	groups := cmd.Flags().StringArray("member-of", nil, "a `group` in the user's OAuth token; may be repeated")
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		return access.Explain(ctx, s, *sel, *groups)
	})
}

// addSelectionFlags adds flags for resources with the pattern types. The result is filled in before the command runs.
func addSelectionFlags(cmd *cobra.Command, patterns ...string) *access.Selection {
	sel := new(access.Selection)
	for _, kind := range []string{"TOPIC", "GROUP", "TRANSACTIONAL_ID"} {
		for _, pattern := range patterns {
			flag := strings.ToLower(strings.ReplaceAll(kind, "_", "-"))
			noun := strings.ReplaceAll(flag, "-", " ")
			help := "the " + noun + " with this `name`"
			if pattern == "PREFIXED" {
				flag, help = flag+"-prefix", "all "+noun+"s that begin with this `text`"
			}
			cmd.Flags().Var(resourceFlag{sel, admin.Binding{ResourceType: kind, PatternType: pattern}}, flag, help)
		}
	}
	cluster := cmd.Flags().Bool("cluster", false, "the cluster itself")
	cmd.Args = cobra.MatchAll(cmd.Args, func(_ *cobra.Command, args []string) error {
		if slices.Contains(slices.Concat(args, sel.Hosts), "") {
			return errors.New("an argument is empty")
		}
		if len(args) > 0 {
			sel.Principal, sel.Operations = args[0], args[1:]
		}
		if *cluster {
			resource := admin.Binding{ResourceType: "CLUSTER", PatternType: "LITERAL", Name: acl.ClusterName}
			sel.Resources = append(sel.Resources, resource)
		}
		return nil
	})
	return sel
}

// resourceFlag adds a resource to a selection each time that it is given.
type resourceFlag struct {
	sel      *access.Selection
	resource admin.Binding
}

func (resourceFlag) Type() string   { return "stringArray" }
func (resourceFlag) String() string { return "[]" }

func (f resourceFlag) Set(name string) error {
	if strings.TrimSpace(name) == "" {
		return errors.New("it is empty")
	}
	f.resource.Name = name
	f.sel.Resources = append(f.sel.Resources, f.resource)
	return nil
}
