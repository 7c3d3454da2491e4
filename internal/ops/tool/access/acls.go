package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// ListACLs prints the ACLs that name the principal and cover one of the resources. Both are optional.
func ListACLs(ctx context.Context, s *short.Session, sel Selection) error {
	all, err := readACLs(ctx, s)
	if err != nil {
		return err
	}
	if len(sel.Resources) > 0 {
		all = slices.DeleteFunc(all, func(b admin.Binding) bool { return !coversAny(b.Entry(), sel.Resources) })
	}
	if sel.Principal == "" {
		return s.Print(tabulateACLs(all))
	}
	own, err := Selection{Principal: sel.Principal}.selectExact(all)
	if err != nil {
		return err
	}
	isShared := func(b admin.Binding) bool { return b.Principal == "User:*" || principal.IsGroup(b.Principal) }
	if slices.ContainsFunc(subtract(all, own), isShared) {
		s.Hint("ACLs for User:* or for groups may apply too; weir acl explain considers them")
	}
	return s.Print(tabulateACLs(own))
}

func coversAny(e acl.Entry, resources []admin.Binding) bool {
	return slices.ContainsFunc(resources, func(r admin.Binding) bool {
		return acl.Filter{
			ResourceType: r.Entry().ResourceType, ResourceName: &r.Name, Pattern: kmsg.ACLResourcePatternTypeMatch,
			Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
		}.Matches(e)
	})
}

// AddACLs adds ACLs with the permission ALLOW or DENY.
func AddACLs(ctx context.Context, s *short.Session, permission string, sel Selection) error {
	wanted, err := sel.buildACLs(permission)
	if err != nil {
		return err
	}
	judge := s.NewJudge(ctx)
	plan, err := admin.PlanACLs(ctx, s.Client, judge, wanted, nil)
	if err != nil {
		return explainRefusal(err, "DESCRIBE")
	}
	if err := s.Print(tabulateACLs(wanted)); err != nil {
		return err
	}
	for _, hint := range plan.Hints {
		s.Hint("%s", hint)
	}
	if permission == "DENY" && reachesOtherTopics(wanted) {
		s.Warnf(otherTopicsWarning)
	}
	if err := s.ConfirmRisks(ctx, plan.Risks, "add %s", cli.Count(len(plan.Missing), "ACL")); err != nil {
		return err
	}
	if err := plan.Apply(ctx, s.Client, judge); err != nil {
		return explainRefusal(err, "ALTER")
	}
	awaitACLs(ctx, s, wanted, 0)
	if len(plan.Missing) == 0 {
		s.Reportf("These ACLs exist already.")
		return nil
	}
	s.Reportf("Added %s.", cli.Count(len(plan.Missing), "ACL"))
	return nil
}

const otherTopicsWarning = "the loss of a group or a transactional id also stops its use with other topics."

// reachesOtherTopics reports whether resources seem to be limited to a topic, although no ACL pairs them.
func reachesOtherTopics(resources []admin.Binding) bool {
	return hasType(resources, "TOPIC") && (hasType(resources, "GROUP") || hasType(resources, "TRANSACTIONAL_ID"))
}

// DeleteACLs shows the selected ACLs with the permission ALLOW or DENY, asks, and deletes exactly those.
func DeleteACLs(ctx context.Context, s *short.Session, permission string, sel Selection) error {
	current, err := readACLs(ctx, s)
	if err != nil {
		return err
	}
	selected, err := sel.selectExact(current)
	if err != nil {
		return err
	}
	selected = slices.DeleteFunc(selected, func(b admin.Binding) bool { return b.PermissionType != permission })
	if unmatched := sel.findUnmatched(selected); len(selected) == 0 || len(unmatched) > 0 {
		text := fmt.Sprintf("%s has no such %s", sel.Principal, permission)
		if len(selected) > 0 {
			text += " for " + cli.Join(unmatched, " or ")
		}
		return &cli.Failure{
			Text: text + ", so nothing was changed", Code: 1,
			Hint: "name the operation and the resource as weir acl list shows them; a DENY needs --deny",
		}
	}
	if err := s.Print(tabulateACLs(selected)); err != nil {
		return err
	}
	judge := s.NewJudge(ctx)
	plan, err := admin.PlanACLs(ctx, s.Client, judge, nil, selected)
	if err != nil {
		return err
	}
	s.Warn(plan.Risks)
	if permission == "ALLOW" && reachesOtherTopics(sel.Resources) {
		s.Warnf(otherTopicsWarning)
	}
	if err := s.Confirm(ctx, "delete %s", cli.Count(len(selected), "ACL")); err != nil {
		return err
	}
	if err := plan.Apply(ctx, s.Client, judge); err != nil {
		return explainRefusal(err, "ALTER")
	}
	awaitACLs(ctx, s, selected, len(selected))
	s.Reportf("Deleted %s.", cli.Count(len(selected), "ACL"))
	isOthers := func(b admin.Binding) bool { return b.Principal != selected[0].Principal }
	if kept := subtract(slices.DeleteFunc(current, isOthers), selected); len(kept) > 0 {
		s.Hint("%s keeps %s; weir acl explain says what is allowed now", sel.Principal, cli.Count(len(kept), "ACL"))
	}
	return nil
}

// awaitACLs waits until the listing lacks a number of the changed ACLs, for the next command of a script.
func awaitACLs(ctx context.Context, s *short.Session, changed []admin.Binding, absent int) {
	admin.Await(ctx, func() bool {
		now, err := admin.AllACLs(ctx, s.Client)
		return err != nil || len(subtract(changed, now)) == absent
	})
}

func readACLs(ctx context.Context, s *short.Session) ([]admin.Binding, error) {
	all, err := admin.AllACLs(ctx, s.Client)
	slices.SortFunc(all, func(a, b admin.Binding) int {
		return cmp.Or(
			cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType),
			cmp.Compare(a.Name, b.Name), cmp.Compare(a.PatternType, b.PatternType),
			cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.PermissionType, b.PermissionType),
			cmp.Compare(a.Host, b.Host))
	})
	return all, explainRefusal(err, "DESCRIBE")
}

// explainRefusal adds a hint to the error of a request that needs a right on the cluster.
func explainRefusal(err error, right string) error {
	var hint string
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		hint = "this needs " + right + " on the cluster"
	case errors.Is(err, kerr.SecurityDisabled):
		hint = "without authorizer.class.name, a node allows every request; see docs/operate/security.md"
	default:
		return err
	}
	return &cli.Failure{Text: err.Error(), Hint: hint, Code: 1, Cause: err}
}

func subtract[T comparable](all, others []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return slices.Contains(others, item) })
}

func tabulateACLs(all []admin.Binding) cli.Table {
	table := cli.Table{Columns: []string{"principal", "permission", "operation", "resource", "pattern", "name", "host"}}
	for _, b := range all {
		table.Add(b.Principal, b.PermissionType, b.Operation, b.ResourceType, b.PatternType, b.Name, b.Host)
	}
	return table
}
