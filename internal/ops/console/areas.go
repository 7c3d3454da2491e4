// Package console is the web console: an HTTP server that is an ordinary client of a Kafka cluster.
//
//	server.go    the listener, and the way of a request to its identity
//	cluster.go   whose rights viewers get: nobody's, the operator's or their own
//	exposure.go  which addresses may be served, and under which host names
//	subpath.go   serving below the path of a proxy's URL
//	guard.go     headers, origin checks and limits
//	signin.go    the sign-in form; session.go: sessions; throttle.go: slows down password guessing
//	revoked.go   ends the sessions whose login is no longer valid
//	registry.go  which schema registry viewers use
//	connect.go   which Kafka Connect cluster they see
//	areas.go     the list of areas
//
// Package web is what the areas' pages build on, and package ui has their components.
package console

import (
	"weir/internal/ops/console/brokers"
	"weir/internal/ops/console/clients"
	"weir/internal/ops/console/connect"
	"weir/internal/ops/console/groups"
	"weir/internal/ops/console/mirrors"
	"weir/internal/ops/console/overview"
	"weir/internal/ops/console/records"
	"weir/internal/ops/console/security"
	"weir/internal/ops/console/subjects"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/transactions"
	"weir/internal/ops/console/web"
)

func newRouter(o web.Options, registry registrySource, connectClient *connect.Client) *web.Router {
	r := web.NewRouter(o)
	register(r, registry, connectClient)
	return r
}

// Register adds every area to a router, as for a cluster with its own schema registry.
func Register(r *web.Router, connectClient *connect.Client) {
	register(r, registrySource{}, connectClient)
}

func register(r *web.Router, registry registrySource, connectClient *connect.Client) {
	overview.Register(r)
	topics.Register(r)
	records.Register(r, registry.openDecoder, registry.forPages())
	subjects.Register(r, registry.forPages())
	groups.Register(r)
	clients.Register(r)
	transactions.Register(r)
	mirrors.Register(r)
	connect.Register(r, connectClient)
	brokers.Register(r)
	security.Register(r)
}
