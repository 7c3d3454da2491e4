// Package web is what the console's pages build on. An area registers handlers with a Router; a handler gets a Request
// with the viewer's Kafka client, and returns HTML nodes or an error.
//
//	router.go    pages, regions, downloads and assets
//	request.go   the request, links, and the demo's controls
//	identity.go  a principal's Kafka client, background work and state
//	login.go     whether its login is still valid; loginpoll.go: which brokers are asked
//	rights.go    what the viewer is offered
//	cache.go     results that the viewers of one identity share
//	change.go    the only path for changes: preview, confirmation, result
//	draft.go     posted forms, which are kept for Edit and Back
//	postpage.go  posted forms that change nothing
//	command.go   the equivalent command of a change
//	stream.go    server-sent events
//	errors.go    errors as a status and an explanation
//	render.go    the layout around a page
//
// Only a Change may modify the cluster: read-only mode and the audit log depend on it.
package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"mime"
	"net/http"
	"path"
	"sync/atomic"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/common/base/limit"
)

// requestTimeout bounds the context of every handler except a stream's.
const requestTimeout = 30 * time.Second

// Options apply to all requests.
type Options struct {
	ReadOnly bool
	Demo     Demo // nil outside weir demo
	Logger   *slog.Logger
	Limits   *limit.Set // may be nil
}

// Router maps exact paths to handlers. Names of topics, groups and so on belong in query parameters.
type Router struct {
	options     Options
	mux         *http.ServeMux
	assets      map[string]asset
	stylesheets []string
	streamPaths []string
	changePaths []string
	streams     atomic.Int32
	visible     map[string]func(*Request) bool // by the path of a navigation entry
}

type asset struct {
	data []byte
	etag string
}

func newAsset(data []byte) asset {
	return asset{data: data, etag: fmt.Sprintf(`"%x"`, sha256.Sum256(data))}
}

// NewRouter returns a router without areas.
func NewRouter(o Options) *Router {
	rt := &Router{options: o, mux: http.NewServeMux(), assets: map[string]asset{}}
	if err := rt.addBaseAssets(); err != nil {
		panic(err) // the files are embedded
	}
	rt.handle("GET", ChangePath, requestTimeout, rt.serveDraft)
	rt.handle("POST", ChangePath, requestTimeout, rt.confirmChange)
	rt.mux.HandleFunc("/", rt.adapt(requestTimeout, func(w http.ResponseWriter, r *Request) {
		rt.writeErrorPage(w, r, NotFound("The console has no page at this address."))
	}))
	return rt
}

// PageFunc renders a page.
type PageFunc func(*Request) (Page, error)

// Limits returns the set in which areas register their limits.
func (rt *Router) Limits() *limit.Set { return rt.options.Limits }

// ChangePaths returns the paths of the registered changes.
func (rt *Router) ChangePaths() []string { return rt.changePaths }

// Page serves a whole page. With an error, the page's title and section are still used if the handler returns them.
func (rt *Router) Page(path string, page PageFunc) {
	rt.handle("GET", path, requestTimeout, func(w http.ResponseWriter, r *Request) { rt.servePage(w, r, page, nil) })
}

// Region serves a fragment of HTML, which the script loads into a page.
func (rt *Router) Region(path string, region func(*Request) (g.Node, error)) {
	rt.handle("GET", path, requestTimeout, func(w http.ResponseWriter, r *Request) {
		node, err := region(r)
		if err != nil {
			p := describeError(err)
			rt.writeHTML(w, p.status, errorNode(p))
			return
		}
		rt.writeHTML(w, http.StatusOK, node)
	})
}

// Download serves bytes as a file, which a browser saves and never displays.
func (rt *Router) Download(path string, file func(*Request) (name string, data []byte, err error)) {
	rt.handle("GET", path, requestTimeout, func(w http.ResponseWriter, r *Request) {
		name, data, err := file(r)
		if err != nil {
			rt.writeErrorPage(w, r, err)
			return
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
		rt.write(w, http.StatusOK, data)
	})
}

// Asset serves an embedded file as /assets/NAME, without sign-in. Every page links every stylesheet.
func (rt *Router) Asset(urlPath string, data []byte) {
	rt.assets[urlPath] = newAsset(data)
	if path.Ext(urlPath) == ".css" {
		rt.stylesheets = append(rt.stylesheets, urlPath)
	}
}

// ServeAsset responds and returns true if the request is for an asset.
func (rt *Router) ServeAsset(w http.ResponseWriter, req *http.Request) bool {
	a, ok := rt.assets[req.URL.Path]
	if !ok {
		return false
	}
	// The system's table of types may be missing or wrong, and browsers refuse a script of another type.
	types := map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}
	if t, ok := types[path.Ext(req.URL.Path)]; ok {
		w.Header().Set("Content-Type", t)
	}
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("ETag", a.etag)
	http.ServeContent(w, req, req.URL.Path, time.Time{}, bytes.NewReader(a.data))
	return true
}

type identityKey struct{}

// Serve handles a request with the rights of id.
func (rt *Router) Serve(w http.ResponseWriter, req *http.Request, id *Identity) {
	rt.mux.ServeHTTP(w, req.WithContext(context.WithValue(req.Context(), identityKey{}, id)))
}

func (rt *Router) handle(method, path string, timeout time.Duration, h func(http.ResponseWriter, *Request)) {
	if path == "/" {
		path = "/{$}"
	}
	rt.mux.HandleFunc(method+" "+path, rt.adapt(timeout, h))
}

func (rt *Router) adapt(timeout time.Duration, h func(http.ResponseWriter, *Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		id := req.Context().Value(identityKey{}).(*Identity)
		ctx, cancel := context.WithTimeout(req.Context(), timeout)
		defer cancel()
		defer context.AfterFunc(id.ctx, cancel)()
		r := &Request{
			Ctx: ctx, Identity: id, URL: req.URL, ReadOnly: rt.options.ReadOnly, Demo: rt.options.Demo,
			remote: req.RemoteAddr, posted: req.Method == http.MethodPost,
		}
		if err := req.ParseForm(); err != nil {
			rt.writeErrorPage(w, r, formError(err))
			return
		}
		c, release, err := id.acquire()
		if err != nil {
			rt.writeErrorPage(w, r, err)
			return
		}
		defer release()
		r.Client, r.Form = c, req.Form
		h(w, r)
	}
}

func (rt *Router) writeHTML(w http.ResponseWriter, status int, node g.Node) {
	var body bytes.Buffer
	if node != nil {
		if err := node.Render(&body); err != nil {
			rt.options.Logger.Error("rendering a console page failed", "err", err)
			http.Error(w, "The page could not be rendered.", http.StatusInternalServerError)
			return
		}
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	rt.write(w, status, body.Bytes())
}

func (rt *Router) write(w http.ResponseWriter, status int, body []byte) {
	w.WriteHeader(status)
	if _, err := w.Write(body); err != nil {
		rt.options.Logger.Debug("a browser did not read the console's response", "err", err)
	}
}
