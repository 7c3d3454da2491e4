package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/meaning"
	"weir/internal/common/security/jaas"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/sso"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	plainMechanism = "PLAIN"
	scramSHA256    = "SCRAM-SHA-256"
	scramSHA512    = "SCRAM-SHA-512"
	oauthBearer    = "OAUTHBEARER"

	signInPath     = "/sign-in"
	maxSignInBytes = 256 << 10 // the address to return to may be long
	maxUserBytes   = 1024
	signInTimeout  = 10 * time.Second
)

// signInForm is what a user has entered.
type signInForm struct {
	mechanism string
	user      string
	secret    string // a password or a token
	next      string
}

// refusal is why a sign-in failed, in words for somebody who has not signed in.
type refusal struct {
	status int
	text   string
}

func (s *Server) identifySession(w http.ResponseWriter, r *http.Request) *web.Identity {
	id := s.sessions.use(s.cookie(r))
	switch post := r.Method == http.MethodPost; {
	case post && r.URL.Path == signInPath:
		s.signIn(w, r)
	case post && r.URL.Path == web.SignOutPath && wouldCancelUnasked(r, id):
		s.askAboutJobs(w, id)
	case post && r.URL.Path == web.SignOutPath:
		if id != nil {
			s.options.Logger.Info("console sign-out", "principal", id.Principal(), "remote", r.RemoteAddr)
		}
		if grant := s.sessions.grant(s.cookie(r)); grant != nil {
			s.provider.NoteSignOut(s.browserOf(r), grant)
		}
		s.sessions.signOut(s.cookie(r))
		s.setCookie(w, "")
		redirect(w, "/")
	case r.URL.Path == signInPath:
		redirect(w, "/")
	case s.provider != nil && r.URL.Path == ssoBeginPath:
		s.beginSSO(w, r, id != nil)
	case s.provider != nil && r.URL.Path == ssoCallbackPath:
		s.finishSSO(w, r)
	case s.provider != nil && r.URL.Path == ssoEndPath:
		s.endSSO(w, r, id != nil)
	case id != nil && !id.IsRevoked(r.Context()):
		return s.renewSession(w, r, id)
	default:
		s.askToSignIn(w, r, "")
	}
	return nil
}

// askToSignIn responds to a request that has no session.
func (s *Server) askToSignIn(w http.ResponseWriter, r *http.Request, reason string) {
	next := r.URL.RequestURI()
	switch {
	case r.Method == http.MethodPost:
		next, reason = "", "Your session has ended, so nothing was changed."
	case reason == "" && s.cookie(r) != "":
		reason = "Your session has ended."
	}
	if r.URL.Path == web.ChangePath { // a preview ends with its session
		next = ""
	}
	s.showSignIn(w, signInForm{next: next}, refusal{http.StatusUnauthorized, reason})
}

func (s *Server) signIn(w http.ResponseWriter, r *http.Request) {
	if !s.visitors.acquire(w, r) {
		return
	}
	defer s.visitors.release()
	r.Body = http.MaxBytesReader(w, r.Body, maxSignInBytes)
	if err := r.ParseForm(); err != nil {
		s.showSignIn(w, signInForm{}, refusal{http.StatusBadRequest, "The form is too large or malformed."})
		return
	}
	field := r.PostForm.Get // never the query, which ends up in histories and logs
	form := signInForm{mechanism: field("mechanism"), user: field("user"), secret: field("secret"), next: field("next")}
	login, principal, problem := form.login(s.cluster.mechanisms)
	if problem != "" {
		s.showSignIn(w, form, refusal{http.StatusBadRequest, problem})
		return
	}
	if !s.signIns.acquire(w, r) {
		return
	}
	defer s.signIns.release()
	address, _, _ := net.SplitHostPort(r.RemoteAddr) // net/http sets it to host:port
	key := newAttemptKey(address, principal)
	if wait := s.throttle.begin(key, time.Now()); wait > 0 {
		seconds := fmt.Sprint(math.Ceil(wait.Seconds()))
		w.Header().Set("Retry-After", seconds)
		s.showSignIn(w, form, refusal{http.StatusTooManyRequests, "Too many failed attempts. Retry in " + seconds + " s."})
		return
	}
	if form.mechanism != oauthBearer {
		login = client.PasswordLogin{Mechanism: login, User: form.user, Password: form.secret}
	}
	cookie, principal, err := s.startSession(r.Context(), login, principal, nil)
	if err != nil {
		// The name is left out: a failed attempt may have the password in its place.
		s.options.Logger.Warn("console sign-in failed", "remote", r.RemoteAddr, "mechanism", form.mechanism, "reason", refusalOf(err).text)
		time.Sleep(failureDelay) // also if the client has left, which must not free the slot
		s.showSignIn(w, form, refusalOf(err))
		return
	}
	if form.mechanism == oauthBearer {
		s.sessions.noteToken(cookie, strings.TrimSpace(form.secret))
	}
	s.throttle.succeed(key)
	s.options.Logger.Info("console sign-in", "principal", principal, "remote", r.RemoteAddr, "mechanism", form.mechanism)
	s.replaceSession(w, r, cookie)
	redirect(w, form.next)
}

