package network

import (
	"errors"
	"net"
	"os"
	"time"

	"weir/internal/common/base/clock"
)

// A client may leave a response unread for as long as it may be idle, because many read only while their application
// polls. It gets less time only if the node needs something back from it.
const (
	// unreadAtStop is how long a response may stay unread when its server or listener stops.
	unreadAtStop = time.Second
	// unreadIfDeleted is that time for a response that keeps a deleted file on the disk.
	unreadIfDeleted = time.Minute
	// unreadInterval is the interval at which a running server looks for such responses.
	unreadInterval = 10 * time.Second
)

var errHoldsDeleted = errors.New("the peer does not read a response whose records have been deleted")

// unreadFor returns how long the socket has not taken the next piece of a response, or 0 if none is being sent.
func (c *Conn) unreadFor(nowNanos int64) time.Duration {
	since := c.sendingSince.Load()
	if since == 0 {
		return 0
	}
	return time.Duration(nowNanos - since)
}

// watchUnread runs until Shutdown begins.
func (s *Server) watchUnread() {
	for s.ctx.Err() == nil {
		s.endUnread()
		clock.Sleep(s.ctx, s.o.Clock, unreadInterval)
	}
}

// endUnread ends the unread responses that delay a stop or hold a deleted file.
func (s *Server) endUnread() {
	now := clock.Nanos(s.o.Clock.Now())
	var unread []*Conn
	s.mu.Lock()
	for c := range s.mu.conns {
		if c.unreadFor(now) >= unreadAtStop {
			unread = append(unread, c)
		}
	}
	s.mu.Unlock()
	for _, c := range unread {
		switch {
		case c.stopping.Load():
			c.kill(errStopping)
		case c.unreadFor(now) >= unreadIfDeleted && c.holdsDeletedFile():
			c.endTransfer(errHoldsDeleted)
		}
	}
}

func (c *Conn) holdsDeletedFile() (holds bool) {
	for _, r := range c.sendQueue.acquireFiles() {
		if f, ok := r.File.File().(fder); ok && mayBeDeleted(f) {
			holds = true
		}
		r.Release()
	}
	return holds
}

// endTransfer makes a stalled transfer release its memory and files. It closes the connection, unless the kernel can
// take the rest of the response.
func (c *Conn) endTransfer(cause error) {
	accepted := c.sendQueue.acceptRest()
	if accepted {
		c.progress.Add(1)
		return
	}
	if c.life.Err() != nil {
		return
	}
	if c.Protocol() == Plaintext || c.principal.Load() != nil { // a login reports its own end
		c.report(cause)
	}
	c.kill(cause)
}

func isTooSlow(cause error) bool {
	return isAny(cause, os.ErrDeadlineExceeded, errReclaimed, errHoldsDeleted)
}

// discardIfStuck makes the close a reset if the peer has stopped reading within a response, which can then never be
// completed. After any other close the kernel keeps the queued responses, and goes on sending them.
func (c *Conn) discardIfStuck(cause error) {
	tcp, ok := c.socket.(*net.TCPConn)
	if ok && c.sendingSince.Load() != 0 && isTooSlow(cause) {
		_ = tcp.SetLinger(0) // it fails only if the connection has ended already
	}
}
