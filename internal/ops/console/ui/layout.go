package ui

import (
	"embed"
	"net/url"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// Assets holds the folder "assets", which the server serves below AssetPath.
//
//go:embed assets
var Assets embed.FS

// AssetPath is the URL path of the files in Assets.
const AssetPath = "/assets/"

// Link is an entry of a navigation bar, of breadcrumbs or of tabs.
type Link struct {
	Label   string
	URL     string
	Current bool
}

// Section is an entry of the main navigation.
type Section struct {
	Label   string
	URL     string
	Icon    IconName
	Key     string // the key that opens it after "g"
	Current bool
}

// Frame is what surrounds the content of a page.
type Frame struct {
	Title       string
	Sections    []Section // none on the sign-in page, whose content is centred
	Cluster     string    // the bootstrap address
	User        string    // who is signed in, if anyone
	Groups      []string  // the user's
	SignOut     g.Node    // a form, if there is a session
	ReadOnly    bool
	Stylesheets []string // URLs, in addition to the base stylesheet
}

// Document returns a whole HTML document.
func Document(f Frame, content ...g.Node) g.Node {
	return h.Doctype(h.HTML(h.Lang("en"),
		h.Head(
			h.Meta(h.Charset("utf-8")),
			h.Meta(h.Name("viewport"), h.Content("width=device-width, initial-scale=1")),
			h.TitleEl(Text(shorten(f.Title, maxNameRunes)+" · Weir")),
			h.Link(h.Rel("icon"), h.Href(AssetPath+"icon.svg")),
			h.Script(h.Src(AssetPath+"theme.js")),
			g.Map(append([]string{AssetPath + "console.css"}, f.Stylesheets...), func(href string) g.Node {
				return h.Link(h.Rel("stylesheet"), h.Href(href))
			}),
			h.Script(h.Type("module"), h.Src(AssetPath+"console.js")),
		),
		h.Body(g.If(len(f.Sections) == 0, h.Class("bare")),
			h.A(h.Class("skip"), h.Href("#main"), g.Text("Skip to content")),
			topBar(f),
			h.Div(h.ID("connection"), h.Role("status")),
			h.Main(h.ID("main"), h.TabIndex("-1"), g.Group(content)),
			shortcutHelp(f.Sections),
		),
	))
}

func topBar(f Frame) g.Node {
	groups := g.If(len(f.Groups) > 0, Tooltip("Groups: "+strings.Join(f.Groups, ", ")))
	return h.Header(h.Class("top"), h.Div(h.Class("top-inner"),
		h.A(h.Class("brand"), h.Href("/"), Icon(iconWeir), g.Text("Weir")),
		g.If(len(f.Sections) > 0, h.Nav(h.Class("sections"), h.Aria("label", "Sections"), g.Map(f.Sections, func(s Section) g.Node {
			return h.A(h.Href(s.URL), current(s.Current), g.If(s.Key != "", h.Data("go", s.Key)), Icon(s.Icon), h.Span(Text(s.Label)))
		}))),
		h.Div(h.Class("top-tools"),
			g.If(f.Cluster != "", h.Span(h.Class("top-cluster"), Tooltip(f.Cluster), Text(f.Cluster))),
			g.If(f.ReadOnly, Badge(Info, "Read-only")),
			g.If(f.User != "", h.Span(h.Class("top-user"), groups, Icon(IconUser), Name(f.User))),
			f.SignOut,
			h.Button(h.Class("icon-button zone"), h.Title("Switch between UTC and local time"), h.Data("zone-toggle", ""), Zone()),
			iconButton(iconTheme, "Switch between light and dark", h.Data("theme-toggle", "")),
			iconButton(iconKeyboard, "Keyboard shortcuts", h.Data("help", "")),
		),
	))
}

func shortcutHelp(sections []Section) g.Node {
	row := func(what string, keys ...string) g.Node {
		return h.Div(h.Dt(g.Map(keys, func(key string) g.Node { return h.Kbd(g.Text(key)) })), h.Dd(Text(what)))
	}
	return h.Dialog(h.ID("shortcuts"), h.Aria("labelledby", "shortcuts-title"),
		h.Form(h.Method("dialog"),
			h.H2(h.ID("shortcuts-title"), g.Text("Keyboard shortcuts")),
			h.Button(h.Class("button"), g.Text("Close")),
		),
		h.Dl(
			g.Map(sections, func(s Section) g.Node { return g.If(s.Key != "", row("Go to "+s.Label, "g", s.Key)) }),
			row("Filter or search", "/"),
			row("Next or previous row", "j", "k"),
			row("Previous or next page of a table", "[", "]"),
			row("Leave a field, stop a search", "Esc"),
			row("Light or dark theme", "t"),
			row("UTC or local time", "z"),
			row("This help", "?"),
		),
	)
}

func current(is bool) g.Node { return g.If(is, h.Aria("current", "page")) }

// URL returns path with a query made of key and value pairs. Pairs with an empty value are left out.
func URL(path string, pairs ...string) string { return With(&url.URL{Path: path}, pairs...) }

// With returns the path and query of u with the given key and value pairs set. An empty value removes its key.
func With(u *url.URL, pairs ...string) string {
	query := u.Query()
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] == "" {
			query.Del(pairs[i])
		} else {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return (&url.URL{Path: u.Path, RawQuery: query.Encode()}).String()
}

// Header is the top of a page.
type Header struct {
	Crumbs   []Link // the pages above this one
	Title    string // may be a client's name
	Badges   []g.Node
	Subtitle g.Node
	Actions  []g.Node
}

// PageHeader returns the title of a page with its breadcrumbs and actions.
func PageHeader(p Header) g.Node {
	return h.Div(h.Class("page-header"),
		h.Div(h.Class("page-title"),
			g.If(len(p.Crumbs) > 0, h.Nav(h.Class("crumbs"), h.Aria("label", "Breadcrumbs"), g.Map(p.Crumbs, func(l Link) g.Node {
				return h.A(h.Href(l.URL), Name(l.Label))
			}))),
			h.Div(h.Class("row"), h.H1(Name(p.Title)), g.Group(p.Badges)),
			g.If(p.Subtitle != nil, h.P(h.Class("muted"), p.Subtitle)),
		),
		g.If(len(p.Actions) > 0, h.Div(h.Class("row"), g.Group(p.Actions))),
	)
}

// Card returns a box with a title, which may be empty.
func Card(title string, content ...g.Node) g.Node { return CardWith(title, nil, content...) }

// CardWith returns a card with something to the right of its title: actions, a legend or a note.
func CardWith(title string, aside g.Node, content ...g.Node) g.Node {
	return h.Section(h.Class("card"),
		g.If(title != "" || aside != nil, h.Header(g.If(title != "", h.H2(Text(title))), g.If(aside != nil, Row(aside)))),
		g.Group(content),
	)
}

// Stack sets its children below each other, evenly spaced. Pages, cards, forms and regions do that themselves.
func Stack(children ...g.Node) g.Node { return h.Div(h.Class("stack"), g.Group(children)) }

// Row sets its children side by side, wrapping when they do not fit.
func Row(children ...g.Node) g.Node { return h.Div(h.Class("row"), g.Group(children)) }

// Tabs returns links to the views of one object.
func Tabs(tabs ...Link) g.Node { return links("tabs", "Views", tabs) }

// Segments returns a compact choice among links, such as "JSON | Text | Hex".
func Segments(label string, choices ...Link) g.Node { return links("segments", label, choices) }

func links(class, label string, all []Link) g.Node {
	return h.Nav(h.Class(class), h.Aria("label", label), g.Map(all, func(l Link) g.Node {
		return h.A(h.Href(l.URL), current(l.Current), Text(l.Label))
	}))
}

// Details returns content that is folded until its summary is clicked. It stays open when its region refreshes.
func Details(summary g.Node, content ...g.Node) g.Node {
	return h.Details(h.Summary(summary), Stack(content...))
}
