package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
)

// Answered is the set of addresses at which one node has answered a request. The
// zero value is empty and ready. It is safe for concurrent use.
type Answered struct {
	mu   sync.Mutex
	seen map[string]bool // ip:port
}

func (a *Answered) add(addr string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.seen == nil {
		a.seen = map[string]bool{}
	}
	a.seen[addr] = true
}

// Has tells whether the node has answered at addr, an ip:port.
func (a *Answered) Has(addr string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.seen[addr]
}

func (a *Answered) remove(addr string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.seen, addr)
}

// attempts collects the failures of one dial.
type attempts struct {
	worst   *Error   // what proves least: silence rather than refusal
	waiting *Error   // the last failure at an address that is not tried again yet
	gone    bool     // an address that had answered refused the connection
	wrong   []string // IP addresses at which another node was found
}

func (a *attempts) note(e *Error) {
	if a.worst == nil || rankFailure(e.Kind) > rankFailure(a.worst.Kind) {
		a.worst = e
	}
}

// maybeThere is the rank of a failure at an address where the node may be running.
const maybeThere = 3

// rankFailure ranks failures by how little they say against the node being alive.
func rankFailure(k Kind) int {
	switch k {
	case Refused:
		return 0
	case Unreachable:
		return 1
	case WrongPeer:
		return 2
	}
	return maybeThere
}

// open tries the addresses one after another until the node responds at one.
func (c *Client) open(ctx context.Context) (*conn, error) {
	var a attempts
	for _, route := range c.routes() {
		if n := c.openRoute(ctx, route, &a); n != nil {
			return n, nil
		}
	}
	switch {
	case context.Cause(ctx) == errAborted:
		return nil, c.fail(Canceled, "", errAborted)
	case ctx.Err() != nil:
		return nil, c.fail(ClientClosed, "", nil)
	case a.worst == nil && a.waiting != nil:
		a.waiting.Node = c.o.Node
		return nil, a.waiting
	case a.worst == nil:
		return nil, c.fail(Unreachable, "", errors.New("no address is known"))
	}
	a.worst.Gone = a.gone && rankFailure(a.worst.Kind) < maybeThere
	return nil, a.worst
}

// openRoute tries the IP addresses of one route. It returns nil if none leads to the node.
func (c *Client) openRoute(ctx context.Context, route Route, a *attempts) *conn {
	var ips []string
	host, port, err := net.SplitHostPort(route.Address)
	if err == nil {
		ips, err = c.resolve(ctx, host)
		if ctx.Err() == nil && !route.Security.probing() {
			c.o.Failures.recordLookup(c.o.Node, route.Address, err, c.o.Clock.Now())
		}
	}
	if err != nil {
		a.note(c.fail(Unreachable, route.Address, err))
		return nil
	}
	for _, ip := range ips {
		to, failures := target{route.Address, net.JoinHostPort(ip, port)}, c.o.Failures
		if route.Security.probing() {
			if slices.Contains(a.wrong, ip) { // a probe would take the other node for this one
				continue
			}
			failures = nil
		}
		e := failures.admit(c.o.Node, to, c.o.Clock.Now())
		if e != nil {
			a.waiting = e
		} else {
			var n *conn
			if n, e = c.openOne(ctx, route, host, to.addr); e == nil {
				failures.clear(to, route.Security.SASL != nil)
				return n
			}
			failures.record(to, e, c.o.Clock.Now())
			a.gone = a.gone || e.Kind == Refused && c.o.Answered.Has(to.addr)
			a.note(e)
		}
		if reachedAnother(e) {
			a.wrong = append(a.wrong, ip)
			c.o.Answered.remove(to.addr) // the other node's exit must not pass for this one's
		}
	}
	return nil
}

func (c *Client) resolve(ctx context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	ctx, cancel := clock.WithTimeout(ctx, c.o.Clock, c.o.DialTimeout)
	defer cancel()
	return c.o.Resolve(ctx, host)
}

