package console

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

const (
	maxConnections  = 512
	maxRequests     = 128 // in progress, streams included
	maxPosts        = 8   // of those, the ones with a body
	maxVisitors     = 64  // sign-in forms in progress
	maxHTTP2Streams = 32  // of one connection
	maxFormBytes    = 4 << 20
	maxHeaderBytes  = 128 << 10 // a group id of 32 KiB triples in a URL
	queueTimeout    = 5 * time.Second
)

const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

func setHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin") // no-referrer would make forms send "Origin: null"
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// guard responds and returns false if a request is for a foreign host or comes from another site's page.
func (s *Server) guard(w http.ResponseWriter, r *http.Request) bool {
	setHeaders(w.Header())

	// This lets the script tell the console's errors from a proxy's.
	w.Header().Set("Weir-Console", "1")
	if s.exposure.secure() || s.exposure.address.IP.IsLoopback() { // elsewhere, browsers ignore it and log an error
		w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	}
	if !s.exposure.allowsHost(r.Host) {
		text := fmt.Sprintf("The console does not serve this host name. Use its IP address, or allow the name with --%shost.", s.options.FlagPrefix)
		http.Error(w, text, http.StatusMisdirectedRequest)
		return false
	}
	// Other sites may link to a page, but not load one in the background, which could start searches.
	site := r.Header.Get("Sec-Fetch-Site")
	isLink := r.Header.Get("Sec-Fetch-Dest") == "document" && r.Header.Get("Sec-Purpose") == "" // not a prefetch
	embedded := (site == "cross-site" || site == "same-site") && !isLink
	// Over plain HTTP beyond loopback, browsers omit those headers. Another site cannot send the one that our script adds.
	foreignStream := s.router.IsStream(r.URL.Path) && site != "same-origin" && r.Header.Get("Weir-Region") == ""
	if embedded || foreignStream || s.origins.Check(r) != nil {
		http.Error(w, "The console refuses requests from other sites.", http.StatusForbidden)
		return false
	}
	return true
}

// slots bounds how many requests do something at once.
type slots chan struct{}

// acquire waits briefly for a slot. Without one it responds and returns false.
func (s slots) acquire(w http.ResponseWriter, r *http.Request) bool {
	ctx, cancel := context.WithTimeout(r.Context(), queueTimeout)
	defer cancel()
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		w.Header().Set("Retry-After", "5")
		http.Error(w, "The console is busy. Retry in a few seconds.", http.StatusServiceUnavailable)
		return false
	}
}

func (s slots) release() { <-s }
