package peer

import (
	"errors"
	"time"
)

var errAborted = errors.New("gave up waiting for an unresponsive node")

// AbortOlder fails the requests under way with Canceled if the oldest, or the dial, has waited for at least age.
// The next request dials again.
func (c *Client) AbortOlder(age time.Duration) {
	cutoff := c.o.Clock.Now().Add(-age)
	c.mu.Lock()
	n, d := c.conn, c.dial
	c.mu.Unlock()
	if d != nil && !d.started.After(cutoff) {
		d.cancel(errAborted)
	}
	if n == nil {
		return
	}
	n.mu.Lock()
	stuck := len(n.pending) > 0 && !n.pending[0].started.After(cutoff)
	n.mu.Unlock()
	if stuck {
		n.fail(Canceled, errAborted)
	}
}
