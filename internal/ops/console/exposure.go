package console

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// exposure is how browsers reach the console.
type exposure struct {
	address *net.TCPAddr
	tls     *tls.Config       // nil for plain HTTP
	leaf    *x509.Certificate // of tls
	proxy   *url.URL          // nil without one
	names   []string          // accepted host names besides localhost, in lower case
}

// newExposure checks the options against whose rights viewers get. It opens no socket.
func newExposure(o Options, mode accessMode) (exposure, error) {
	var e exposure
	var err error
	flag := func(name string) string { return "--" + o.FlagPrefix + name }
	if e.address, err = net.ResolveTCPAddr("tcp", o.Listen); err != nil || o.Listen == "" {
		return e, fmt.Errorf("%s %q: give host:port, such as %s", flag("listen"), o.Listen, DefaultAddress)
	}
	if host, _, _ := net.SplitHostPort(o.Listen); host != "" { // the address has been parsed
		e.names = append(e.names, strings.ToLower(host))
	}
	for _, name := range o.Hosts {
		if name == "" || strings.ContainsAny(name, ":/* ") {
			return e, fmt.Errorf("%s %q: give one host name, without a scheme, port or wildcard", flag("host"), name)
		}
		e.names = append(e.names, strings.ToLower(name))
	}
	if o.ProxyURL != "" {
		e.proxy, err = parseProxyURL(o.ProxyURL)
		if err != nil {
			return e, fmt.Errorf("%s: %w", flag("proxy-url"), err)
		}
		e.names = append(e.names, strings.ToLower(e.proxy.Hostname()))
	}
	if (o.TLSCert == "") != (o.TLSKey == "") {
		return e, fmt.Errorf("%s and %s go together", flag("tls-cert"), flag("tls-key"))
	}
	if o.TLSCert != "" {
		cert, err := tls.LoadX509KeyPair(o.TLSCert, o.TLSKey)
		if err != nil {
			return e, fmt.Errorf("%s and %s: %w", flag("tls-cert"), flag("tls-key"), err)
		}
		e.tls, e.leaf = &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}, cert.Leaf
	}
	switch local := e.address.IP.IsLoopback() && e.proxy == nil && len(o.Hosts) == 0; {
	case local:
	case o.Demo != nil:
		return e, fmt.Errorf("%s %s: the demo's console serves only on a loopback address", flag("listen"), o.Listen)
	case mode == ownCredentials:
		return e, errors.New("the credentials of --command-config serve only on a loopback address, without --host or --proxy-url; " +
			"add --sign-in, so that users enter their own")
	case mode == anonymous && !o.AllowAnonymous:
		return e, fmt.Errorf("the cluster is reached without credentials, so everyone who reaches the console could read and change it; "+
			"listen on a loopback address, use a SASL listener so that users sign in, or accept this with %s", flag("allow-anonymous"))
	case mode == signIn && !e.secure():
		return e, fmt.Errorf("passwords would cross the network unencrypted; give %s and %s, or %s if a proxy provides TLS",
			flag("tls-cert"), flag("tls-key"), flag("proxy-url"))
	}
	return e, nil
}

// parseProxyURL drops a final slash. It accepts only paths that need no escaping in a URL or in HTML.
func parseProxyURL(text string) (*url.URL, error) {
	text = strings.TrimSuffix(text, "/")
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || text != "https://"+u.Host+u.Path {
		return nil, errors.New("give https://HOST or https://HOST:PORT, optionally with a path such as /kafka")
	}
	if !regexp.MustCompile(`^(/[\w~-][\w.~-]*)*$`).MatchString(u.Path) {
		return nil, errors.New("the path may contain only ASCII letters, digits, hyphens, underscores, tildes " +
			"and dots, and no segment may be empty or begin with a dot")
	}
	return u, nil
}

// subPath returns the path below which browsers see the console, such as "/kafka", or "".
func (e exposure) subPath() string {
	if e.proxy == nil {
		return ""
	}
	return e.proxy.Path
}

// secure reports whether browsers use HTTPS.
func (e exposure) secure() bool { return e.tls != nil || e.proxy != nil }

// allowsHost guards against DNS rebinding, which needs a name that somebody else controls. So any IP address is accepted,
// and any port, which a tunnel or a container may change.
func (e exposure) allowsHost(header string) bool {
	host := strings.ToLower((&url.URL{Host: header}).Hostname())
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return host == "localhost" || slices.Contains(e.names, host) || e.leaf != nil && e.leaf.VerifyHostname(host) == nil
}

// url returns the address to open, once the port is known.
func (e exposure) url(port int) string {
	if e.proxy != nil {
		return e.proxy.String() + "/"
	}
	host := "localhost"
	if len(e.names) > 0 && !net.ParseIP(e.names[len(e.names)-1]).IsUnspecified() {
		host = e.names[len(e.names)-1]
	}
	scheme := "http"
	if e.tls != nil {
		scheme = "https"
	}
	return scheme + "://" + net.JoinHostPort(host, fmt.Sprint(port)) + "/"
}
