package web

import (
	"cmp"
	"io/fs"
	"net/http"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/console/ui"
)

// SignOutPath is where the page header's sign-out button posts.
const SignOutPath = "/sign-out"

// Page is what goes into the layout.
type Page struct {
	Title   string // of the browser tab; the body has its own heading
	Section string // path of the navigation entry to highlight, such as "/topics"; "" to derive it from the request's path
	Body    g.Node
}

func sections() []ui.Section {
	return []ui.Section{
		{Label: "Overview", URL: "/", Icon: ui.IconOverview, Key: "o"},
		{Label: "Topics", URL: "/topics", Icon: ui.IconTopics, Key: "t"},
		{Label: "Schemas", URL: "/schemas", Icon: ui.IconSchemas, Key: "c"},
		{Label: "Groups", URL: "/groups", Icon: ui.IconGroups, Key: "g"},
		{Label: "Clients", URL: "/clients", Icon: ui.IconUser, Key: "l"},
		{Label: "Transactions", URL: "/transactions", Icon: ui.IconTransactions, Key: "x"},
		{Label: "Mirrors", URL: "/mirrors", Icon: ui.IconMirrors, Key: "m"},
		{Label: "Connect", URL: "/connect", Icon: ui.IconConnect, Key: "n"},
		{Label: "Brokers", URL: "/brokers", Icon: ui.IconBrokers, Key: "b"},
		{Label: "Security", URL: "/security", Icon: ui.IconSecurity, Key: "s"},
	}
}

// sectionOf returns the navigation entry of an address: "/topics" for /topics/create and for /topic?name=x.
func sectionOf(address string) string {
	first := strings.TrimPrefix(address, "/")
	if end := strings.IndexAny(first, "/?#"); end >= 0 {
		first = first[:end]
	}
	switch first = strings.TrimSuffix(first, "s"); first {
	case "", "connect", "security":
		return "/" + first
	case "record":
		return "/topics"
	}
	return "/" + first + "s"
}

func (rt *Router) addBaseAssets() error {
	return fs.WalkDir(ui.Assets, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := ui.Assets.ReadFile(name)
		rt.assets["/"+name] = newAsset(data)
		return err
	})
}

// servePage renders a page, below an error about an earlier attempt if there is one.
func (rt *Router) servePage(w http.ResponseWriter, r *Request, render PageFunc, earlier error) {
	page, err := render(r)
	status := http.StatusOK
	switch {
	case err != nil:
		p := describeError(cmp.Or(earlier, err))
		status, page.Title, page.Body = p.status, cmp.Or(page.Title, p.title), errorPage(r, page.Title, p)
	case earlier != nil:
		p := describeError(earlier)
		status, page.Body = p.status, g.Group{errorNotice(p), page.Body}
	}
	rt.writePage(w, r, status, page)
}

func (rt *Router) writePage(w http.ResponseWriter, r *Request, status int, page Page) {
	a := r.Identity.access
	f := ui.Frame{
		Title: page.Title, Sections: sections(), Cluster: a.Bootstrap, User: a.Principal, ReadOnly: r.ReadOnly, Stylesheets: rt.stylesheets,
		Groups: a.Groups,
	}
	f.Sections = slices.DeleteFunc(f.Sections, func(s ui.Section) bool {
		visible := rt.visible[s.URL]
		return visible != nil && !visible(r)
	})
	current := sectionOf(cmp.Or(page.Section, r.URL.Path))
	for i := range f.Sections {
		f.Sections[i].Current = f.Sections[i].URL == current
	}
	if a.Login != nil {
		f.SignOut = h.Form(h.Method("post"), h.Action(SignOutPath), ui.Button(ui.Small, "Sign out"))
	}
	rt.writeHTML(w, status, ui.Document(f, page.Body, g.If(r.address != "", ui.Address(r.address))))
}

// ServeBare renders a page without navigation, for somebody who has no identity yet.
func (rt *Router) ServeBare(w http.ResponseWriter, status int, title string, content ...g.Node) {
	rt.writeHTML(w, status, ui.Document(ui.Frame{Title: title}, content...))
}

func (rt *Router) writeErrorPage(w http.ResponseWriter, r *Request, err error) {
	rt.servePage(w, r, func(*Request) (Page, error) { return Page{}, err }, nil)
}

func errorPage(r *Request, title string, p problem) g.Node {
	var action g.Node
	switch {
	case p.status >= http.StatusInternalServerError && !r.posted:
		action = ui.ButtonLink(ui.Plain, "Retry", r.LinkWith())
	case p.status == http.StatusNotFound, p.status == http.StatusGone:
		action = ui.ButtonLink(ui.Plain, "Go to the overview", "/")
	}
	return g.Group{g.If(title != "", ui.PageHeader(ui.Header{Title: title})), ui.Card("", errorNode(p, action))}
}

func errorNode(p problem, actions ...g.Node) g.Node {
	if p.right != "" {
		return ui.Denied(p.right, actions...)
	}
	return ui.Failure(p.title, strings.TrimSpace(p.text+"\n"+p.hint), actions...)
}

func errorNotice(p problem) g.Node {
	lines := g.Map(strings.Split(p.text, "\n"), func(line string) g.Node { return h.P(ui.Text(line)) })
	return ui.Notice(ui.Bad, p.title, h.Role("alert"), lines, g.If(p.hint != "", h.P(ui.Muted(p.hint))))
}

func previewPage(d *draft, refusal string) Page {
	p := d.change
	variant := ui.Button(ui.Plain, p.Variant.Label, h.FormAction(p.Variant.URL), h.FormNoValidate())
	return Page{Title: p.Title, Section: p.Back, Body: g.Group{
		ui.PageHeader(ui.Header{Title: p.Title, Subtitle: g.Text("Review the change. Nothing has been changed yet.")}),
		ui.Confirm(ui.Confirmation{
			Action: ChangePath, Hidden: ui.Hidden("id", d.id), Preview: p.Preview, Command: p.Command,
			Name: p.Confirm, Error: refusal, Button: p.Action, Cancel: p.Back,
			More: g.Group{g.If(p.Variant.URL != "", variant), d.renderEditButton()},
		}),
	}}
}

func resultPage(d *draft) Page {
	p := d.change
	outcome := ui.Notice(ui.Good, p.result.Text, h.Role("status"))
	next := ui.ButtonLink(ui.Primary, cmp.Or(p.result.NextLabel, "Continue"), cmp.Or(p.result.Next, p.Back, "/"))
	if p.err != nil {
		outcome = errorNotice(describeFailedChange(p.err))
		next = g.Group{d.renderEditButton(), ui.ButtonLink(ui.Plain, "Back", cmp.Or(p.Back, "/"))}
	}
	command := h.Div(h.Class("field"), h.Span(h.Class("field-label"), g.Text("Equivalent command")), ui.Command(p.Command))
	return Page{Title: p.Title, Section: p.Back, Body: g.Group{
		ui.PageHeader(ui.Header{Title: p.Title}),
		h.Div(h.Class("card confirm"), outcome, p.result.Details, g.If(p.Command != "", command), ui.Row(next)),
	}}
}
