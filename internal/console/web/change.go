package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/base/escape"
	"weir/internal/console/ui"
)

// ChangePath is the address of previews and results.
const ChangePath = "/change"

const (
	maxPendingChanges = 8                // for each identity; the oldest is dropped
	maxPendingBytes   = 4 << 20          // of the forms that they were planned from
	previewLifetime   = 10 * time.Minute // after that, the cluster may differ too much from what was previewed
)

// Change is a planned modification. The server keeps it between preview and confirmation, so what runs is what was shown,
// and it runs at most once.
type Change struct {
	Title   string // "Delete topic orders"; it is logged, so it holds no secrets or record contents
	Action  string // the button: "Delete topic"
	Preview g.Node // what will happen; may be nil
	Command string // the equivalent command, from Request.Command; may have several lines
	// Confirm makes the change destructive: the viewer must type this name, as escape.Text shows it.
	Confirm string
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
	id      string
	planned time.Time
	size    int // of its form

	confirmed atomic.Bool

	mu     sync.Mutex // held while the change runs
	ran    bool
	result Result
	err    error
}

// Change serves a change at path. GET renders the form, which posts to the same path. POST calls plan, which checks the
// input and modifies nothing, and then shows the preview. If plan fails, the form is rendered again below the error, with
// the posted fields in Request.Form. The form is nil for a change that a button on another page posts.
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
		case err != nil && form != nil:
			rt.servePage(w, r, form, err)
		case err != nil:
			rt.writeErrorPage(w, r, err)
		case change.Immediate:
			if _, err := rt.run(r, change); err != nil {
				rt.writeErrorPage(w, r, err)
				return
			}
			redirect(w, change.Back)
		default:
			p := &pendingChange{Change: change, id: rand.Text(), planned: time.Now(), size: formSize(r.Form)}
			r.Identity.addChange(p)
			redirect(w, ui.URL(ChangePath, "id", p.id))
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

func formSize(form url.Values) (size int) {
	for name, values := range form {
		for _, value := range values {
			size += len(name) + len(value)
		}
	}
	return size
}

func (id *Identity) addChange(p *pendingChange) {
	id.mu.Lock()
	defer id.mu.Unlock()
	total := p.size
	for _, earlier := range id.changes {
		total += earlier.size
	}
	for len(id.changes) >= maxPendingChanges || len(id.changes) > 0 && total > maxPendingBytes {
		total -= id.changes[0].size
		id.changes = slices.Delete(id.changes, 0, 1)
	}
	id.changes = append(id.changes, p)
}

func (id *Identity) findChange(changeID string) (*pendingChange, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.changes = slices.DeleteFunc(id.changes, func(p *pendingChange) bool { return time.Since(p.planned) > previewLifetime })
	for _, p := range id.changes {
		if p.id == changeID {
			return p, nil
		}
	}
	return nil, newError(http.StatusGone, "This preview has expired", "Start the change again to see a current preview.")
}

func showChange(r *Request) (Page, error) {
	p, err := r.Identity.findChange(r.Value("id"))
	if err != nil {
		return Page{}, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ran {
		return resultPage(p), nil
	}
	return previewPage(p, ""), nil
}

func (rt *Router) confirmChange(w http.ResponseWriter, r *Request) {
	p, err := r.Identity.findChange(r.Value("id"))
	if r.ReadOnly {
		err = readOnlyError()
	}
	if err != nil {
		rt.writeErrorPage(w, r, err)
		return
	}
	if name := escape.Text(p.Confirm); name != "" && r.Value(ui.ConfirmField) != name {
		rt.writePage(w, r, http.StatusBadRequest, previewPage(p, "The name does not match, so nothing was changed."))
		return
	}
	if err := r.Identity.confirmLogin(r.Ctx); err != nil && !p.confirmed.Load() {
		refusal := "Your login could not be checked, so nothing was changed: " + ErrorText(err)
		rt.writePage(w, r, http.StatusServiceUnavailable, previewPage(p, refusal))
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
	redirect(w, ui.URL(ChangePath, "id", p.id))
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
