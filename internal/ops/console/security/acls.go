package security

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func aclTable(r *web.Request) (g.Node, error) {
	all, err := admin.AllACLs(r.Ctx, r.Client)
	if err != nil {
		return nil, err
	}
	text := func(b admin.Binding) string {
		return strings.Join([]string{b.Principal, resource(b), b.PatternType, b.Operation, b.PermissionType, b.Host}, " ")
	}
	slices.SortFunc(all, ui.By(text))
	return ui.Table[admin.Binding]{
		URL: r.URL, Noun: "ACLs", Search: text, Sort: "principal",
		Empty: ui.Empty("No ACLs", "Only super users have rights, unless allow.everyone.if.no.acl.found is set."),
		Columns: append(aclColumns(), actionsColumn(r, kmsg.ACLOperationAlter, "Edit",
			func(b admin.Binding) (string, string) {
				return aclURL(setACLPath, b), aclURL(deleteACLPath, b)
			})),
	}.Render(all), nil
}

func resource(b admin.Binding) string { return b.ResourceType + " " + b.Name }

func aclColumns() []ui.Column[admin.Binding] {
	return []ui.Column[admin.Binding]{
		nameColumn("Principal", func(b admin.Binding) string { return b.Principal }),
		{Title: "Permission", Cell: permissionBadge, Compare: ui.By(func(b admin.Binding) string { return b.PermissionType })},
		nameColumn("Operation", func(b admin.Binding) string { return b.Operation }),
		{Title: "Resource", Cell: resourceCell, Compare: ui.By(resource), Wide: true},
		nameColumn("Host", func(b admin.Binding) string { return b.Host }),
	}
}

func permissionBadge(b admin.Binding) g.Node {
	switch b.PermissionType {
	case "ALLOW":
		return ui.Badge(ui.Good, "Allow")
	case "DENY":
		return ui.Badge(ui.Bad, "Deny")
	}
	return ui.Badge(ui.Neutral, b.PermissionType)
}

func resourceKind(resourceType string) string {
	return strings.ToLower(strings.ReplaceAll(resourceType, "_", " "))
}

func resourceCell(b admin.Binding) g.Node {
	kind := resourceKind(b.ResourceType)
	switch {
	case b.ResourceType == "CLUSTER":
		return ui.Muted("the cluster")
	case b.PatternType == "PREFIXED":
		kind += "s starting with"
	case b.Name == "*":
		return ui.Muted("all " + kind + "s")
	}
	return h.Span(ui.Muted(kind+" "), ui.Name(b.Name))
}
