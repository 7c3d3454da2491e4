// Package security is the console's Security area: ACLs, SCRAM users and quotas, which can be viewed but not changed.
package security

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/admin"
	"weir/internal/cli"
	"weir/internal/console/ui"
	"weir/internal/console/web"
)

// view is one tab of the area.
type view struct {
	label   string
	path    string
	right   string // that it needs
	content func(*web.Request) (g.Node, error)
}

// Register adds the area's pages.
func Register(rt *web.Router) {
	views := []view{
		{"ACLs", "/security", "DESCRIBE on the cluster", aclTable},
		{"SCRAM users", "/security/users", "DESCRIBE on the cluster", userTable},
		{"Quotas", "/security/quotas", "DESCRIBE_CONFIGS on the cluster", quotaTable},
	}
	for _, v := range views {
		var tabs []ui.Link
		for _, tab := range views {
			tabs = append(tabs, ui.Link{Label: tab.label, URL: tab.path, Current: tab.path == v.path})
		}
		rt.Page(v.path, func(r *web.Request) (web.Page, error) {
			content, err := v.content(r)
			if err != nil { // the tabs stay, because they need different rights
				content = web.ErrorNode(web.Needs(err, "%s", v.right))
			}
			return web.Page{Title: v.label, Body: g.Group{
				ui.PageHeader(ui.Header{Title: "Security", Subtitle: g.Text("View only. Make changes with weir acls and weir configs.")}),
				ui.Tabs(tabs...), ui.Card("", content),
			}}, nil
		})
	}
}

func aclTable(r *web.Request) (g.Node, error) {
	all, err := admin.AllACLs(r.Ctx, r.Client)
	if errors.Is(err, kerr.SecurityDisabled) {
		return ui.Empty("ACLs are not enforced", "The cluster has no authorizer.class.name, so every client may do everything."), nil
	} else if err != nil {
		return nil, err
	}
	resource := func(b admin.Binding) string { return b.ResourceType + " " + b.Name }
	text := func(b admin.Binding) string {
		return strings.Join([]string{b.Principal, resource(b), b.PatternType, b.Operation, b.PermissionType, b.Host}, " ")
	}
	slices.SortFunc(all, ui.By(text))
	return ui.Table[admin.Binding]{
		URL: r.URL, Noun: "ACLs", Search: text, Sort: "principal",
		Empty: ui.Empty("No ACLs", "Only super users have rights, unless allow.everyone.if.no.acl.found is set."),
		Columns: []ui.Column[admin.Binding]{
			nameColumn("Principal", func(b admin.Binding) string { return b.Principal }),
			{Title: "Permission", Cell: permissionBadge, Compare: ui.By(func(b admin.Binding) string { return b.PermissionType })},
			nameColumn("Operation", func(b admin.Binding) string { return b.Operation }),
			{Title: "Resource", Cell: resourceCell, Compare: ui.By(resource), Wide: true},
			nameColumn("Host", func(b admin.Binding) string { return b.Host }),
		},
	}.Render(all), nil
}

func nameColumn[T any](title string, value func(T) string) ui.Column[T] {
	return ui.Column[T]{Title: title, Cell: func(row T) g.Node { return ui.Name(value(row)) }, Compare: ui.By(value)}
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

func resourceCell(b admin.Binding) g.Node {
	kind := strings.ToLower(strings.ReplaceAll(b.ResourceType, "_", " "))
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

func userTable(r *web.Request) (g.Node, error) {
	users, err := admin.SCRAMUsers(r.Ctx, r.Client)
	if err != nil {
		return nil, err
	}
	name := func(u admin.SCRAMUser) string { return u.Name }
	columns := []ui.Column[admin.SCRAMUser]{nameColumn("User", name)}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		columns = append(columns, ui.Column[admin.SCRAMUser]{Title: mechanism, Cell: func(u admin.SCRAMUser) g.Node {
			for _, c := range u.Credentials {
				if c.Mechanism == mechanism {
					return ui.Text(ui.Number(c.Iterations) + " iterations")
				}
			}
			return ui.None()
		}})
	}
	return ui.Table[admin.SCRAMUser]{
		URL: r.URL, Noun: "users", Search: name, Sort: "user", Columns: columns,
		Empty: ui.Empty("No SCRAM users", "Users of PLAIN, OAuth, Kerberos and certificates are not stored in the cluster."),
	}.Render(users), nil
}

// quota is one limit of one entity.
type quota struct {
	entity map[string]*string // by type; nil stands for the default
	key    string
	value  float64
}

func (q quota) text() string {
	var words []string
	for _, kind := range []string{"user", "client-id", "ip"} {
		if name, ok := q.entity[kind]; ok {
			words = append(words, *cmp.Or(name, new("default")))
		}
	}
	return strings.Join(append(words, q.key), " ")
}

func quotaTable(r *web.Request) (g.Node, error) {
	entries, err := admin.Quotas(r.Ctx, r.Client, kmsg.NewPtrDescribeClientQuotasRequest())
	if err != nil {
		return nil, err
	}
	var all []quota
	for _, e := range entries {
		entity := map[string]*string{}
		for _, part := range e.Entity {
			entity[part.Type] = part.Name
		}
		for _, v := range e.Values {
			all = append(all, quota{entity: entity, key: v.Key, value: v.Value})
		}
	}
	slices.SortFunc(all, ui.By(quota.text))
	return ui.Table[quota]{
		URL: r.URL, Noun: "quotas", Search: quota.text, Empty: ui.Empty("No quotas", "No user, client or address has a rate limit."),
		Columns: []ui.Column[quota]{
			entityColumn("User", "user"), entityColumn("Client id", "client-id"), entityColumn("IP address", "ip"),
			nameColumn("Quota", func(q quota) string { return q.key }),
			{Title: "Limit", Cell: limitCell, Numeric: true, Compare: ui.By(func(q quota) float64 { return q.value })},
		},
	}.Render(all), nil
}

func entityColumn(title, kind string) ui.Column[quota] {
	return ui.Column[quota]{Title: title, Cell: func(q quota) g.Node {
		switch name, ok := q.entity[kind]; {
		case !ok:
			return ui.None()
		case name == nil:
			return ui.Badge(ui.Neutral, "default")
		default:
			return ui.Name(*name)
		}
	}}
}

func limitCell(q quota) g.Node {
	exact := strings.TrimSuffix(cli.Decimal(q.value, 64), ".0")
	switch {
	case strings.HasSuffix(q.key, "_byte_rate") && q.value < 1<<62:
		return h.Span(ui.Tooltip(exact+" bytes per second"), ui.Text(ui.Size(int64(q.value))+"/s"))
	case strings.HasSuffix(q.key, "_percentage"):
		return ui.Text(exact + "%")
	}
	return ui.Text(exact + "/s")
}
