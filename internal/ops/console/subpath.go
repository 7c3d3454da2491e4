package console

import (
	"io"
	"net/http"
	"strings"
)

// addressAttributes are the attributes in which pages name addresses. The script requests no others.
var addressAttributes = []string{"href", "src", "action", "formaction", "data-src", "data-stream", "data-lazy"}

// mountAt serves next below prefix, such as "/kafka", while next reads and writes only paths from the root.
// A request may lack the prefix, because some proxies remove it, and probes and tunnels bypass the proxy.
func mountAt(prefix string, next http.Handler) http.Handler {
	if prefix == "" {
		return next
	}
	// Quotes are escaped in text and in the values of attributes, so what users have written cannot match.
	var pairs []string
	for _, name := range addressAttributes {
		start := " " + name + `="`
		pairs = append(pairs, start+"/", start+prefix+"/")
	}
	links := strings.NewReplacer(pairs...)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(&prefixWriter{ResponseWriter: w, prefix: prefix, links: links}, removePrefix(r, prefix))
	})
}

func removePrefix(r *http.Request, prefix string) *http.Request {
	if !strings.HasPrefix(r.URL.Path+"/", prefix+"/") {
		return r
	}
	inner := r.Clone(r.Context())
	inner.URL.Path = "/" + strings.TrimPrefix(r.URL.Path[len(prefix):], "/")
	inner.URL.RawPath = strings.TrimPrefix(r.URL.RawPath, prefix)
	return inner
}

// prefixWriter adds a prefix to the paths in redirects and in HTML. Downloads and assets pass unchanged.
type prefixWriter struct {
	http.ResponseWriter
	prefix string
	links  *strings.Replacer
}

func (w *prefixWriter) WriteHeader(status int) {
	if target := w.Header().Get("Location"); strings.HasPrefix(target, "/") {
		w.Header().Set("Location", w.prefix+target)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write needs no buffer, because the router writes each page, region and event in one call.
func (w *prefixWriter) Write(data []byte) (int, error) {
	mediaType, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
	if mediaType != "text/html" && mediaType != "text/event-stream" {
		return w.ResponseWriter.Write(data)
	}
	if _, err := io.WriteString(w.ResponseWriter, w.links.Replace(string(data))); err != nil {
		return 0, err
	}
	return len(data), nil
}

// Unwrap lets streams flush and set deadlines.
func (w *prefixWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
