package console

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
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
		if e.proxy, err = url.Parse(o.ProxyURL); err != nil || e.proxy.Scheme != "https" || e.proxy.Hostname() == "" ||
			strings.TrimSuffix(o.ProxyURL, "/") != "https://"+e.proxy.Host {
			return e, fmt.Errorf("%s: give https://HOST or https://HOST:PORT, without a path", flag("proxy-url"))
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
		return "https://" + e.proxy.Host + "/"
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
