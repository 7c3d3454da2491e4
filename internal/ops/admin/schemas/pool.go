package schemas

import (
	"context"
	"net/http"
	"net/url"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry"
)

// The API has no request for several subjects, so many must be in flight. The library allows each client 16.
const (
	poolClients = 4
	maxInFlight = 16 * poolClients
)

// Pool reads and changes many subjects at once. It keeps all fields of a schema, unlike the library's own methods.
type Pool struct {
	clients [poolClients]*sr.Client
	sent    atomic.Uint32
}

// NewPool returns a pool with the settings and connections of a client.
func NewPool(c *sr.Client) (p *Pool, err error) {
	p = new(Pool)
	for i := range p.clients {
		if p.clients[i], err = sr.NewClient(c.Opts()...); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *Pool) send(ctx context.Context, method, path string, query url.Values, body, into any) error {
	c := p.clients[p.sent.Add(1)%poolClients]
	return Explain(c.Do(sr.WithParams(ctx, sr.RawParams(query)), method, path, body, into))
}

func (p *Pool) get(ctx context.Context, path string, query url.Values, into any) error {
	return p.send(ctx, http.MethodGet, path, query, nil, into)
}

// joinPath appends a subject or a context to a route.
func joinPath(route string, subject registry.Subject) string {
	switch name := subject.String(); name {
	case "":
		return route
	case ".", "..": // a path would lose them
		return route + "/:.:" + name
	default:
		return route + "/" + url.PathEscape(name)
	}
}

// SetConfig changes the fields that are set.
func (p *Pool) SetConfig(ctx context.Context, subject registry.Subject, update registry.Config) error {
	return p.send(ctx, http.MethodPut, joinPath("/config", subject), nil, update.AsUpdate(), nil)
}

type modeBody struct {
	Mode registry.Mode `json:"mode"`
}

// SetMode sets a mode, or removes it for "". It enters mode IMPORT even if there are schemas.
func (p *Pool) SetMode(ctx context.Context, subject registry.Subject, mode registry.Mode) error {
	path := joinPath("/mode", subject)
	if mode == "" {
		return p.send(ctx, http.MethodDelete, path, nil, nil, nil)
	}
	return p.send(ctx, http.MethodPut, path, url.Values{"force": {"true"}}, modeBody{mode}, nil)
}

// versionBody is a version in requests and responses.
type versionBody struct {
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version"`
	ID      int32  `json:"id,omitempty"`
	registry.Definition
}

// Register adds a version under its number, and fails if that is taken. Without an id, the registry chooses one.
func (p *Pool) Register(ctx context.Context, v registry.Version) error {
	body := versionBody{Version: v.Number, ID: v.ID, Definition: v.Definition}
	return p.send(ctx, http.MethodPost, joinPath("/subjects", v.Subject)+"/versions", nil, body, nil)
}
