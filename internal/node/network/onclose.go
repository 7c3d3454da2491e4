package network

import "context"

// OnClose calls f in a goroutine of its own once the connection has closed, unless stop is called first.
// A Conn without a Server never closes.
func (c *Conn) OnClose(f func()) (stop func() bool) {
	if c.life == nil {
		return func() bool { return true }
	}
	return context.AfterFunc(c.life, f)
}

// ClosedByPeer reports whether the other side has ended the connection, as opposed to this node.
func (c *Conn) ClosedByPeer() bool {
	return c.life != nil && isDisconnect(context.Cause(c.life))
}
