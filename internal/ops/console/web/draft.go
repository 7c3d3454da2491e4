package web

import (
	"crypto/rand"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/ops/console/ui"
)

const (
	maxDrafts     = 8       // for each identity; the oldest is dropped
	maxDraftBytes = 4 << 20 // of their fields
)

// draft is a posted form. The server keeps it, so that it can be edited, and so that every page has an address that a
// browser can return to without posting again.
type draft struct {
	id     string
	url    *url.URL
	fields url.Values
	posted time.Time
	form   PageFunc       // nil if a button has posted it
	reply  PageFunc       // what the post has led to, unless that is a preview
	change *pendingChange // nil unless it has led to a preview
}

func (d *draft) address() string { return ui.URL(ChangePath, "id", d.id) }

// replay returns a request with the draft's address and fields.
func (d *draft) replay(r *Request) *Request {
	again := *r
	again.URL, again.Form, again.posted = d.url, maps.Clone(d.fields), true
	return &again
}

func (d *draft) size() (size int) {
	for name, values := range d.fields {
		for _, value := range values {
			size += len(name) + len(value)
		}
	}
	return size
}

// saveDraft keeps the request's fields, so a handler must have deleted passwords from them.
func (r *Request) saveDraft(d *draft) *draft {
	d.id, d.url, d.fields, d.posted = rand.Text(), r.URL, maps.Clone(r.Form), time.Now()
	id := r.Identity
	id.mu.Lock()
	defer id.mu.Unlock()
	total := d.size()
	for _, earlier := range id.drafts {
		total += earlier.size()
	}
	for len(id.drafts) >= maxDrafts || len(id.drafts) > 0 && total > maxDraftBytes {
		total -= id.drafts[0].size()
		id.drafts = slices.Delete(id.drafts, 0, 1)
	}
	id.drafts = append(id.drafts, d)
	return d
}

func (id *Identity) findDraft(draftID string) (*draft, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	for _, d := range id.drafts {
		if d.id == draftID {
			return d, nil
		}
	}
	return nil, expiredError()
}

func expiredError() error {
	return newError(http.StatusGone, "This preview has expired", "Start the change again to see a current preview.")
}

// serveRefusal shows an error about a post, above its form unless that is nil.
func (rt *Router) serveRefusal(w http.ResponseWriter, r *Request, form PageFunc, err error) {
	reply := form
	if form == nil {
		reply = func(*Request) (Page, error) { return Page{}, err }
	}
	r.address = r.saveDraft(&draft{form: form, reply: reply}).address()
	rt.servePage(w, r, reply, err)
}

// serveDraft shows a draft's preview, its result or its form.
func (rt *Router) serveDraft(w http.ResponseWriter, r *Request) {
	d, err := r.Identity.findDraft(r.Value("id"))
	switch {
	case err != nil:
		rt.writeErrorPage(w, r, err)
	case d.form != nil && r.Value("edit") != "":
		rt.servePage(w, d.replay(r), d.form, nil)
	case d.change == nil:
		rt.servePage(w, d.replay(r), d.reply, nil)
	case d.hasExpired():
		rt.serveExpired(w, r, d)
	default:
		rt.writePage(w, r, http.StatusOK, d.showChange())
	}
}

// serveExpired offers the form again, unless its change has been made.
func (rt *Router) serveExpired(w http.ResponseWriter, r *Request, d *draft) {
	r.address = d.address()
	if d.form == nil || d.change == nil || d.change.confirmed.Load() {
		rt.writeErrorPage(w, r, expiredError())
		return
	}
	rt.servePage(w, d.replay(r), d.form, expiredError())
}

func (d *draft) renderEditButton() g.Node {
	return g.If(d.form != nil, ui.ButtonLink(ui.Plain, "Edit", ui.URL(ChangePath, "id", d.id, "edit", "1")))
}
