package connect

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weir/internal/common/security/tlsconfig"
	"weir/internal/ops/admin/client"
)

// A request to Connect occupies one of the console's request slots, and a change also one of its few POST slots.
// These limits leave most of both to the other pages while Connect hangs.
const (
	maxReads      = 8
	maxChanges    = 2
	queueTimeout  = 250 * time.Millisecond
	readTimeout   = 5 * time.Second
	changeTimeout = 15 * time.Second // a worker gives a task 5 s to stop before it restarts it

	maxResponseBytes = 16 << 20
	maxHeaderBytes   = 64 << 10
)

// Client calls the REST API of one Connect cluster for all viewers, with the operator's credentials.
type Client struct {
	address   string        // without credentials or a final slash
	user      *url.Userinfo // nil without basic authentication
	transport http.RoundTripper
	reads     chan struct{}
	changes   chan struct{}
}

// NewClient reads basic.auth.user.info and ssl.* from props. Its errors quote neither the address nor the login.
func NewClient(address string, props client.Properties, logger *slog.Logger) (*Client, error) {
	u, err := parseAddress(address)
	if err != nil {
		return nil, err
	}
	user, err := chooseLogin(u, props)
	if err != nil {
		return nil, err
	}
	u.User = nil
	warnOfUnused(u, props, logger)
	env := tlsconfig.Environment{JavaProperties: client.Host().Properties, HTTPS: true, Logger: logger}
	tls, err := tlsconfig.Tool(props, env)
	if err != nil {
		return nil, err
	}
	return &Client{
		address: strings.TrimRight(u.String(), "/"), user: user,
		reads: make(chan struct{}, maxReads), changes: make(chan struct{}, maxChanges),
		transport: &http.Transport{
			TLSClientConfig: tls, MaxResponseHeaderBytes: maxHeaderBytes,
			// A connection attempt outlives the request that began it.
			TLSHandshakeTimeout: readTimeout,
			DialContext:         (&net.Dialer{Timeout: readTimeout}).DialContext,
			IdleConnTimeout:     10 * time.Second, // before the worker closes it
		},
	}, nil
}

// get decodes the JSON at path into result.
func (c *Client) get(ctx context.Context, path string, result any) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	body, err := c.send(ctx, c.reads, http.MethodGet, path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, result); err != nil {
		return &failure{text: "Cannot parse the response. It must come from Connect 3.0 or later.", detail: err.Error()}
	}
	return nil
}

func (c *Client) change(ctx context.Context, method, path string) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	_, err := c.send(ctx, c.changes, method, path)
	return err
}

func (c *Client) send(ctx context.Context, slots chan struct{}, method, path string) ([]byte, error) {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-time.After(queueTimeout):
		return nil, &failure{text: "Too many requests are waiting for Connect. Retry in a few seconds."}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.address+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("Content-Type", "application/json")
	if c.user != nil {
		password, _ := c.user.Password()
		req.SetBasicAuth(c.user.Username(), password)
	}
	resp, err := c.transport.RoundTrip(req) // unlike an http.Client, it follows no redirect
	if err != nil {
		return nil, describeNetworkError(err)
	}
	defer func() { _ = resp.Body.Close() }() // it is only read
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1))
	switch {
	case resp.StatusCode/100 != 2:
		return nil, describeRefusal(path, resp.StatusCode, body)
	case err != nil:
		return nil, &failure{text: "Connect's response is incomplete.", detail: err.Error(), uncertain: true}
	case len(body) > maxResponseBytes:
		return nil, &failure{text: fmt.Sprintf("Connect's response exceeds %d MiB.", maxResponseBytes>>20)}
	}
	return body, nil
}
