package api

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/api/adminlog"
)

// execute authorizes a request, runs its handler and logs its administrative changes.
func (t *Table) execute(ctx context.Context, c *Call, req kmsg.Request) wire.Response {
	var next executor = t.handlers[c.Header.Key]
	if c.changes != nil && adminlog.Covers(req, c.ClientID()) && !validatesOnly(req) && !t.isRelayed(c) {
		next = loggingExecutor{next} // inside the rule, which may hide parts of the response from the client
	}
	return t.rules[c.Header.Key].enforce(ctx, c, req, next)
}

// isRelayed reports whether another Weir node has sent the request to this controller. If it acts for a client, it logs the change itself.
func (t *Table) isRelayed(c *Call) bool {
	onController := t.handlers[kmsg.Envelope] != nil
	return onController && c.Conn.Quirks().Has(software.IsNode)
}

type loggingExecutor struct{ next executor }

func (e loggingExecutor) Handle(ctx context.Context, c *Call, req kmsg.Request) wire.Response {
	return amend(e.next.Handle(ctx, c, req), func(res kmsg.Response) { c.changes.Write(ctx, c.sender(), req, res) })
}

func (c *Call) sender() adminlog.Client {
	who := c.Subject()
	from := adminlog.Client{Principal: who.Principal, ID: c.ClientID(), Host: who.Host}
	if c.client == nil {
		if a, ok := c.Conn.RemoteAddr().(*net.TCPAddr); ok {
			from.Port = a.Port
		}
	}
	return from
}

// logging returns a controller whose changes are logged as side effects of the call. It may outlive the call.
func (c *Call) logging(next Controller) Controller {
	if c.changes == nil {
		return next
	}
	from := c.sender()
	from.Via = wire.Name(c.Header.Key)
	return loggingController{next, c.changes, from}
}

type loggingController struct {
	next    Controller
	changes *adminlog.Log
	from    adminlog.Client
}

func (l loggingController) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res, err := l.next.Do(ctx, req)
	if err != nil {
		l.changes.Write(ctx, l.from, req, errorResponse(req, err))
		return nil, err
	}
	l.changes.Write(ctx, l.from, req, res)
	return res, nil
}
