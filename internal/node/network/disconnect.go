package network

import "net"

// DisconnectDiskUsers closes the connections of producers and consumers, and all others that may be waiting for a
// disk, even if their handlers are blocked. New connections are still accepted.
func (s *Server) DisconnectDiskUsers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		if !c.needsDisk.Load() {
			continue // kafka-go would miss a refresh of its metadata, and run out of retries before the next
		}
		// Only the end of the connection tells an acks=0 producer, or a fetch session without news, to move on.
		if !c.executing.Load() && !c.hasRecords.Load() {
			continue // librdkafka's admin client would wait for the fenced broker until its call times out
		}
		c.severed.Store(true)
		go c.sever(errStopping)
	}
}

// The values of Conn.upload.
const (
	notUploading   int32 = iota
	uploading            // a Produce request has begun to arrive
	stillUploading       // DisconnectSlowProducers has seen that
)

// DisconnectSlowProducers closes the connections on which one Produce request has been arriving since the previous
// call. Their clients would learn of a new leader only after they have sent all that is queued.
func (s *Server) DisconnectSlowProducers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		if c.upload.Load() == stillUploading {
			c.severed.Store(true)
			go c.sever(errStopping)
		}
		c.upload.CompareAndSwap(uploading, stillUploading)
	}
}

// sever may block, because closing a socket waits for its sendfile, which may wait for a disk. A shutdown does not
// wait, so it comes first.
func (c *Conn) sever(cause error) {
	c.mu.Lock()
	c.cut(cause)
	c.mu.Unlock()
	if tcp, ok := c.socket.(*net.TCPConn); ok {
		_ = tcp.CloseWrite() // it fails only if the connection has ended already
	}
	c.kill(cause)
}

// Severed reports whether DisconnectDiskUsers or DisconnectSlowProducers has closed the connection.
// Its client may have retried long ago.
func (c *Conn) Severed() bool { return c.severed.Load() }
