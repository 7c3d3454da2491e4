package peer

import "weir/internal/common/base/platform"

// Closed tells whether the other side has closed the connection, before the request
// on it has failed and until a dial has shown what is there now: on a busy machine the
// goroutine that reads may wait for a processor for a while.
func (c *Client) Closed() bool {
	c.mu.Lock()
	n := c.conn
	c.mu.Unlock()
	if n == nil {
		return false
	}
	if err := n.died(); err != nil {
		return KindOf(err) == Disconnected
	}
	return platform.PeerClosed(n.nc)
}
