package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/subjects"
	"weir/internal/ops/console/web"
)

// registryMaxAge is how long a viewer keeps the addresses of the cluster's registry, and the schemas from it.
const registryMaxAge = time.Minute

// registrySource gives all viewers the registry that the operator has named, with the operator's credentials.
// Its zero value gives each viewer the cluster's own registry, with the viewer's rights.
type registrySource struct {
	decoder  *decode.Decoder
	client   *sr.Client
	unusable error // why the settings give no client

	writable     bool
	commandFlags []string
}

func pageLimits() schemas.Limits {
	return schemas.Limits{Timeout: 5 * time.Second, ResponseBytes: 16 << 20}
}

func newRegistrySource(o Options, c Cluster) (s registrySource, err error) {
	props := c.registryProps
	if o.RegistryConfig != "" {
		if props, err = client.Load(o.RegistryConfig, nil); err != nil {
			return s, fmt.Errorf("--%sschema-registry-config: %w", o.FlagPrefix, err)
		}
		if o.SchemaRegistry == "" && props["schema.registry.url"] == "" {
			return s, fmt.Errorf("--%[1]sschema-registry-config needs schema.registry.url in its file, or --%[1]sschema-registry", o.FlagPrefix)
		}
	}
	if s.client, s.unusable = schemas.Connect(o.SchemaRegistry, props, pageLimits()); s.unusable == schemas.ErrNoRegistry {
		return registrySource{}, nil
	}
	s.writable = o.RegistryWritable
	inCommandConfig := o.SchemaRegistry == "" && o.RegistryConfig == "" && c.mode != signIn
	if s.unusable == nil && !inCommandConfig {
		urls := s.client.OptValue(sr.URLs).([]string) // unlike the settings, these have no password
		s.commandFlags = []string{"--schema-registry", strings.Join(urls, ",")}
	}
	s.decoder, err = decode.New(o.SchemaRegistry, props)
	return s, err
}

func (s registrySource) forPages() subjects.Registry {
	return subjects.Registry{
		Open: s.openClient, Shared: s.decoder != nil, Writable: s.writable, CommandFlags: s.commandFlags,
	}
}

func (s registrySource) openClient(r *web.Request) (*sr.Client, error) {
	if s.decoder != nil {
		return s.client, s.unusable
	}
	history := web.State(r.Identity, func() *registryHistory { return new(registryHistory) })
	load := func(ctx context.Context, c *client.Client) (discovery, error) {
		return history.record(schemas.Discover(ctx, c, pageLimits()))
	}
	found, err := web.Cached(r, "registry client", registryMaxAge, load)
	return found.client, cmp.Or(err, found.denial)
}

// discovery is the cached result of a search for the cluster's registry.
type discovery struct {
	client *sr.Client
	denial error // kept, because Apache Kafka logs each one
}

// registryHistory tells a cluster without a registry from one whose brokers with a registry are down.
type registryHistory struct{ found atomic.Bool }

func (h *registryHistory) record(registry *sr.Client, err error) (discovery, error) {
	switch {
	case err == nil:
		h.found.Store(true)
	case errors.Is(err, schemas.ErrNoRegistry) && h.found.Load():
		return discovery{}, fmt.Errorf("%w on the running brokers, so %w", schemas.ErrNoRegistry, schemas.ErrOutOfReach)
	case errors.Is(err, schemas.ErrUndisclosed):
		return discovery{denial: err}, nil
	}
	return discovery{client: registry}, err
}

func (s registrySource) openDecoder(r *web.Request) (*decode.Decoder, error) {
	if s.decoder != nil {
		return s.decoder, nil
	}
	// The decoder may keep c, because the cache is emptied when c is closed.
	return web.Cached(r, "registry decoder", registryMaxAge, func(_ context.Context, c *client.Client) (*decode.Decoder, error) {
		return new(decode.Decoder).WithCluster(c), nil
	})
}
