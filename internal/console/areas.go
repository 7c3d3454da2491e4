// Package console is the web console: an HTTP server that is an ordinary client of a Kafka cluster.
//
//	server.go    the listener, and the way of a request to its identity
//	cluster.go   whose rights viewers get: nobody's, the operator's or their own
//	exposure.go  which addresses may be served, and under which host names
//	guard.go     headers, origin checks and limits
//	signin.go    the sign-in form; session.go: sessions; throttle.go: slows down password guessing
//	areas.go     the list of areas
//
// Package web is what the areas' pages build on, and package ui has their components.
package console

import (
	"fmt"

	"weir/internal/admin/client"
	"weir/internal/admin/decode"
	"weir/internal/console/brokers"
	"weir/internal/console/groups"
	"weir/internal/console/mirrors"
	"weir/internal/console/overview"
	"weir/internal/console/records"
	"weir/internal/console/security"
	"weir/internal/console/topics"
	"weir/internal/console/transactions"
	"weir/internal/console/web"
)

// newDecoder returns the decoder of all viewers, with the operator's credentials for the schema registry.
func newDecoder(o Options, c Cluster) (*decode.Decoder, error) {
	props := c.registryProps
	if o.RegistryConfig != "" {
		var err error
		if props, err = client.Load(o.RegistryConfig, nil); err != nil {
			return nil, fmt.Errorf("--%sschema-registry-config: %w", o.FlagPrefix, err)
		}
		if o.SchemaRegistry == "" && props["schema.registry.url"] == "" {
			return nil, fmt.Errorf("--%[1]sschema-registry-config needs schema.registry.url in its file, or --%[1]sschema-registry", o.FlagPrefix)
		}
	}
	return decode.New(o.SchemaRegistry, props)
}

func newRouter(o web.Options, decoder *decode.Decoder) *web.Router {
	r := web.NewRouter(o)
	overview.Register(r)
	topics.Register(r)
	records.Register(r, decoder)
	groups.Register(r)
	transactions.Register(r)
	mirrors.Register(r)
	brokers.Register(r)
	security.Register(r)
	return r
}
