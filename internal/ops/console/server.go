package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/network/gate"
	"weir/internal/ops/console/sso"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// DefaultAddress is where the console listens unless told otherwise.
const DefaultAddress = "127.0.0.1:9080"

// Options are the settings of the HTTP side.
type Options struct {
	Listen         string
	ReadOnly       bool
	AllowAnonymous bool     // serve beyond loopback without sign-in
	Hosts          []string // more host names to accept
	TLSCert        string   // PEM files
	TLSKey         string
	ProxyURL       string   // the HTTPS address of a proxy in front of the console; it may have a path
	SchemaRegistry string   // URLs; they override schema.registry.url
	RegistryConfig string   // a properties file for the registry, instead of the cluster's
	Connect        string   // the URL of Kafka Connect; "" for none
	ConnectConfig  string   // a properties file with its credentials and TLS settings
	FlagPrefix     string   // of these options' flags, for error messages
	Demo           web.Demo // nil outside weir demo
	Logger         *slog.Logger
	Limits         *limit.Set // of the node that serves the console; nil: the console logs its own
	MaxConnections int        // 0: 512
	OIDC           sso.Options

	RegistryWritable bool // viewers may register schemas in a registry that the operator has named
}

// Server is a console that has bound its address.
type Server struct {
	options  Options
	cluster  Cluster
	exposure exposure
	listener net.Listener
	http     *http.Server
	router   *web.Router
	origins  *http.CrossOriginProtection
	requests slots
	posts    slots
	visitors slots // sign-in forms that are being read or wait for signIns
	signIns  slots
	buffers  batch.Pool // apart from the node's, because a search holds a window while it matches

	token    string        // what viewers must present; "" if none is needed
	shared   *web.Identity // of all viewers, unless they sign in
	sessions *sessions
	throttle *throttle

	provider    *sso.Provider // nil without single sign-on
	ssoRequests slots         // apart from signIns, so that passwords work while the provider hangs
}

const maxDecompressionBytes = 24 << 20

// Listen checks that the options are safe for this cluster, and binds the address. Call Start, and Close in any case.
func Listen(o Options, c Cluster) (*Server, error) {
	e, err := newExposure(o, c.mode)
	if err != nil {
		return nil, err
	}
	registry, err := newRegistrySource(o, c)
	if err != nil {
		return nil, err
	}
	connectClient, err := newConnectClient(o)
	if err != nil {
		return nil, err
	}
	o.Limits = cmp.Or(o.Limits, limit.NewSet(time.Now, o.Logger))
	pageOptions := web.Options{ReadOnly: o.ReadOnly, Demo: o.Demo, Logger: o.Logger, Limits: o.Limits}
	s := &Server{
		options: o, cluster: c, exposure: e, origins: http.NewCrossOriginProtection(),
		router:   newRouter(pageOptions, registry, connectClient),
		requests: make(slots, maxRequests), posts: make(slots, maxPosts),
		visitors: make(slots, maxVisitors), signIns: make(slots, maxSignIns),
		sessions: newSessions(), throttle: newThrottle(), ssoRequests: make(slots, maxSSORequests),
	}
	s.buffers.Readers.SetBudget(o.Limits, "console_decompression", maxDecompressionBytes)
	if o.OIDC.IsSet() {
		s.provider, err = newProvider(o, c)
		if err != nil {
			return nil, err
		}
	}
	if e.proxy != nil { // it may replace the Host header
		if err := s.origins.AddTrustedOrigin("https://" + e.proxy.Host); err != nil {
			return nil, err
		}
	}
	if c.mode == ownCredentials || o.Demo != nil { // other users of this machine can connect to loopback too
		s.token = rand.Text()
	}
	if s.listener, err = net.ListenTCP("tcp", e.address); err != nil {
		return nil, fmt.Errorf("the console cannot listen: %w\nhint: choose another address with --%slisten", err, o.FlagPrefix)
	}
	s.listener = gate.New(s.listener, o.Limits.Register(limit.Spec{
		Name: "console_connections", Max: int64(cmp.Or(o.MaxConnections, maxConnections)), Setting: "ulimit -n",
		Effect: "new connections to the console displace others or are refused",
	}))
	s.http = &http.Server{
		Handler:   mountAt(e.subPath(), http.HandlerFunc(s.serve)),
		TLSConfig: e.tls, MaxHeaderBytes: maxHeaderBytes, ConnContext: gate.ConnContext,
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 90 * time.Second, IdleTimeout: time.Minute,
		HTTP2:    &http.HTTP2Config{MaxConcurrentStreams: maxHTTP2Streams},
		ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelWarn),
	}
	return s, nil
}

