package oauth

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/textfile"
	"weir/internal/common/security/bounded"
)

const (
	maxDocumentBytes = 1 << 20
	maxRedirects     = 5
	defaultTimeout   = 10 * time.Second
)

// Endpoint is an http, https or file URL of an identity provider.
type Endpoint struct {
	URL *url.URL
	// TLS is nil for the system's authorities.
	TLS *tls.Config
	// ConnectTimeout and ReadTimeout are 10 s if zero.
	ConnectTimeout time.Duration
	ReadTimeout    time.Duration
	// Backoff is the first pause before a retry. It doubles, and retries end when the pauses add up to MaxBackoff.
	Backoff    time.Duration
	MaxBackoff time.Duration
	Clock      clock.Clock
	// RedirectPost lets a token request follow a redirect to the same host and port.
	RedirectPost bool
}

// IsFile reports whether the URL names a local file.
func (e Endpoint) IsFile() bool { return e.URL.Scheme == "file" }

// Path returns the file that a file URL names.
func (e Endpoint) Path() string {
	if e.URL.Host == "localhost" {
		return e.URL.Path
	}
	return e.URL.Opaque + e.URL.Host + e.URL.Path
}

// String returns the URL without the parts that may hold secrets.
func (e Endpoint) String() string {
	return (&url.URL{Scheme: e.URL.Scheme, Opaque: e.URL.Opaque, Host: e.URL.Host, Path: e.URL.Path}).String()
}

// temporaryError is a failure that a retry may overcome.
type temporaryError struct{ error }

func (e temporaryError) Unwrap() error { return e.error }

func (e Endpoint) nextBackoff(d *backoff.Delay[time.Duration]) time.Duration {
	return d.Next(max(e.Backoff, time.Millisecond), max(e.MaxBackoff, time.Millisecond))
}

func (e Endpoint) retry(ctx context.Context, attempt func() error) error {
	deadline := e.Clock.Now().Add(e.MaxBackoff)
	var delay backoff.Delay[time.Duration]
	for {
		pause, err := e.nextBackoff(&delay), attempt()
		if !errors.As(err, new(temporaryError)) || e.Clock.Now().Add(pause).After(deadline) {
			return err
		}
		if clock.Sleep(ctx, e.Clock, pause); ctx.Err() != nil {
			return err
		}
	}
}

type request struct {
	method        string
	form          url.Values
	authorization string
	// secrets are removed from an error response, which may echo the request.
	secrets []string
}

func (e Endpoint) send(ctx context.Context, r request) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, e.URL.String(), strings.NewReader(r.form.Encode()))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e, withoutURL(err))
	}
	req.Header.Set("Accept", "application/json")
	if r.form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if r.authorization != "" {
		req.Header.Set("Authorization", r.authorization)
	}
	resp, err := e.client().Do(req)
	if err != nil {
		err = fmt.Errorf("%s: %w", e, withoutURL(err))
		if errors.As(err, new(*tls.CertificateVerificationError)) {
			return nil, err
		}
		return nil, temporaryError{err}
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := bounded.Read(resp.Body, maxDocumentBytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e, err)
	}
	if resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusCreated {
		return body, nil
	}
	text := strings.TrimSpace(string(body))
	for _, secret := range r.secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	err = fmt.Errorf("%s responded with status %d: %.200q", e, resp.StatusCode, text)
	if resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		return nil, temporaryError{err}
	}
	return nil, err
}

// client keeps no connections, since requests are rare.
func (e Endpoint) client() *http.Client {
	connect := cmp.Or(e.ConnectTimeout, defaultTimeout)
	return &http.Client{
		Timeout: connect + cmp.Or(e.ReadTimeout, defaultTimeout),
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: connect}).DialContext,
			TLSClientConfig: e.TLS, DisableKeepAlives: true, MaxResponseHeaderBytes: maxDocumentBytes,
		},
		// Credentials must not be sent elsewhere, and keys must not arrive without TLS.
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			downgrade := via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https"
			allowed := via[0].Method == http.MethodGet || e.RedirectPost && next.URL.Host == e.URL.Host
			if !allowed || downgrade || len(via) > maxRedirects {
				return http.ErrUseLastResponse
			}
			return nil
		},
	}
}

func withoutURL(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err
	}
	return err
}

func readFile(path string) ([]byte, error) {
	data, err := bounded.ReadFile(path, maxDocumentBytes)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return []byte(text), nil
}
