package console

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/admin/client"
	"weir/internal/admin/decode"
	"weir/internal/admin/schemas"
	"weir/internal/console/web"
)

// registryMaxAge is how long a viewer keeps the addresses of the cluster's registry, and the schemas from it.
const registryMaxAge = time.Minute

// registrySource gives all viewers the registry that the operator has named, with the operator's credentials.
// Its zero value gives each viewer the cluster's own registry, with the viewer's rights.
type registrySource struct {
	decoder  *decode.Decoder
	client   *sr.Client
	unusable error // why the settings give no client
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
	s.decoder, err = decode.New(o.SchemaRegistry, props)
	return s, err
}

func (s registrySource) openClient(r *web.Request) (*sr.Client, error) {
	if s.decoder != nil {
		return s.client, s.unusable
	}
	return web.Cached(r, "registry client", registryMaxAge, func(ctx context.Context, c *client.Client) (*sr.Client, error) {
		return schemas.Discover(ctx, c, pageLimits())
	})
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
