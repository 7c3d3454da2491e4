// Package security is the console's Security area.
//
//	acls.go    the list of ACLs;  aclchanges.go  their form, previews and warnings
//	users.go   SCRAM users
//	quotas.go  the list of quotas;  quotachanges.go  changes to them
package security

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	aclsPath        = "/security"
	setACLPath      = "/security/acl"
	deleteACLPath   = "/security/acl/delete"
	usersPath       = "/security/users"
	setUserPath     = "/security/user"
	deleteUserPath  = "/security/user/delete"
	quotasPath      = "/security/quotas"
	setQuotaPath    = web.QuotaPath
	deleteQuotaPath = "/security/quota/delete"

	maxNameBytes = 4096 // far below what a request can carry
)

// view is one tab of the area.
type view struct {
	label   string
	path    string
	read    web.Right
	change  web.Right
	content func(*web.Request) (g.Node, error)
	add     ui.Link
}

// Register adds the area's pages.
func Register(rt *web.Router) {
	rt.Change(setACLPath, aclForm, planSetACL)
	rt.Change(deleteACLPath, nil, planDeleteACL)
	rt.Change(setUserPath, userForm, planSetUser)
	rt.Change(deleteUserPath, nil, planDeleteUser)
	rt.Change(setQuotaPath, quotaForm, planSetQuota)
	rt.Change(deleteQuotaPath, nil, planDeleteQuota)
	describe, alter := web.OnCluster(kmsg.ACLOperationDescribe), web.OnCluster(kmsg.ACLOperationAlter)
	describeConfigs := web.OnCluster(kmsg.ACLOperationDescribeConfigs)
	alterConfigs := web.OnCluster(kmsg.ACLOperationAlterConfigs)
	quotas := view{
		"Quotas", quotasPath, describeConfigs, alterConfigs, quotaTable, ui.Link{Label: "Add quota", URL: setQuotaPath},
	}
	views := []view{
		{"ACLs", aclsPath, describe, alter, aclTable, ui.Link{Label: "Add ACL", URL: setACLPath}},
		{"SCRAM users", usersPath, describe, alter, userTable, ui.Link{Label: "Add user", URL: setUserPath}},
		quotas,
	}
	rt.ShowSection(aclsPath, func(r *web.Request) bool { return r.May(describe) || r.May(describeConfigs) })
	for _, v := range views {
		rt.Page(v.path, func(r *web.Request) (web.Page, error) {
			if v.path == aclsPath && !r.May(describe) && r.May(describeConfigs) { // the navigation leads here
				return quotas.render(r, views), nil
			}
			return v.render(r, views), nil
		})
	}
}

func (v view) render(r *web.Request, all []view) web.Page {
	var tabs []web.Tab
	for _, tab := range all {
		link := ui.Link{Label: tab.label, URL: tab.path, Current: tab.path == v.path}
		tabs = append(tabs, web.Tab{Link: link, Needs: []web.Right{tab.read}})
	}
	content, err := v.content(r)
	if errors.Is(err, kerr.SecurityDisabled) {
		content = ui.Empty("ACLs are not enforced",
			"The cluster has no authorizer.class.name, so every client may do everything.")
	} else if err != nil { // the tabs stay, because they need different rights
		content = web.ErrorNode(web.Needs(err, "%s", v.read))
	}
	add := r.Offer(g.If(err == nil, ui.ButtonLink(ui.Primary, v.add.Label, v.add.URL)), v.change)
	return web.Page{Title: v.label, Body: g.Group{
		ui.PageHeader(ui.Header{Title: "Security", Actions: []g.Node{add}}),
		r.Tabs(tabs...), ui.Card("", content),
	}}
}

func nameColumn[T any](title string, value func(T) string) ui.Column[T] {
	return ui.Column[T]{Title: title, Cell: func(row T) g.Node { return ui.Name(value(row)) }, Compare: ui.By(value)}
}

// actionsColumn returns the buttons that change or delete a row.
func actionsColumn[T any](
	r *web.Request, needs kmsg.ACLOperation, edit string, links func(T) (edit, remove string),
) ui.Column[T] {
	return ui.Column[T]{Cell: func(row T) g.Node {
		editURL, deleteURL := links(row)
		buttons := ui.Row(ui.ButtonLink(ui.Small, edit, editURL), ui.PostButton(ui.Small, "Delete", deleteURL))
		return r.Offer(buttons, web.OnCluster(needs))
	}}
}

func formPage(title, action, back string, fields ...g.Node) web.Page {
	return web.Page{Title: title, Body: g.Group{
		ui.PageHeader(ui.Header{Crumbs: []ui.Link{{Label: "Security", URL: back}}, Title: title}),
		ui.Card("", ui.Form("post", action, g.Group(fields), ui.FormButtons(back))),
	}}
}

func warning(tone ui.Tone, title, text string) g.Node {
	return ui.Notice(tone, title, h.P(ui.Text(text)))
}

// checkLengths refuses names that no request could carry.
func checkLengths(names ...string) error {
	for _, name := range names {
		if len(name) > maxNameBytes {
			return web.Invalid("A name has at most %s bytes.", ui.Number(maxNameBytes))
		}
	}
	return nil
}
