package observe

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/node/broker/httplogin"
	"weir/internal/node/metrics"
	"weir/internal/node/network"
)

const (
	// hiddenPatience is how long a broker serves only scrapes without names before it warns.
	hiddenPatience = 5 * time.Minute
	warningPause   = time.Minute
)

// Listeners are a node's Kafka listeners; see secure.Security.
type Listeners interface {
	ClientListeners() []network.Listener
	SecurityOf(listener string) (network.Security, bool)
}

// Authorizer decides by the cluster's ACLs, and logs a denial.
type Authorizer interface {
	Allows(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
}

// GuardOptions configures a Guard.
type GuardOptions struct {
	Static     *config.Static
	Node       *config.Node
	Listeners  Listeners
	Authorizer Authorizer      // unused unless Static names one
	CaughtUp   <-chan struct{} // closed once a broker has its users, ACLs and stored settings
	Limits     *limit.Set
	Logger     *slog.Logger
}

// Guard is a node's metrics.Guard. With an authorizer, names need Describe on the cluster, with which Kafka's requests
// also list all topics, groups and users. Without one, they need a login if every listener does.
type Guard struct {
	o      GuardOptions
	choice httplogin.Choice
	logins *httplogin.Logins

	mu          sync.Mutex
	nextWarning time.Time // zero unless the latest scrape had no login
}

// NewGuard fails only if the settings name a listener that cannot serve. A node without logins must still start.
func NewGuard(o GuardOptions) (*Guard, error) {
	g := &Guard{
		o: o, choice: httplogin.ReadChoice(o.Static, o.Node, listenerNameKey),
		logins: httplogin.New("metrics port", "metrics_logins", o.Limits, o.Logger),
	}
	if !o.Node.Broker {
		g.choice.Name = "" // it may share its file with brokers
	}
	if g.choice.Name == "" {
		return g, nil
	}
	named, err := g.chooseListener()
	if err != nil {
		return nil, err
	}
	return g, g.choice.Check(named)
}

// listeners runs for each request, because the dynamic configuration can change them.
func (g *Guard) listeners() (all []network.Listener) {
	if g.o.Node.Broker {
		return g.o.Listeners.ClientListeners()
	}
	for _, name := range g.o.Node.ControllerListeners {
		if s, open := g.o.Listeners.SecurityOf(name); open {
			all = append(all, network.Listener{Name: name, Security: s})
		}
	}
	return all
}

func (g *Guard) chooseListener() (network.Listener, error) { return g.choice.Choose(g.listeners()) }

// isOpen reports whether a listener shows all names without a login anyway.
func (g *Guard) isOpen() bool {
	admitsAnybody := func(l network.Listener) bool { return !l.Security.RequiresLogin() }
	return !g.choice.Authorizer && slices.ContainsFunc(g.listeners(), admitsAnybody)
}

// TLS returns the listener's configuration, but lets a client without a certificate read what needs no login.
func (g *Guard) TLS() *tls.Config {
	l, err := g.chooseListener()
	if err != nil || l.Security.TLS == nil || g.isOpen() {
		return nil
	}
	c := l.Security.TLS().Clone()
	if s, ok := g.findNodeLogins(l.Security); ok {
		nodes := s.TLS()
		c.ClientAuth, c.ClientCAs, c.VerifyConnection = nodes.ClientAuth, nodes.ClientCAs, nodes.VerifyConnection
	}
	if c.ClientAuth == tls.RequireAnyClientCert {
		c.ClientAuth = tls.RequestClientCert
	}
	return c
}

// findNodeLogins returns the listener between brokers if its certificates may log in beside the passwords of the chosen
// one. Tools that run with a node's rights have no password, and must work before any user is loaded.
func (g *Guard) findNodeLogins(chosen network.Security) (network.Security, bool) {
	s, open := g.o.Listeners.SecurityOf(g.o.Node.InterBroker)
	return s, open && s.Protocol() == network.SSL && s.RequiresLogin() &&
		chosen.Protocol() == network.SASLSSL && chosen.TLS().ClientAuth == tls.NoClientCert
}

// Admit implements metrics.Guard.
func (g *Guard) Admit(w http.ResponseWriter, r *http.Request) (metrics.Hidden, bool) {
	if g.isOpen() {
		return "", true
	}
	l, err := g.chooseListener()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return "", false
	}
	if l.Security.TLS != nil && r.TLS == nil && r.Header.Get("Authorization") != "" {
		http.Error(w, "These credentials were sent unencrypted. Use https.", http.StatusForbidden)
		return "", false
	}
	err = g.authorize(r, l.Security)
	switch {
	case err != nil && !g.o.Node.Broker: // one job scrapes all nodes, with a login that controllers need not know
		return metrics.ControllerOnly, true
	case err != nil && !g.hasCaughtUp(): // so far the authorizer admits only super users
		return metrics.NodeStarting, true
	}
	if errors.Is(err, httplogin.ErrNoLogin) {
		g.noteHidden(l)
		return metrics.NoLogin, true
	}
	if err != nil {
		status := http.StatusInternalServerError
		if refusal, ok := errors.AsType[*httplogin.Error](err); ok {
			status = refusal.Status
		}
		w.Header()["Www-Authenticate"] = g.logins.Challenges(l.Security)
		http.Error(w, err.Error(), status)
		return "", false
	}
	g.noteShown()
	return "", true
}

func (g *Guard) authorize(r *http.Request, s network.Security) error {
	if s.TLS != nil && r.TLS == nil {
		return httplogin.ErrNoLogin
	}
	if nodes, ok := g.findNodeLogins(s); ok && r.Header.Get("Authorization") == "" {
		// The connection may be older than these settings.
		if err := nodes.TLS().VerifyConnection(*r.TLS); err != nil {
			return &httplogin.Error{Status: http.StatusUnauthorized, Message: "The client certificate is not trusted"}
		}
		s = nodes
	}
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return err
	}
	who := acl.Subject{Host: remote.Addr().Unmap().WithZone("")}
	who.Principal, err = g.logins.Identify(r, s, g.choice, who.Host)
	if err != nil || !g.choice.Authorizer {
		return err
	}
	if !g.o.Authorizer.Allows(who, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, acl.ClusterName) {
		return &httplogin.Error{Status: http.StatusForbidden, Message: "This login needs Describe on the cluster"}
	}
	return nil
}

func (g *Guard) hasCaughtUp() bool {
	select {
	case <-g.o.CaughtUp:
		return true
	default:
		return false
	}
}

func (g *Guard) noteShown() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.nextWarning = time.Time{}
}

// noteHidden warns while no scrape logs in, because alert rules from before the login would only fall silent.
func (g *Guard) noteHidden(l network.Listener) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if g.nextWarning.IsZero() {
		g.nextWarning = now.Add(hiddenPatience)
	}
	if now.Before(g.nextWarning) {
		return
	}
	g.nextWarning = now.Add(warningPause)
	attrs := []any{"listener", l.Name, "protocol", l.Security.Protocol().String()}
	if err := g.choice.Check(l); err != nil {
		attrs = append(attrs, "problem", err.Error())
	}
	g.o.Logger.Warn("metrics are scraped without a login, so alerts on topics and groups cannot fire; "+
		"give the scraper a user with Describe on the cluster", attrs...)
}