// Start serves in the background. A node learns its address only after Listen, so bootstrap replaces the cluster's.
// The channel reports a failure of the listener.
func (s *Server) Start(bootstrap string) <-chan error {
	s.cluster.Bootstrap = bootstrap
	if s.cluster.mode != signIn {
		access := web.Access{
			Bootstrap: bootstrap, ConfigFile: s.cluster.configFile, Properties: s.cluster.props, Buffers: &s.buffers,
		}
		if s.cluster.mode == ownCredentials {
			access.Principal = ownPrincipal(s.cluster)
		}
		s.shared = web.NewIdentity(access, s.options.Logger)
	}
	failed := make(chan error, 1)
	go func() {
		var err error
		if s.exposure.tls != nil {
			err = s.http.ServeTLS(s.listener, "", "")
		} else {
			err = s.http.Serve(s.listener)
		}
		if !errors.Is(err, http.ErrServerClosed) {
			s.options.Logger.Error("the console has stopped serving", "err", err)
			failed <- err
		}
	}()
	return failed
}

func (s *Server) port() int { return s.listener.Addr().(*net.TCPAddr).Port }

// URL returns the address to open. It may contain the access token, so it must not be logged.
func (s *Server) URL() string {
	if s.token != "" {
		return s.exposure.url(s.port()) + "?token=" + s.token
	}
	return s.exposure.url(s.port())
}

// Close ends all requests, sessions and Kafka connections.
func (s *Server) Close() error {
	err := s.http.Close()
	if closeErr := s.listener.Close(); !errors.Is(closeErr, net.ErrClosed) { // open only if Start was not called
		err = errors.Join(err, closeErr)
	}
	s.sessions.close()
	if s.shared != nil {
		s.shared.Close()
	}
	return err
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/livez" || r.URL.Path == "/readyz" {
		serveHealth(w)
		return
	}
	if !s.guard(w, r) || s.router.ServeAsset(w, r) {
		return
	}
	id := s.identify(w, r)
	if id == nil || !s.requests.acquire(w, r) {
		return
	}
	defer s.requests.release()
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		if !s.posts.acquire(w, r) {
			return
		}
		defer s.posts.release()
	}
	defer gate.HoldRequest(r)()
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	s.router.Serve(&revocableWriter{ResponseWriter: w, server: s, request: r, identity: id}, r, id)
}

// serveHealth ignores the cluster, because the console is needed most when the cluster is in trouble.
// It reveals nothing, so it is served under any host name that a load balancer may send.
func serveHealth(w http.ResponseWriter) {
	setHeaders(w.Header())
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, "ok")
}

// identify returns the identity whose rights a request has, or responds itself and returns nil.
func (s *Server) identify(w http.ResponseWriter, r *http.Request) *web.Identity {
	switch query := r.URL.Query(); {
	case s.cluster.mode == signIn:
		return s.identifySession(w, r)
	case s.token == "":
		return s.shared
	case s.isToken(query.Get("token")):
		s.setCookie(w, s.token)
		redirect(w, ui.With(r.URL, "token", ""))
	case s.isToken(s.cookie(r)):
		return s.shared
	default:
		s.router.ServeBare(w, http.StatusUnauthorized, "Token needed", ui.Card("",
			ui.Empty("This console needs its token", "Open the whole address that the command printed when it started, including ?token=.")))
	}
	return nil
}

func (s *Server) isToken(text string) bool {
	return subtle.ConstantTimeCompare([]byte(text), []byte(s.token)) == 1
}

// cookieName contains the port and the sub-path, so that consoles on one host have separate cookies.
// The prefix __Host-, which keeps other hosts from setting the cookie, requires Path=/.
func (s *Server) cookieName() string {
	name := fmt.Sprint("weir-console-", s.port())
	if path := s.exposure.subPath(); path != "" {
		name += fmt.Sprintf("-%x", path)
	}
	if s.exposure.secure() {
		return "__Host-" + name
	}
	return name
}

func (s *Server) cookie(r *http.Request) string {
	c, err := r.Cookie(s.cookieName())
	if err != nil {
		return ""
	}
	return c.Value
}

// setCookie removes the cookie if value is empty. SameSite is Lax, so that links from chats and tickets work.
func (s *Server) setCookie(w http.ResponseWriter, value string) {
	s.setNamedCookie(w, s.cookieName(), value)
}

func (s *Server) setNamedCookie(w http.ResponseWriter, name, value string) {
	c := &http.Cookie{
		Name: name, Value: value, Path: "/",
		HttpOnly: true, Secure: s.exposure.secure(), SameSite: http.SameSiteLaxMode,
	}
	if value == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, c)
}

// redirect leads to a path of the console, or to the overview if a browser could read the target as another site,
// or as outside the sub-path.
func redirect(w http.ResponseWriter, target string) {
	u, err := url.Parse(target)
	isPath := strings.HasPrefix(target, "/") && !strings.HasPrefix(target, "//") && !strings.Contains(target, `\`)
	if err != nil || !isPath || strings.Contains(u.Path, "..") {
		target = "/"
	}
	w.Header().Set("Location", target)
	w.WriteHeader(http.StatusSeeOther)
}

// Run serves until ctx ends, after passing the console's address to announce.
func Run(ctx context.Context, o Options, c Cluster, announce func(url string)) error {
	s, err := Listen(o, c)
	if err != nil {
		return err
	}
	failed := s.Start(c.Bootstrap)
	announce(s.URL())
	select {
	case <-ctx.Done():
	case err = <-failed:
	}
	return errors.Join(err, s.Close())
}