func (c *Client) openOne(ctx context.Context, route Route, host, addr string) (*conn, *Error) {
	ctx, cancel := clock.WithTimeout(ctx, c.o.Clock, c.o.DialTimeout)
	defer cancel()
	nc, err := c.o.Dial(ctx, addr)
	if err != nil {
		return nil, c.fail(dialKind(ctx, err), addr, err)
	}
	stream := nc
	switch s := route.Security; {
	case s.probed == ProtocolSSL || s.probed == ProtocolSASLSSL:
		stream, err = greetTLS(ctx, nc, host)
	case s.TLS != nil:
		stream, err = c.startTLS(ctx, nc, s.TLS(host))
	}
	n := c.newConn(nc, cmp.Or(stream, nc), addr, route)
	if err != nil {
		err = c.tlsError(ctx, addr, err)
	} else {
		err = n.begin(ctx, stream == nil)
	}
	if err != nil {
		var e *Error
		if !errors.As(err, &e) {
			e = c.fail(BadAnswer, addr, err)
		}
		n.fail(e.Kind, e.Err)
		if e.Kind == Disconnected && isAlert(e) { // TLS 1.3 refuses a client's certificate after the handshake
			e = c.fail(Rejected, addr, tlsFailure{c.explainTLS(e.Err)})
		}
		return nil, e
	}
	n.passTurn()
	c.o.Logger.Debug("connected", "node", c.o.Node, "address", addr, "client", c.o.ClientID)
	return n, nil
}

// tlsError tells a failure of TLS from one of the connection below it.
func (c *Client) tlsError(ctx context.Context, addr string, err error) *Error {
	var op *net.OpError
	switch {
	case ctx.Err() != nil:
		return c.fail(Timeout, addr, fmt.Errorf("TLS handshake: %w", err))
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.ErrClosedPipe),
		errors.As(err, &op) && (op.Op == "read" || op.Op == "write"):
		return c.fail(Disconnected, addr, fmt.Errorf("TLS handshake: %w", err))
	}
	e := c.fail(Rejected, addr, tlsFailure{c.explainTLS(err)})
	e.otherHost = certifiesAnotherHost(err)
	return e
}

// begin makes a new connection ready for its user. With an abandoned TLS handshake it can only be watched.
func (n *conn) begin(ctx context.Context, abandoned bool) error {
	c, s := n.client, n.route.Security
	if abandoned {
		c.work.Go(c.o.Clock, n.discard)
	} else {
		if !c.o.Lend {
			c.work.Go(c.o.Clock, n.read)
		}
		if err := n.hello(ctx); err != nil {
			return err
		}
	}
	switch {
	case s.probing():
		c.o.Answered.add(n.addr)
		n.holdProbe()
		return nil
	case s.SASL != nil:
		if err := n.login(ctx); err != nil {
			c.o.Answered.add(n.addr) // an exit must be noticed without credentials too
			return err
		}
	default:
		n.unproven.Store(true)
	}
	err := n.verify(ctx)
	if KindOf(err) != WrongPeer {
		c.o.Answered.add(n.addr)
	}
	return err
}

func dialKind(ctx context.Context, err error) Kind {
	var timeout net.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return Refused
	case ctx.Err() != nil, errors.As(err, &timeout) && timeout.Timeout():
		return Timeout
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, net.ErrClosed):
		return Disconnected
	}
	return Unreachable
}

// helloVersion is the version of ApiVersions that a connection begins with. v5 would cost older peers a second round trip, and
// its ids are not compared before the login.
const helloVersion = 4

func newHello() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = software.WeirName, software.NodeVersion
	return req
}

// hello asks which versions the peer serves. A peer that does not know our
// version of the question answers in the form of v0, and is asked again (KIP-511).
func (n *conn) hello(ctx context.Context) error {
	n.versions = map[int16]wire.Range{int16(kmsg.ApiVersions): {Max: helloVersion}}
	req := newHello()
	for {
		r, err := n.roundTrip(ctx, req)
		if err != nil {
			return err
		}
		res := r.(*kmsg.ApiVersionsResponse)
		served := make(map[int16]wire.Range, len(res.ApiKeys))
		for _, k := range res.ApiKeys {
			served[k.ApiKey] = wire.Range{Min: k.MinVersion, Max: k.MaxVersion}
		}
		asked := n.versions[int16(kmsg.ApiVersions)].Max
		again := served[int16(kmsg.ApiVersions)].Max
		if res.ErrorCode == kerr.UnsupportedVersion.Code && again < asked {
			n.versions[int16(kmsg.ApiVersions)] = wire.Range{Max: again}
			continue
		}
		if err := kerr.ErrorForCode(res.ErrorCode); err != nil {
			return n.client.fail(BadAnswer, n.addr, fmt.Errorf("ApiVersions: %w", err))
		}
		n.versions = served
		return nil
	}
}
