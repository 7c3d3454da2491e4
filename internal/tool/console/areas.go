// Package console is the web console: an HTTP server that is an ordinary client of a Kafka cluster.
package console

import (
	"weir/internal/tool/console/brokers"
	"weir/internal/tool/console/groups"
	"weir/internal/tool/console/overview"
	"weir/internal/tool/console/records"
	"weir/internal/tool/console/security"
	"weir/internal/tool/console/topics"
	"weir/internal/tool/console/transactions"
	"weir/internal/tool/console/web"
)

func newRouter(o web.Options) *web.Router {
	r := web.NewRouter(o)
	overview.Register(r)
	topics.Register(r)
	records.Register(r)
	groups.Register(r)
	transactions.Register(r)
	brokers.Register(r)
	security.Register(r)
	return r
}
