package security

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// resourceFlags are the flags of weir acls for the types of resource.
var resourceFlags = map[string]string{
	"TOPIC": "--topic", "GROUP": "--group", "CLUSTER": "--cluster", "TRANSACTIONAL_ID": "--transactional-id",
	"DELEGATION_TOKEN": "--delegation-token", "USER": "--user-principal",
}

// The tables of names begin with UNKNOWN and ANY, which no ACL has.
var resourceTypes, operations = admin.ACLResourceTypes[2:], admin.ACLOperations[2:]

// aclURL names an existing ACL in the query, because a browser would alter line breaks and invalid bytes in a form's field.
func aclURL(path string, b admin.Binding) string {
	return path + "?" + url.Values{"acl": {b.PermissionType, b.Principal, b.Host, b.Operation, b.ResourceType, b.PatternType, b.Name}}.Encode()
}

// namedACL is the reverse of aclURL.
func namedACL(r *web.Request) (b admin.Binding, ok bool) {
	f := r.Form["acl"]
	if len(f) != 7 {
		return b, false
	}
	return admin.Binding{PermissionType: f[0], Principal: f[1], Host: f[2], Operation: f[3], ResourceType: f[4], PatternType: f[5], Name: f[6]}, true
}

// enteredACL returns the form's fields, except the operations.
func enteredACL(r *web.Request) admin.Binding {
	text := func(name string) string { return strings.TrimSpace(r.Value(name)) }
	return admin.Binding{
		PermissionType: text("permission"), Principal: text("principal"), Host: text("host"),
		ResourceType: text("type"), PatternType: text("pattern"), Name: text("name"),
	}
}

func aclForm(r *web.Request) (web.Page, error) {
	title, action, b, chosen := "Add ACL", setACLPath, enteredACL(r), r.Form["operation"]
	if old, ok := namedACL(r); ok {
		title, action = "Edit ACL", aclURL(setACLPath, old)
		if !r.Form.Has("principal") {
			b, chosen = old, []string{old.Operation}
		}
	}
	var types []ui.Option
	for _, t := range resourceTypes {
		types = append(types, ui.Option{Value: t, Label: resourceKind(t)})
	}
	return formPage(title, action, aclsPath,
		ui.Fields(
			ui.Select(ui.Field{Label: "Permission", Name: "permission", Value: b.PermissionType, Hint: "Deny overrides allow."},
				ui.Option{Value: "ALLOW", Label: "Allow"}, ui.Option{Value: "DENY", Label: "Deny"}),
			ui.Input(ui.Field{
				Label: "Principal", Name: "principal", Value: b.Principal, Required: true, Placeholder: "User:alice", Hint: "User:* is everyone.",
			}, h.AutoFocus()),
			ui.Input(ui.Field{Label: "Host", Name: "host", Value: cmp.Or(b.Host, acl.Wildcard), Required: true, Hint: "An IP address, or * for all."})),
		ui.Fields(
			ui.Select(ui.Field{Label: "Resource", Name: "type", Value: b.ResourceType}, types...),
			ui.Select(ui.Field{Label: "Pattern", Name: "pattern", Value: b.PatternType},
				ui.Option{Value: "LITERAL", Label: "is named"}, ui.Option{Value: "PREFIXED", Label: "starts with"}),
			ui.Input(ui.Field{Label: "Name", Name: "name", Value: b.Name, Hint: "* for all. The cluster needs none."})),
		ui.Checkboxes(ui.Field{
			Label: "Operations", Name: "operation", Hint: "A producer needs WRITE on the topic. A consumer needs READ on the topic and on its group.",
		}, operations, chosen),
	), nil
}

// parseACLs returns an ACL for each chosen operation.
func parseACLs(r *web.Request) (all []admin.Binding, _ error) {
	b := enteredACL(r)
	if b.ResourceType == "CLUSTER" {
		b.Name, b.PatternType = acl.ClusterName, "LITERAL"
	}
	who, err := admin.ParsePrincipal(b.Principal)
	if err != nil {
		return nil, err
	}
	b.Principal, b.Host = who.String(), admin.NormalizeHost(b.Host)
	switch {
	case !slices.Contains(resourceTypes, b.ResourceType), b.PatternType != "LITERAL" && b.PatternType != "PREFIXED",
		b.PermissionType != "ALLOW" && b.PermissionType != "DENY":
		return nil, web.Invalid("Choose a permission, a type of resource and a pattern.")
	case b.Host == "":
		return nil, web.Invalid("Enter a host, or * for all.")
	case b.Name == "":
		return nil, web.Invalid("Enter the name of the %s, or * for all.", resourceKind(b.ResourceType))
	}
	supported := admin.ACLOperationsOf[b.Entry().ResourceType]
	for _, b.Operation = range operations {
		switch {
		case !slices.Contains(r.Form["operation"], b.Operation):
		case b.Operation != "ALL" && !slices.Contains(supported, b.Operation):
			return nil, web.Invalid("A %s has no operation %s. Choose from ALL, %s.",
				resourceKind(b.ResourceType), b.Operation, strings.Join(supported, ", "))
		default:
			all = append(all, b)
		}
	}
	if all == nil {
		return nil, web.Invalid("Choose at least one operation.")
	}
	mistake := admin.CheckACL(all[0], `choose "starts with"`, "give each topic its own ACL")
	return all, cmp.Or(checkLengths(b.Principal, b.Host, b.Name), mistake)
}