// replaceSession gives the browser a new session's cookie, and ends the session that it had.
func (s *Server) replaceSession(w http.ResponseWriter, r *http.Request, cookie string) {
	if earlier := s.cookie(r); s.sessions.use(earlier) != nil { // an expired one may still be finishing its work
		s.sessions.end(earlier)
	}
	s.setCookie(w, cookie)
}

// login returns the form's credentials and the name that they claim, or what is wrong with the form.
func (f signInForm) login(offered []string) (m sasl.Mechanism, principal, problem string) {
	switch {
	case !slices.Contains(offered, f.mechanism):
		return nil, "", "Choose one of the offered mechanisms."
	case strings.ContainsAny(f.user+f.secret, "\x00\x01") || len(f.user) > maxUserBytes: // SASL's separators
		return nil, "", "The credentials are too long or contain control characters."
	case f.mechanism == oauthBearer && strings.TrimSpace(f.secret) == "":
		return nil, "", "Enter a token."
	case f.mechanism == oauthBearer:
		token := strings.TrimSpace(f.secret)
		return oauth.Auth{Token: token}.AsMechanism(), tokenSubject(token), ""
	case f.user == "" || f.secret == "":
		return nil, "", "Enter a user name and a password."
	case f.mechanism == scramSHA256:
		return scram.Auth{User: f.user, Pass: f.secret}.AsSha256Mechanism(), f.user, ""
	case f.mechanism == scramSHA512:
		return scram.Auth{User: f.user, Pass: f.secret}.AsSha512Mechanism(), f.user, ""
	}
	return plain.Auth{User: f.user, Pass: f.secret}.AsMechanism(), f.user, ""
}

// tokenSubject returns a JWT's claim "sub", as a name to show and log if the brokers do not report theirs.
func tokenSubject(token string) string {
	// With one name for all tokens that lack it, their users would end each other's sessions and look alike in the log.
	hash := sha256.Sum256([]byte(token))
	unknown := fmt.Sprintf("(OAuth token %x)", hash[:4])
	claims := sso.UnverifiedClaims(token)
	if subject, _ := claims["sub"].(string); subject != "" && len(subject) <= maxUserBytes {
		return subject
	}
	return unknown
}

// ownPrincipal names the operator's credentials.
func ownPrincipal(c Cluster) string {
	if user := jaas.FindOptions(c.props["sasl.jaas.config"])["username"]; user != "" && c.props.Protocol() != "SSL" {
		return user
	}
	return c.configFile
}

// startSession lets the cluster check the credentials, and returns the user's name there. The grant may be nil.
func (s *Server) startSession(
	ctx context.Context, login sasl.Mechanism, claimed string, grant *sso.Grant,
) (cookie, name string, err error) {
	access := web.Access{
		Bootstrap: s.cluster.Bootstrap, ConfigFile: s.cluster.configFile, Properties: s.cluster.props, Login: login,
		Buffers: &s.buffers,
	}
	reported, groups, err := checkLogin(ctx, &access)
	if err != nil {
		return "", "", err
	}
	access.Principal = cmp.Or(reported, claimed)
	access.Groups = groups
	id := web.NewIdentity(access, s.options.Logger)
	s.watchLogin(id, grant)
	id.Rights().Load(ctx)
	if cookie, err = s.sessions.add(id, grant); err != nil {
		id.Close()
	}
	return cookie, access.Principal, err
}

