package network

import (
	"net"
	"sync"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
)

// The range of the limit on what waits in a socket for the peer's window. Bytes in flight do not count.
const (
	minUnsentBytes = 256 << 10
	maxUnsentBytes = 1 << 30 // more than a kernel is likely to allow
)

// usualSendBuffer is the most that Linux queues for a socket by default (net.ipv4.tcp_wmem).
const usualSendBuffer = 4 << 20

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

	mu    sync.Mutex
	limit int64
	// Of the current response:
	size  int64
	taken int64 // by the socket
	parts []wire.Part
}

// open gives a socket a fixed send buffer. With 0 it leaves the buffer to the kernel, and limits the queue.
func (q *sendQueue) open(socket *net.TCPConn, bufferBytes int) error {
	if bufferBytes > 0 {
		return socket.SetWriteBuffer(bufferBytes)
	}
	q.socket, q.first = socket, chooseUnsentLimit(measureRoundTrip(socket))
	q.endResponse()
	return nil
}

// beginResponse announces a response. Its files must stay open until endResponse.
func (q *sendQueue) beginResponse(size int64, parts []wire.Part) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.size, q.taken, q.parts = size, 0, parts
}

// add counts n more bytes of a response. They raise the limit to half their sum, which is at most what has left.
func (q *sendQueue) add(n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken += n
	if half := min(q.taken/2, maxUnsentBytes); half >= 2*q.limit {
		q.setLimitLocked(half)
	}
}

func (q *sendQueue) endResponse() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.size, q.taken, q.parts = 0, 0, nil
	q.setLimitLocked(q.first)
}

// acceptRest lets the kernel take the rest of the current response. It returns false if that is too large, or if the
// limit is not what holds it back.
func (q *sendQueue) acceptRest() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.socket == nil || q.limit == maxUnsentBytes || q.size == 0 || q.size-q.taken > usualSendBuffer {
		return false
	}
	q.setLimitLocked(maxUnsentBytes) // this wakes the writer
	return true
}

// acquireFiles returns the files of the current response, which the caller must release.
func (q *sendQueue) acquireFiles() (files []vfs.Region) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.parts {
		if p.Region.File == nil {
			continue
		}
		acquired := p.Region.File.Acquire()
		if acquired {
			files = append(files, p.Region)
		}
	}
	return files
}

func (q *sendQueue) setLimitLocked(n int64) {
	if q.socket != nil && n != q.limit {
		q.limit = n
		limitUnsent(q.socket, int(n))
	}
}
