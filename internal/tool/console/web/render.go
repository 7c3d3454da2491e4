package web

import (
	"net/http"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/base/escape"
)

// Page is what goes into the layout.
type Page struct {
	Title   string // of the browser tab; the body has its own heading
	Section string // path of the navigation entry to highlight, such as "/topics"; "" to derive it from the request's path
	Body    g.Node
}

func sectionOf(path string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return "/" + first
}

func (rt *Router) addBaseAssets() {}

// servePage renders a page, below an error about an earlier attempt if there is one.
func (rt *Router) servePage(w http.ResponseWriter, r *Request, render PageFunc, earlier error) {
	page, err := render(r)
	status := http.StatusOK
	if err != nil {
		page.Body, earlier = nil, err
	}
	if earlier != nil {
		p := describeError(earlier)
		status, page.Body = p.status, g.Group{errorNode(p), page.Body}
	}
	rt.writeHTML(w, status, h.Doctype(h.HTML(h.Head(h.TitleEl(g.Text(escape.Text(page.Title)))), h.Body(page.Body))))
}

func (rt *Router) writeErrorPage(w http.ResponseWriter, r *Request, err error) {
	rt.servePage(w, r, func(*Request) (Page, error) { return Page{}, err }, nil)
}

func errorNode(p problem) g.Node {
	return h.Div(h.Role("alert"), g.Text(escape.Text(p.title+": "+p.text+" "+p.hint)))
}

func previewPage(p *pendingChange) Page {
	return Page{Title: p.Title, Section: p.section, Body: h.Form(h.Method("post"), h.Action(changePath),
		p.Preview, h.Pre(g.Text(p.Command)), h.Input(h.Type("hidden"), h.Name("id"), h.Value(p.id)),
		g.If(p.Confirm != "", h.Input(h.Name("confirm"))), h.Button(g.Text(p.Action)))}
}

func resultPage(p *pendingChange) Page {
	if p.err != nil {
		return Page{Title: p.Title, Section: p.section, Body: ErrorNode(p.err)}
	}
	return Page{Title: p.Title, Section: p.section, Body: g.Group{g.Text(escape.Text(p.result.Text)), p.result.Details}}
}
