package network

import (
	"net"

	"weir/internal/node/network/accesslog"
)

// recordLogin notes in the access log that the connection has just got its principal.
func (c *Conn) recordLogin() {
	from := accesslog.Client{Principal: c.Principal(), Host: addrOf(c.RemoteAddr())}
	if tcp, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		from.Port = tcp.Port
	}
	login := accesslog.Login{Listener: c.listener, Mechanism: "certificate"}
	if c.session != nil {
		login.Mechanism, login.Renewal = c.session.mechanism, c.session.reauth
	}
	c.srv.o.AccessLog.RecordLogin(from, login)
}
