package sim

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// No socket is ever opened for these ports and hosts.
const (
	brokerPort, controllerPort         = 1, 2
	brokerListener, controllerListener = "P", "C"
)

func (w *World) host(id int32) string {
	return fmt.Sprintf("127.0.%d.%d", slices.Index(w.worlds, w), id)
}

// conn is a connection that a broker has opened. Each frame travels on a lane, and meets its faults.
type conn struct {
	net.Conn // nil: package peer uses only the methods below

	from     *node
	run      int // of from
	to       *server
	remote   *network.Conn // as the handlers see it
	id       int
	key      laneKey
	clientID *string

	// Frames are numbered, because TCP delivers nothing after one that is lost.
	sent, arrived, served, received int
	unread                          []byte
	err                             error
	session                         int32 // of the last fetch response
}

// dial is the node's broker.Environment.Dial.
func (n *node) dial(ctx context.Context, address string) (net.Conn, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	ip, port := at.Addr().As4(), int(at.Port())
	w := n.w.worlds[ip[2]]
	to, key := w.node(int32(ip[3])), laneKey{from: n.id, to: int32(ip[3])}
	if w != n.w {
		key.from = foreign(n.id)
	}
	s := to.servers[port]
	if s != nil && !s.closed && !s.released { // a blocked route shows at the first request
		w.conns++
		c := &conn{from: n, run: n.run, to: s, id: w.conns, key: key}
		c.remote = network.NewDetachedConn(s.listener.Name, c)
		s.conns = append(slices.DeleteFunc(s.conns, func(c *conn) bool { return c.err != nil }), c)
		return c, nil
	}
	clock.Sleep(ctx, n.clock, w.between(1, 1+w.set.DelayMs))
	if port == brokerPort && !w.set.Refuses || w.drops(key.from, key.to, "") || w.drops(key.to, key.from, "") {
		return nil, syscall.EHOSTUNREACH
	}
	return nil, syscall.ECONNREFUSED
}

// RemoteAddr implements net.Conn.
func (*conn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv6loopback} }

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	c.from.tasks.Until(func() bool { return len(c.unread) > 0 || c.err != nil })
	if len(c.unread) == 0 {
		return 0, c.err
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write implements net.Conn. It takes one whole request.
func (c *conn) Write(frame []byte) (int, error) {
	n, w := c.from, c.to.n.w
	if c.err != nil {
		return 0, c.err
	}
	if n.cut || n.run != c.run || w != n.w && n.w.side.severed {
		return len(frame), nil
	}
	h, body, err := wire.ParseHeaderReusing(slices.Clone(frame[sizeLen:]), c.clientID)
	if err != nil {
		return 0, err
	}
	if c.clientID == nil || h.Key == int16(kmsg.BrokerHeartbeat) {
		c.clientID = h.ClientID
		c.key.kind = numbered(c.kindOf(h), c.id)
	}
	c.checkRequest(h, body)
	number := c.sent
	c.sent++
	w.ask(c.key, func(_ *node, reply func(any)) { c.serve(number, h, body, reply) }, func(res any, err error) {
		if frame, _ := res.([]byte); frame == nil {
			c.fail(cmp.Or(err, errCut))
		} else if number == c.received {
			c.received++
			c.unread = append(c.unread, frame...)
			n.w.touch(n)
		} else { // it has overtaken a late frame and is lost, so it times out like any other
			w.after(w.timeout(patientMs, 2000), func() { c.fail(errTimeout) })
		}
	})
	return len(frame), nil
}

// kindOf returns the kind of lane for a request, by which faults choose their victims.
func (c *conn) kindOf(h wire.Header) string {
	switch id := *h.ClientID; {
	case strings.Contains(id, "-fetcher-"):
		return copyKind
	case strings.HasSuffix(id, markersKind):
		return markersKind
	case strings.HasSuffix(id, "-watchdog") && c.to.listener.Port == brokerPort:
		return keepaliveKind
	case h.Key == int16(kmsg.BrokerHeartbeat):
		return "heartbeat"
	default:
		return id
	}
}

// serve handles a request after the earlier ones. As in a kernel's backlog, it waits for a listener that does not accept yet.
func (c *conn) serve(number int, h wire.Header, body []byte, reply func(any)) {
	s, n := c.to, c.to.n
	if number != c.arrived {
		return
	}
	c.arrived++
	n.tasks.Go(func() {
		n.tasks.Until(func() bool { return c.served == number && (s.started || s.closed || c.err != nil) })
		var frame []byte
		if s.accepts() {
			res := s.handle(c.remote, h, body)
			c.checkResponse(h, body, res)
			frame = n.w.encode(h, res)
		}
		if c.served++; n.doomed != n.run || s.listener.Port != controllerPort {
			reply(frame)
		}
	})
}

// Close implements net.Conn. Requests that have left may still arrive.
func (c *conn) Close() error {
	c.fail(net.ErrClosed)
	return nil
}

func (c *conn) fail(err error) {
	if w := c.to.n.w; c.err == nil {
		c.err = err
		w.cut(c.key, err)
		delete(w.lanes, c.key)
		c.from.w.touch(c.from)
	}
}
