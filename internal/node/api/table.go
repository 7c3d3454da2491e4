package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/network"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/quota/clients"
)

// Call is one request and where it came from.
type Call struct {
	Conn   *network.Conn
	Header wire.Header
	// Body is the encoded request; see network.Handler for how long it lives.
	Body []byte

	logger     *slog.Logger  // takes notices; may be nil
	changes    *adminlog.Log // may be nil
	authorizer Authorizer    // nil if none is configured
	client     *acl.Subject  // set inside an Envelope; see Subject
	delegated  bool          // the request can leave this node only in an Envelope, so the controller authorizes it

	accessLog *accesslog.Log // may be nil

	quotas       *clients.Quotas // nil: none
	work         *workCharge     // nil unless a request_percentage applies
	fromFollower bool            // set by Fetch
	reported     bool            // a notice explains why the request was refused
}

// ClientID is what the client calls itself, empty for null.
func (c *Call) ClientID() string {
	if c.Header.ClientID == nil {
		return ""
	}
	return *c.Header.ClientID
}

// Handler answers one API. It is called by many connections at once. The
// request and all its byte slices are valid as long as network.Handler says.
type Handler interface {
	// Key is the API key it serves, at every version that wire.Supported names.
	Key() kmsg.Key
	Handle(ctx context.Context, c *Call, req kmsg.Request) wire.Response
	// rule returns how its requests are authorized. It is called once, when the table is made.
	rule() rule
}

// Table is the handlers of one kind of listener. It is network's Handler.
type Table struct {
	logger   *slog.Logger
	changes  *adminlog.Log
	handlers [maxKey + 1]Handler
	rules    [maxKey + 1]rule
	unstable bool // see the interface unstable

	configs    Configs
	images     Images
	waits      *ControllerWaits // nil unless the listener is a broker's
	absences   absences
	aborts     abortCounts
	errorCodes network.ErrorCodes
	authorizer Authorizer
	brokerOnly bool // see Node.BrokerOnly

	quotas *clients.Quotas
	clock  clock.Clock

	accessLog *accesslog.Log
}

const maxKey = 127

// NewTable makes a table. Two handlers with one key are a bug, and so is a handler without a rule.
func NewTable(logger *slog.Logger, handlers ...Handler) *Table {
	t := &Table{logger: logger}
	for _, h := range handlers {
		k := h.Key()
		if t.handlers[k] != nil {
			panic(fmt.Sprintf("BUG: two handlers for %s", wire.Name(int16(k))))
		}
		r := h.rule()
		if r.guard == nil && !r.public {
			panic(fmt.Sprintf("BUG: no authorization rule for %s", wire.Name(int16(k))))
		}
		t.handlers[k], t.rules[k] = h, r
	}
	return t
}

// Keys lists what the table serves, in the order of API keys.
func (t *Table) Keys() []int16 {
	var keys []int16
	for k, h := range t.handlers {
		if h != nil {
			keys = append(keys, int16(k))
		}
	}
	return slices.Clip(keys)
}

// Handlers lists the handlers, in the order of API keys.
func (t *Table) Handlers() []Handler {
	list := make([]Handler, 0, len(t.handlers))
	for _, h := range t.handlers {
		if h != nil {
			list = append(list, h)
		}
	}
	return list
}

// Handle decodes one request and runs its handler. A request that does not
// decode, or whose API or version is not served, closes the connection, since no
// answer could be shaped for it; only ApiVersions has an answer for a version
// that it does not know (KIP-511).
func (t *Table) Handle(ctx context.Context, conn *network.Conn, h wire.Header, body []byte) wire.Response {
	var handler Handler
	if h.Key >= 0 && h.Key <= maxKey {
		handler = t.handlers[h.Key]
	}
	if handler == nil {
		return wire.Fail{Err: fmt.Errorf("%s is not served on listener %s", wire.Name(h.Key), conn.Listener())}
	}
	if id := conn.StandsInFor; id != nil && !t.absences.observe(t.images.Image(), *id, t.clock.Now()) {
		return wire.Fail{Err: fmt.Errorf("the client connected in place of broker %d, which has returned", *id)}
	}
	call := &Call{Conn: conn, Header: h, Body: body, logger: t.logger, changes: t.changes, authorizer: t.authorizer, quotas: t.quotas}
	call.accessLog = t.accessLog
	return t.dispatchWithQuotas(ctx, call, handler)
}

func (t *Table) dispatch(ctx context.Context, call *Call, handler Handler) wire.Response {
	conn, h, body := call.Conn, call.Header, call.Body
	if more, ok := handler.(unstable); ok && t.unstable {
		if r, _ := t.served(handler); h.Version == r.Max {
			return more.HandleUnstable(ctx, call, &t.rules[h.Key])
		}
	}
	req, err := wire.ReadRequest(h, body)
	var unsupported *wire.UnsupportedVersionError
	switch {
	case errors.As(err, &unsupported) && h.Key == int16(kmsg.ApiVersions):
		return apiVersionsUnsupported(t)
	case err != nil:
		return wire.Fail{Err: err}
	}
	switch kmsg.Key(h.Key) {
	case kmsg.ListGroups, kmsg.ListTransactions, kmsg.ListConfigResources, kmsg.ListPartitionReassignments, kmsg.DescribeLogDirs:
		if err := conn.Reserve(listingReserve); err != nil {
			return wire.Fail{Err: err}
		}
	}
	if quorum.Forwardable(kmsg.Key(h.Key)) {
		ctx = quorum.OnBehalf(ctx, call.origin())
		// A controller of Apache Kafka would miss a group's DENY, so the broker decides too.
		call.delegated = t.brokerOnly && !call.isInDeniedGroup(t.images)
	}
	return t.serve(ctx, call, req)
}

// serve authorizes a decoded request, which came by itself or in an Envelope, and runs its handler.
func (t *Table) serve(ctx context.Context, c *Call, req kmsg.Request) wire.Response {
	if c.client != nil {
		ctx = quorum.InEnvelope(ctx, c.origin())
	}
	if t.waits != nil {
		t.awaitPartitions(ctx, c, req)
	}
	res := t.execute(ctx, c, req)
	switch r := res.(type) {
	case wire.Message:
		t.reportResponse(c, req, r.Response)
		t.reportOtherError(c, req, r.Response)
	case *wire.FetchResponse:
		t.reportOtherError(c, req, r)
	}
	return res
}

// reply makes the answer to req.
func reply(r kmsg.Response) wire.Response { return wire.Message{Response: r} }

// as narrows the request to its type: the table guarantees it.
func as[T kmsg.Request](req kmsg.Request) T { return req.(T) }

// responseTo makes an empty answer of the request's version.
func responseTo[T kmsg.Response](req kmsg.Request) T { return req.ResponseKind().(T) }
