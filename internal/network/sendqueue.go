package network

import (
	"net"
	"os"
	"time"
)

// The range of the limit on what waits in a socket for the peer's window. Bytes in flight do not count.
const (
	minUnsentBytes = 256 << 10
	maxUnsentBytes = 1 << 30 // more than a kernel is likely to allow
)

// chooseUnsentLimit returns the limit with which each response begins. A short queue slows a long link, so it grows
// with each millisecond of the round trip.
func chooseUnsentLimit(roundTrip time.Duration) int64 {
	return min(max(roundTrip.Milliseconds(), 1)*minUnsentBytes, maxUnsentBytes)
}

// sendQueue keeps a peer that does not read from holding megabytes in the kernel. A short queue must be refilled often,
// which slows a bulk read, so its limit grows with what the peer has taken of the current response.
type sendQueue struct {
	socket *net.TCPConn // nil if the queue is not limited
	first  int64        // the limit when a response begins
	limit  int64
	taken  int64 // by the socket, of the current response
}

// open gives a socket a fixed send buffer. With 0 it leaves the buffer to the kernel, and limits the queue.
func (q *sendQueue) open(socket *net.TCPConn, bufferBytes int) error {
	if bufferBytes > 0 {
		return socket.SetWriteBuffer(bufferBytes)
	}
	q.socket, q.first = socket, chooseUnsentLimit(measureRoundTrip(socket))
	q.setLimit(q.first)
	return nil
}

// add counts n more bytes of a response. They raise the limit to half their sum, which is at most what has left.
func (q *sendQueue) add(n int64) {
	q.taken += n
	if half := min(q.taken/2, maxUnsentBytes); half >= 2*q.limit {
		q.setLimit(half)
	}
}

func (q *sendQueue) endResponse() {
	q.taken = 0
	q.setLimit(q.first)
}

func (q *sendQueue) setLimit(n int64) {
	if q.socket != nil && n != q.limit {
		q.limit = n
		limitUnsent(q.socket, int(n))
	}
}

func isTooSlow(cause error) bool { return isAny(cause, os.ErrDeadlineExceeded, errReclaimed) }

// discardIfStuck makes the close a reset if the peer has stopped reading within a response, which can then never be
// completed. After any other close the kernel keeps the queued responses, and goes on sending them.
func (c *Conn) discardIfStuck(cause error) {
	tcp, ok := c.socket.(*net.TCPConn)
	if ok && c.sending.Load() && isTooSlow(cause) {
		_ = tcp.SetLinger(0) // it fails only if the connection has ended already
	}
}
