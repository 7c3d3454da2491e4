package web

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
)

// Request is one request of a viewer.
type Request struct {
	Ctx      context.Context // ends on a timeout, when the browser leaves, and on sign-out
	Client   *client.Client  // has the viewer's rights; shared, so do not close it, consume with it or keep it
	Identity *Identity
	URL      *url.URL
	Form     url.Values // the query parameters, and the fields of a posted form
	ReadOnly bool       // leave out the controls for changes; the change path refuses them anyway
	Demo     Demo       // nil outside weir demo

	remote  string
	posted  bool
	address string // of a page that shows the response to a post again
}

// Address returns the viewer's IP address.
func (r *Request) Address() string {
	host, _, _ := net.SplitHostPort(r.remote) // a TCP address always has a port
	return host
}

// Value returns a query parameter or form field, or "".
func (r *Request) Value(name string) string { return r.Form.Get(name) }

// Int returns a parameter that is a whole number from least to most, or fallback if it is empty.
func (r *Request) Int(name string, fallback, least, most int64) (int64, error) {
	text := strings.TrimSpace(r.Value(name))
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.ParseInt(amount.Ungroup(text), 10, 64)
	var bound string
	switch {
	case errors.Is(err, strconv.ErrSyntax):
	case n < least:
		bound = " of at least " + ui.Number(least)
	case n > most, err != nil:
		bound = " of at most " + ui.Number(most)
	default:
		return n, nil
	}
	return 0, Invalid("%s must be a whole number%s, not %.40q.", strings.ToUpper(name[:1])+name[1:], bound, text)
}

// LinkWith returns the request's own address with some parameters replaced, or removed by an empty value.
func (r *Request) LinkWith(pairs ...string) string { return ui.With(r.URL, pairs...) }

// Demo controls the processes of weir demo.
type Demo interface {
	Nodes() []DemoNode
	Control(node int32, action DemoAction) error
}

// DemoAction is something that can be done to a node of the demo.
type DemoAction string

// The actions of the demo.
const (
	Kill    DemoAction = "kill"
	Freeze  DemoAction = "freeze"
	Thaw    DemoAction = "thaw"
	Slow    DemoAction = "slow"
	Heal    DemoAction = "heal"    // ends Slow
	Restart DemoAction = "restart" // starts a node, after a controlled shutdown if it is running
)

// DemoNode is a process of the demo.
type DemoNode struct {
	ID     int32
	PID    int // 0 if it is not running
	Frozen bool
	Slow   bool
	State  string // for display: running, slow, frozen, killed, stopping, stopped, …
}
