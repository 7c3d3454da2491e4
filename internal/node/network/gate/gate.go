// Package gate bounds the connections of the ports that do not speak Kafka's protocol: metrics, console, schema registry and ZooKeeper.
//
// A full listener keeps accepting, so that a health probe never queues behind idle connections. A new connection displaces the
// oldest idle one of the address that holds most. A connection that is doing work (see Hold) gives way only to an address
// that holds fewer; if none does, the new connection is closed.
package gate

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
)

// grace is the time that a connection has to send a request before it can be displaced.
const grace = 20 * time.Millisecond

// Listener is a TCP listener with a limit on open connections. Accept must be called by one goroutine at a time.
type Listener struct {
	net.Listener
	usage *limit.Limit
	clock clock.Clock

	mu    sync.Mutex
	conns map[*conn]struct{}
}

type conn struct {
	net.Conn
	listener *Listener
	address  string

	// Guarded by the listener's mu.
	holds     int
	idleSince time.Time
}

// New bounds ln by the maximum of usage, in which it counts the connections of each address.
func New(ln net.Listener, usage *limit.Limit) *Listener {
	return &Listener{Listener: ln, usage: usage, clock: clock.System{}, conns: map[*conn]struct{}{}}
}

// Accept returns the next connection for which there is room.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := &conn{Conn: nc, listener: l, address: addressOf(nc).String()}
		if !l.usage.TryAcquire(c.address, 1) {
			if !l.makeRoom(c.address) {
				nc.Close()
				continue
			}
			l.usage.Add(c.address, 1)
		}
		l.mu.Lock()
		c.idleSince, l.conns[c] = l.clock.Now(), struct{}{}
		l.mu.Unlock()
		return c, nil
	}
}

func addressOf(nc net.Conn) netip.Addr {
	tcp, _ := nc.RemoteAddr().(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap()
}

// makeRoom reports whether there is room for a connection from address, after closing another one if need be.
func (l *Listener) makeRoom(address string) bool {
	for waited := false; ; waited = true {
		victim, idle := l.pickVictim(address)
		switch s := l.usage.Status(); {
		case s.Used < s.Max:
			return true
		case victim == nil:
			return false
		case idle >= grace || waited:
			_ = victim.Close() // its place is free whatever the socket reports
			return true
		}
		clock.Sleep(context.Background(), l.clock, grace-idle)
	}
}

// pickVictim returns the connection that gives way to one from address, if any, and how long it has been idle.
func (l *Listener) pickVictim(address string) (victim *conn, idle time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[string]int{}
	for c := range l.conns {
		counts[c.address]++
	}
	goesFirst := func(a, b *conn) bool {
		if counts[a.address] != counts[b.address] {
			return counts[a.address] > counts[b.address]
		}
		if (a.holds == 0) != (b.holds == 0) {
			return a.holds == 0
		}
		return a.idleSince.Before(b.idleSince)
	}
	for c := range l.conns {
		if (c.holds == 0 || counts[c.address] > counts[address]+1) && (victim == nil || goesFirst(c, victim)) {
			victim = c
		}
	}
	if victim == nil {
		return nil, 0
	}
	return victim, l.clock.Now().Sub(victim.idleSince)
}

// Close closes the socket and frees its place.
func (c *conn) Close() error {
	err := c.Conn.Close()
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, open := l.conns[c]; open {
		delete(l.conns, c)
		l.usage.Release(c.address, 1)
	}
	return err
}

// CloseWrite lets a server end its response before it closes a connection with unread input.
func (c *conn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

// Hold marks a connection of a Listener as doing work until release is called. It ignores other connections.
func Hold(nc net.Conn) (release func()) {
	if secured, ok := nc.(*tls.Conn); ok {
		nc = secured.NetConn()
	}
	c, ok := nc.(*conn)
	if !ok {
		return func() {}
	}
	add := func(n int) {
		c.listener.mu.Lock()
		defer c.listener.mu.Unlock()
		c.holds, c.idleSince = c.holds+n, c.listener.clock.Now()
	}
	add(1)
	return func() { add(-1) }
}

type connKey struct{}

// ConnContext is the ConnContext of an http.Server whose handlers call HoldRequest.
func ConnContext(ctx context.Context, nc net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, nc)
}

// HoldRequest is Hold for the connection of a request.
func HoldRequest(r *http.Request) (release func()) {
	nc, _ := r.Context().Value(connKey{}).(net.Conn)
	return Hold(nc)
}
