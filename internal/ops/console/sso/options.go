package sso

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"weir/internal/common/base/textfile"
	"weir/internal/common/config"
)

// SecretVariable holds the client secret if no file is named.
const SecretVariable = "WEIR_OIDC_CLIENT_SECRET"

const (
	providerTimeout  = 10 * time.Second
	maxResponseBytes = 1 << 20
)

// Options name an identity provider, and the console's registration there. The zero value turns single sign-on off.
type Options struct {
	Issuer     string
	ClientID   string
	SecretFile string
	CAFile     string   // PEM; replaces the system's authorities
	Scopes     []string // besides openid; nil means offline_access where renewals need it
	Audience   string   // for providers that choose the access token's audience by a parameter
}

// IsSet reports whether any option is given.
func (o Options) IsSet() bool {
	return o.Issuer+o.ClientID+o.SecretFile+o.CAFile+o.Audience != "" || o.Scopes != nil
}

func readText(file string) (string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	return textfile.Decode(data)
}

// readSecret returns "" for a public client, which relies on PKCE alone.
func readSecret(file string) (string, error) {
	if file == "" {
		// A Kubernetes secret that was made from a file keeps its byte order mark.
		return strings.TrimSpace(strings.TrimPrefix(os.Getenv(SecretVariable), textfile.BOM)), nil
	}
	text, err := readText(file)
	if err != nil {
		return "", err
	}
	secret := strings.TrimSpace(text)
	if secret == "" {
		return "", fmt.Errorf("%q is empty", file)
	}
	return secret, nil
}

// checkAddress refuses an address at which secrets would cross the network unencrypted.
func checkAddress(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return errors.New("the address must be an https:// URL without credentials")
	}
	isLocal := config.IsLoopback(u.Hostname())
	if u.Scheme == "https" || u.Scheme == "http" && isLocal {
		return nil
	}
	return errors.New("the address must begin with https://, unless it is on loopback")
}

func newHTTPClient(caFile string) (*http.Client, error) {
	tlsConfig := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile != "" {
		text, err := readText(caFile)
		if err != nil {
			return nil, err
		}
		tlsConfig.RootCAs = x509.NewCertPool()
		if !tlsConfig.RootCAs.AppendCertsFromPEM([]byte(text)) {
			return nil, fmt.Errorf("%q has no PEM certificate", caFile)
		}
	}
	// Requests are rare, and a renewal that fails on a stale connection cannot safely be sent again.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: tlsConfig, DisableKeepAlives: true}
	return &http.Client{Transport: guardedTransport{transport}, Timeout: providerTimeout}, nil
}

// guardedTransport checks the addresses that the provider names or redirects to, and bounds its responses.
type guardedTransport struct{ next http.RoundTripper }

func (t guardedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := checkAddress(req.URL.String()); err != nil {
		return nil, err
	}
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponseBytes)
	return resp, nil
}