func planSetACL(r *web.Request) (*web.Change, error) {
	add, err := parseACLs(r)
	if err != nil {
		return nil, err
	}
	old, editing := namedACL(r)
	switch {
	case !editing:
		return planACLs(r, "Add", add, nil)
	case slices.Contains(add, old):
		return planACLs(r, "Change", add, nil)
	}
	return planACLs(r, "Change", add, []admin.Binding{old})
}

func planDeleteACL(r *web.Request) (*web.Change, error) {
	old, ok := namedACL(r)
	if !ok {
		return nil, web.Invalid("The address does not name an ACL.")
	}
	return planACLs(r, "Delete", nil, []admin.Binding{old})
}

func planACLs(r *web.Request, verb string, add, remove []admin.Binding) (*web.Change, error) {
	plan, err := admin.PlanACLs(r.Ctx, r.Client, r.NewJudge(), add, remove)
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE on the cluster")
	}
	if len(plan.Missing)+len(remove) == 0 {
		return nil, web.Invalid("These ACLs exist already.")
	}
	var commands, descriptions []string
	preview := g.Map(plan.Hints, func(hint string) g.Node { return h.P(ui.Muted(ui.Capitalize(hint) + ".")) })
	for _, part := range []struct {
		heading  string
		flags    []string
		bindings []admin.Binding
	}{{"Added", []string{"--add"}, plan.Missing}, {"Deleted", []string{"--remove", "--force"}, remove}} {
		if len(part.bindings) > 0 {
			commands = append(commands, aclCommand(r, part.flags, part.bindings))
			descriptions = append(descriptions, describeACLs(part.bindings))
			preview = append(preview, h.H2(g.Text(part.heading)), ui.Table[admin.Binding]{Noun: "ACLs", Columns: aclColumns()}.Render(part.bindings))
		}
	}
	change := &web.Change{
		Title: verb + " ACL: " + strings.Join(descriptions, " instead of "), Action: verb + " ACL", Back: aclsPath,
		Command: strings.Join(commands, "\n"), Preview: preview,
		Run: func(r *web.Request) (web.Result, error) {
			err := web.Needs(plan.Apply(r.Ctx, r.Client, r.NewJudge()), "ALTER on the cluster")
			return web.Result{Text: "The ACLs were changed."}, err
		},
	}
	name := slices.Concat(add, remove)[0].Principal
	if len(remove) > 0 {
		change.Confirm = name
	}
	change.ShowRisks(plan.Risks, name)
	return change, nil
}

// describeACLs describes ACLs that differ only in their operations, exactly enough for the audit log.
func describeACLs(all []admin.Binding) string {
	var names []string
	for _, b := range all {
		names = append(names, b.Operation)
	}
	b := all[0]
	text := strings.ToLower(b.PermissionType) + " " + b.Principal + " " + strings.Join(names, ", ") + " on " + resourceKind(b.ResourceType)
	if b.PatternType == "PREFIXED" {
		text += "s starting with"
	}
	if text += " " + b.Name; b.Host != acl.Wildcard {
		text += " from " + b.Host
	}
	return text
}

func aclCommand(r *web.Request, action []string, all []admin.Binding) string {
	for _, name := range []string{all[0].Principal, all[0].Host, all[0].Name} {
		if name != strings.TrimSpace(name) { // the command would trim it, and act on another ACL
			return "# No command can do this: a name begins or ends with a space."
		}
	}
	return r.Command("acls", slices.Concat(action, aclFlags(all))...)
}

// aclFlags returns the flags of weir acls for ACLs that differ only in their operations.
func aclFlags(all []admin.Binding) []string {
	b, side := all[0], "--"+strings.ToLower(all[0].PermissionType)
	flags := web.Flag(side+"-principal", b.Principal)
	if b.Host != acl.Wildcard {
		flags = append(flags, web.Flag(side+"-host", b.Host)...)
	}
	for _, b := range all {
		flags = append(flags, "--operation", b.Operation)
	}
	if b.ResourceType == "CLUSTER" {
		return append(flags, resourceFlags[b.ResourceType])
	}
	if flags = append(flags, web.Flag(resourceFlags[b.ResourceType], b.Name)...); b.PatternType == "PREFIXED" {
		flags = append(flags, "--resource-pattern-type", "prefixed")
	}
	return flags
}
