package web

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/common/base/escape"
	"weir/internal/ops/console/ui"
)

// ChangePath is the address of previews and results.
const ChangePath = "/change"

// previewLifetime bounds how much the cluster may differ from what was previewed.
const previewLifetime = 10 * time.Minute

// Change is a planned modification. The server keeps it between preview and confirmation, so what runs is what was shown,
// and it runs at most once.
type Change struct {
	Title   string // "Delete topic orders"; it is logged, so it holds no secrets or record contents
	Action  string // the button: "Delete topic"
	Preview g.Node // what will happen; may be nil
	Command string // the equivalent command, from Request.Command; may have several lines
	// Confirm makes the change destructive: the viewer must type this name, as escape.Text shows it.
	Confirm string
	// Variant, unless it is zero, is a button that posts to its address, for the preview of a related change.
	Variant ui.Link
	// Immediate skips the preview and the result page. It is for the demo's controls only.
	Immediate bool
	Back      string // where Cancel leads, and the result unless it says otherwise
	// Run makes the change. It must use the request that it is given: the one that planned the change has ended.
	Run func(*Request) (Result, error)
}

// Result is what a change has done.
type Result struct {
	Text      string // "Topic orders was deleted."
	Details   g.Node // may be nil
	Next      string // where to continue; "" for the change's Back
	NextLabel string // "" for "Continue"
}

type pendingChange struct {
	*Change

	confirmed atomic.Bool

	mu     sync.Mutex // held while the change runs
	ran    bool
	result Result
	err    error
}

// Change serves a change at path. GET renders the form, which posts to the same path. POST calls plan, which checks the
// input and modifies nothing, and then shows the preview. If plan fails, the form is rendered again below the error, with
// the posted fields in Request.Form, and likewise for the preview's Edit button.
// The form is nil for a change that a button on another page posts.
func (rt *Router) Change(path string, form PageFunc, plan func(*Request) (*Change, error)) {
	rt.changePaths = append(rt.changePaths, path)
	if form != nil {
		rt.Page(path, func(r *Request) (Page, error) {
			if r.ReadOnly {
				return Page{}, readOnlyError()
			}
			return form(r)
		})
	}
	rt.handle("POST", path, requestTimeout, func(w http.ResponseWriter, r *Request) {
		if r.ReadOnly {
			rt.writeErrorPage(w, r, readOnlyError())
			return
		}
		change, err := plan(r)
		switch {
		case err != nil:
			rt.serveRefusal(w, r, form, err)
		case change.Immediate:
			if _, err := rt.run(r, change); err != nil {
				rt.writeErrorPage(w, r, err)
				return
			}
			redirect(w, change.Back)
		default:
			d := r.saveDraft(&draft{form: form, change: &pendingChange{Change: change}})
			redirect(w, d.address())
		}
	})
}

func readOnlyError() error {
	return newError(http.StatusForbidden, "The console is read-only", "It was started in read-only mode and makes no changes.")
}

func redirect(w http.ResponseWriter, to string) {
	w.Header().Set("Location", to)
	w.WriteHeader(http.StatusSeeOther)
}

func (d *draft) hasExpired() bool { return d.change == nil || time.Since(d.posted) > previewLifetime }

func (d *draft) showChange() Page {
	d.change.mu.Lock()
	defer d.change.mu.Unlock()
	if d.change.ran {
		return resultPage(d)
	}
	return previewPage(d, "")
}

func (rt *Router) confirmChange(w http.ResponseWriter, r *Request) {
	d, err := r.Identity.findDraft(r.Value("id"))
	if r.ReadOnly {
		err = readOnlyError()
	}
	if err != nil {
		rt.writeErrorPage(w, r, err)
		return
	}
	if d.hasExpired() {
		rt.serveExpired(w, r, d)
		return
	}
	p := d.change
	r.address = d.address()
	if name := escape.Text(p.Confirm); name != "" && r.Value(ui.ConfirmField) != name {
		rt.writePage(w, r, http.StatusBadRequest, previewPage(d, "The name does not match, so nothing was changed."))
		return
	}
	if err := r.Identity.confirmLogin(r.Ctx); err != nil && !p.confirmed.Load() {
		refusal := "Your login could not be checked, so nothing was changed: " + ErrorText(err)
		rt.writePage(w, r, http.StatusServiceUnavailable, previewPage(d, refusal))
		return
	}
	// A repeated click waits on the result page, where it holds none of the few POST slots.
	repeated := p.confirmed.Swap(true)
	if !repeated {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.ran, p.err = true, errInternal // stays if Run panics
		p.result, p.err = rt.run(r, p.Change)
	}
	redirect(w, d.address())
}

func (rt *Router) run(r *Request, change *Change) (Result, error) {
	// A change of several steps must not stop halfway because the browser has left.
	ctx, cancel := context.WithTimeout(r.Identity.ctx, requestTimeout)
	defer cancel()
	detached := *r
	detached.Ctx = ctx
	result, err := change.Run(&detached)
	r.Identity.clearCache()
	r.Identity.Rights().Expire()
	logger := rt.options.Logger.With("principal", cmp.Or(r.Identity.Principal(), "ANONYMOUS"), "remote", r.remote, "change", change.Title)
	if err != nil {
		// The error's text may repeat a value that the viewer entered, which can be a secret.
		logger.Warn("console change failed", "reason", describeError(err).title)
	} else {
		logger.Info("console change made")
	}
	return result, err
}