// checkLogin logs in, and adds the cluster's addresses to access. For a token it also asks for the user's name and
// groups, because only the brokers know which claims hold them. Apache Kafka reports none.
func checkLogin(ctx context.Context, access *web.Access) (name string, groups []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, signInTimeout)
	defer cancel()
	c, err := access.Open()
	if err != nil {
		return "", nil, err
	}
	defer c.Close()
	req := client.BrokersRequest()
	cluster, err := client.SendTo[*kmsg.MetadataResponse](ctx, c, "describeCluster", client.AnyNode, req)
	if err != nil {
		return "", nil, err
	}
	access.Brokers, access.Seeds = web.ListAddresses(cluster), c.Seeds()
	if access.Login.Name() != oauthBearer {
		return "", nil, nil
	}
	defaultBroker := client.Resource{Type: kmsg.ConfigResourceTypeBroker}
	ask := client.ConfigsRequest([]string{meaning.ReportPrincipal, meaning.ReportGroups}, defaultBroker)
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", client.AnyNode, ask)
	if err != nil || len(resp.Resources) == 0 {
		return "", nil, err
	}
	values := client.ValuesOf(resp.Resources[0])
	_, name, _ = strings.Cut(values[meaning.ReportPrincipal], ":")
	if len(name) > maxUserBytes {
		return "", nil, nil
	}
	if list := values[meaning.ReportGroups]; list != "" {
		groups = strings.Split(list, "\n")
	}
	return name, groups, nil
}

func refusalOf(err error) refusal {
	var failure *cli.Failure
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return refusal{http.StatusUnauthorized, "The cluster did not accept these credentials."}
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return refusal{http.StatusUnauthorized, "The cluster does not offer this mechanism. Choose another one."}
	case errors.Is(err, errTooManySessions):
		return refusal{http.StatusServiceUnavailable, "Too many users are signed in. Retry later."}
	case errors.As(err, &failure):
		return refusal{http.StatusBadGateway, "The console cannot connect to the cluster: " + cmp.Or(failure.Hint, failure.Text)}
	}
	return refusal{http.StatusBadGateway, "The sign-in failed: " + err.Error()}
}

func (s *Server) showSignIn(w http.ResponseWriter, f signInForm, why refusal) {
	offered := s.cluster.mechanisms
	mechanism := ui.Hidden("mechanism", offered[0])
	if len(offered) > 1 {
		var options []ui.Option
		for _, name := range offered {
			options = append(options, ui.Option{Value: name, Label: name})
		}
		mechanism = ui.Select(ui.Field{Label: "Mechanism", Name: "mechanism", Value: f.mechanism}, options...)
	}
	secret := ui.Field{Label: "Password", Name: "secret", Type: "password", Required: true}
	user := ui.Input(ui.Field{Label: "User name", Name: "user", Value: f.user}, h.AutoComplete("username"), h.AutoFocus())
	switch {
	case slices.Equal(offered, []string{oauthBearer}):
		secret.Label, user = "OAuth token", nil
	case slices.Contains(offered, oauthBearer):
		secret.Hint = "For OAUTHBEARER, paste the token here and leave the name empty."
	}
	s.router.ServeBare(w, why.status, "Sign in", ui.Card("",
		ui.PageHeader(ui.Header{Title: "Sign in", Subtitle: g.Text("Use your Kafka credentials. You will have exactly their rights.")}),
		g.If(why.text != "", ui.Notice(ui.Bad, why.text, h.Role("alert"))),
		s.ssoButton(f.next),
		ui.Form("post", signInPath, ui.Hidden("next", f.next), user, ui.Input(secret, h.AutoComplete("current-password")), mechanism,
			ui.Button(ui.Primary, "Sign in")),
	))
}
