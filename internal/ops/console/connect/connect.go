// Package connect is the console's pages about Kafka Connect. Connect has no ACLs, so every handler enforces the
// viewer's rights on the Kafka cluster. Connectors' settings hold passwords, and are never requested.
//
//	settings.go   the address and the login
//	cluster.go    the check that the workers belong to this cluster
//	client.go     bounded requests to the REST API
//	errors.go     their failures, and who may read the details
//	status.go     connectors, tasks and topics as Connect reports them
//	list.go       the page of all connectors
//	connector.go  the page of one connector
//	change.go     pause, resume and restart
package connect

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	listPath      = "/connect"
	tablePath     = "/connect/table"
	connectorPath = "/connect/connector"
	statusPath    = "/connect/status"
	changePath    = "/connect/change"

	refresh = 3 * time.Second
)

type pages struct{ client *Client }

// Register adds the pages, unless c is nil.
func Register(rt *web.Router, c *Client) {
	rt.ShowSection(listPath, func(r *web.Request) bool { return c != nil && r.May(viewRight()) })
	if c == nil {
		return
	}
	p := pages{c}
	rt.Page(listPath, p.listPage)
	rt.Region(tablePath, p.listRegion)
	rt.Page(connectorPath, p.connectorPage)
	rt.Region(statusPath, p.connectorRegion)
	rt.Change(changePath, nil, p.planChange)
}

func viewRight() web.Right { return web.OnCluster(kmsg.ACLOperationDescribe) }

// adminRight allows changes and traces. Whoever has it can grant themselves any other right.
func adminRight() web.Right { return web.OnCluster(kmsg.ACLOperationAlter) }

func isAdmin(r *web.Request) bool { return r.Enforce(adminRight()) == nil }

func connectorURL(name string) string { return ui.URL(connectorPath, "name", name) }

func stateBadge(state string) g.Node {
	tone := ui.Info
	switch state {
	case "":
		return ui.None()
	case running:
		tone = ui.Good
	case failed:
		tone = ui.Bad
	case paused, stopped:
		tone = ui.Neutral
	}
	return ui.Badge(tone, fmt.Sprintf("%s%.20s", state[:1], strings.ToLower(state[1:])))
}
