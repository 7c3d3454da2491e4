package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	g "maragu.dev/gomponents"

	"weir/internal/ops/console/sso"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	ssoBeginPath    = "/sign-in/oidc"
	ssoCallbackPath = "/sign-in/callback"
	ssoEndPath      = "/sign-out/oidc"
	ssoCookieSuffix = "-oidc"
	maxSSORequests  = 16
)

func newProvider(o Options, c Cluster) (*sso.Provider, error) {
	switch {
	case c.mode == ownCredentials:
		return nil, errors.New("--oidc-issuer needs --sign-in, because the file of --command-config has credentials")
	case c.mode != signIn:
		return nil, fmt.Errorf("--%soidc-issuer needs a connection to the cluster by SASL_SSL or SASL_PLAINTEXT",
			o.FlagPrefix)
	case !slices.Contains(c.mechanisms, oauthBearer):
		return nil, fmt.Errorf("--%soidc-issuer needs OAUTHBEARER in sasl.enabled.mechanisms of the console's "+
			"listener, which is the first SASL listener for clients", o.FlagPrefix)
	}
	return sso.New(o.OIDC, o.FlagPrefix, o.Logger)
}

// ssoButton is a link, because the content security policy forbids a form that leads to another site.
func (s *Server) ssoButton(next string) g.Node {
	if s.provider == nil {
		return nil
	}
	return ui.Row(
		ui.ButtonLink(ui.Primary, "Use single sign-on", ssoBeginPath+"?next="+url.QueryEscape(next)),
		g.If(s.provider.CanEndSession(), ui.ButtonLink(ui.Plain, "End the provider's session", ssoEndPath)),
	)
}

// browserOf trusts the Host header only as far as guard has checked it, and no forwarding header.
func (s *Server) browserOf(r *http.Request) sso.Browser {
	callback := url.URL{Scheme: "http", Host: r.Host, Path: s.exposure.subPath() + ssoCallbackPath}
	if s.exposure.secure() {
		callback.Scheme = "https"
	}
	if s.exposure.proxy != nil {
		callback.Host = s.exposure.proxy.Host
	}
	b := sso.Browser{Callback: callback.String()}
	if c, err := r.Cookie(s.cookieName() + ssoCookieSuffix); err == nil {
		b.Cookie = c.Value
	}
	return b
}

func (s *Server) beginSSO(w http.ResponseWriter, r *http.Request, signedIn bool) {
	next := r.URL.Query().Get("next")
	if signedIn { // a link from another site must not replace a session, which would cancel its work
		redirect(w, next)
		return
	}
	if !s.ssoRequests.acquire(w, r) {
		return
	}
	defer s.ssoRequests.release()
	b := s.browserOf(r)
	if fresh := rand.Text(); len(b.Cookie) != len(fresh) { // otherwise it stays, for sign-ins in other tabs
		b.Cookie = fresh
	}
	address, err := s.provider.Begin(r.Context(), b, next)
	if err != nil {
		s.refuseSSO(w, r, next, err)
		return
	}
	s.setNamedCookie(w, s.cookieName()+ssoCookieSuffix, b.Cookie)
	w.Header().Set("Location", address)
	w.WriteHeader(http.StatusSeeOther)
}

func (s *Server) finishSSO(w http.ResponseWriter, r *http.Request) {
	if !s.ssoRequests.acquire(w, r) {
		return
	}
	defer s.ssoRequests.release()
	grant, next, err := s.provider.Finish(r.Context(), s.browserOf(r), r.URL.Query())
	if address, ok := errors.AsType[sso.Redirect](err); ok {
		w.Header().Set("Location", string(address))
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	if err != nil {
		s.refuseSSO(w, r, next, err)
		return
	}
	cookie, principal, err := s.startSSOSession(r.Context(), grant)
	if err != nil {
		s.refuseSSO(w, r, next, err)
		return
	}
	s.options.Logger.Info("console sign-in", "principal", principal, "remote", r.RemoteAddr, "mechanism", "OIDC")
	s.replaceSession(w, r, cookie)
	redirect(w, next)
}

// endSSO sends a browser that has signed out to the provider. The link itself must not hold the user's ID token.
func (s *Server) endSSO(w http.ResponseWriter, r *http.Request, signedIn bool) {
	if signedIn || !s.provider.CanEndSession() {
		redirect(w, "/")
		return
	}
	b := s.browserOf(r)
	home := strings.TrimSuffix(b.Callback, ssoCallbackPath) + "/"
	w.Header().Set("Location", s.provider.EndSession(b, home))
	w.WriteHeader(http.StatusSeeOther)
}

func (s *Server) startSSOSession(ctx context.Context, grant *sso.Grant) (cookie, principal string, err error) {
	token, err := grant.Token(ctx)
	if err != nil {
		return "", "", err
	}
	return s.startSession(ctx, grant.Mechanism(), tokenSubject(token), grant)
}

func (s *Server) refuseSSO(w http.ResponseWriter, r *http.Request, next string, err error) {
	why := refusalOf(err)
	switch {
	case errors.As(err, new(sso.Refusal)):
		why = refusal{http.StatusUnauthorized, err.Error()}
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		why.text = "The cluster did not accept the identity provider's access token. " +
			"It must be a JWT with the issuer and audience that the brokers expect, and with valid groups. " +
			"A broker's log has the reason."
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		why.text = "Single sign-on needs OAUTHBEARER, which the cluster's listener does not offer."
	}
	s.options.Logger.Warn("console sign-in failed", "remote", r.RemoteAddr, "mechanism", "OIDC", "reason", why.text)
	time.Sleep(failureDelay) // bounds the rate of log lines, and of requests to the provider
	s.showSignIn(w, signInForm{next: next}, why)
}

// renewSession returns id if its token, if any, is still valid. Otherwise it responds and returns nil.
// Open connections and cached pages may outlive a token, so this check cannot be left to the brokers.
func (s *Server) renewSession(w http.ResponseWriter, r *http.Request, id *web.Identity) *web.Identity {
	if s.sessions.hasExpiredToken(s.cookie(r)) {
		s.sessions.expire(keyOf(s.cookie(r)))
		s.askToSignIn(w, r, "Your token has expired.")
		return nil
	}
	grant := s.sessions.grant(s.cookie(r))
	if grant == nil {
		return id
	}
	_, err := grant.Token(r.Context())
	switch {
	case err == nil:
		return id
	case !errors.Is(err, sso.ErrEnded):
		const title = "Your sign-in cannot be renewed now"
		signOut := ui.PostButton(ui.Plain, "Sign out", web.SignOutPath)
		failure := ui.Failure(title, "Reload the page to retry. The cause: "+err.Error(), signOut)
		s.router.ServeBare(w, http.StatusServiceUnavailable, title, ui.Card("", failure))
		return nil
	}
	id.Revoke()
	s.askToSignIn(w, r, "")
	return nil
}
