package network

// DisconnectAll closes every connection, even one whose handler is blocked. New connections are still accepted.
func (s *Server) DisconnectAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		go c.kill(errStopping) // closing a socket waits for its sendfile, which may wait for a disk
	}
}
