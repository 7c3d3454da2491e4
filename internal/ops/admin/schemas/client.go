// Package schemas is the client's side of a schema registry, Weir's or another. Commands and the console share it.
//
//	client.go      a client from flags and properties;  discover.go  one of the cluster's own registry
//	errors.go      what its failures mean
//	references.go  fetches what a schema refers to
//	encode.go      JSON as records;  find.go  the encoder of an existing record;  equal.go  compares two
//	pool.go        requests for many subjects at once;  contents.go  a copy of what they hold
//	text.go        schema files, and their layout for reading
package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/security/tlsconfig"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

const maxRedirects = 3

// Limits bound each request.
type Limits struct {
	Timeout       time.Duration
	ResponseBytes int64
}

// Open returns a command's client: that of Connect, or else that of Discover.
func Open(ctx context.Context, c *client.Client, urls string) (*sr.Client, error) {
	limits := Limits{Timeout: 30 * time.Second, ResponseBytes: 64 << 20}
	registry, err := Connect(urls, c.Props, limits)
	if errors.Is(err, ErrNoRegistry) {
		registry, err = Discover(ctx, c, limits)
	}
	if errors.Is(err, ErrNoRegistry) {
		return nil, &cli.Failure{Text: err.Error(), Code: 1, Cause: err,
			Hint: "weir server --registry or weir.registry.listener turns on the cluster's own; --schema-registry URL names any registry"}
	}
	return registry, err
}

// Connect returns a client of the registry at urls, or else of the one in the client properties, or else ErrNoRegistry.
func Connect(urls string, props client.Properties, limits Limits) (*sr.Client, error) {
	configured := strings.TrimSpace(props["schema.registry.url"])
	if urls == "" && configured == "" {
		return nil, ErrNoRegistry
	}
	if urls != "" && configured != "" && strings.TrimRight(urls, "/") != strings.TrimRight(configured, "/") {
		props = nil // their credentials are for another registry
	}
	c, err := newNamedClient(cmp.Or(urls, configured), props, limits)
	if err != nil {
		return nil, fmt.Errorf("the schema registry's settings: %w", err)
	}
	return c, nil
}

// newNamedClient's errors quote no setting, since any of them may hold a password.
func newNamedClient(list string, props client.Properties, limits Limits) (*sr.Client, error) {
	var urls []string
	var user *url.Userinfo
	for text := range strings.SplitSeq(list, ",") {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
			return nil, errors.New("the URL must look like http://host:8081 or https://host, with any password in it percent-encoded")
		}
		user, u.User = cmp.Or(user, u.User), nil
		urls = append(urls, u.String())
	}
	auth, err := authentication(user, props)
	if err != nil {
		return nil, err
	}
	transport, err := newTransport(tlsSettings(props))
	if err != nil {
		return nil, err
	}
	transport.Proxy = http.ProxyFromEnvironment
	return newClient(transport, limits, append(auth, sr.URLs(urls...)))
}

func newTransport(ssl map[string]string) (*http.Transport, error) {
	tls, err := tlsconfig.Tool(ssl, tlsconfig.Environment{JavaProperties: client.Host().Properties, HTTPS: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	return &http.Transport{TLSClientConfig: tls, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: maxInFlight}, nil
}

func newClient(transport http.RoundTripper, limits Limits, options []sr.ClientOpt) (*sr.Client, error) {
	return sr.NewClient(append(options, sr.UserAgent("weir"), sr.HTTPClient(newHTTPClient(transport, limits)))...)
}

func tlsSettings(props client.Properties) map[string]string {
	settings := map[string]string{}
	for key, value := range props {
		if name, ok := strings.CutPrefix(key, "schema.registry.ssl."); ok {
			settings["ssl."+name] = value
		}
	}
	return settings
}

func authentication(inURL *url.Userinfo, props client.Properties) ([]sr.ClientOpt, error) {
	setting := func(key string) string { return strings.TrimSpace(cmp.Or(props[key], props["schema.registry."+key])) }
	if !slices.Contains([]string{"", "URL", "USER_INFO"}, strings.ToUpper(setting("basic.auth.credentials.source"))) {
		return nil, errors.New("basic.auth.credentials.source can be USER_INFO or URL")
	}
	if !slices.Contains([]string{"", "STATIC_TOKEN"}, strings.ToUpper(setting("bearer.auth.credentials.source"))) {
		return nil, errors.New("bearer.auth.credentials.source can only be STATIC_TOKEN")
	}
	switch info, token := setting("basic.auth.user.info"), setting("bearer.auth.token"); {
	case inURL != nil:
		password, _ := inURL.Password()
		return []sr.ClientOpt{sr.BasicAuth(inURL.Username(), password)}, nil
	case token != "":
		return []sr.ClientOpt{sr.BearerToken(token)}, nil
	case info != "":
		name, password, ok := strings.Cut(info, ":")
		if !ok {
			return nil, errors.New("basic.auth.user.info must be user:password")
		}
		return []sr.ClientOpt{sr.BasicAuth(name, password)}, nil
	}
	return nil, nil
}

func newHTTPClient(transport http.RoundTripper, limits Limits) *http.Client {
	return &http.Client{Timeout: limits.Timeout, Transport: boundedTransport{transport, limits.ResponseBytes},
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if first := via[0].URL; len(via) > maxRedirects || next.URL.Host != first.Host || next.URL.Scheme != first.Scheme {
				return http.ErrUseLastResponse
			}
			return nil
		}}
}

type boundedTransport struct {
	next     http.RoundTripper
	maxBytes int64
}

func (t boundedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(req)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, t.maxBytes)
	}
	return resp, err
}
