package network

import "weir/internal/common/protocol/software"

// CountLibraries counts the connections of clients. It leaves out nodes, and connections that have sent no request.
func (s *Server) CountLibraries() software.Connections {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := software.Connections{}
	for c := range s.mu.conns {
		if named := c.Software(); c.served.Load() && !c.fromNode.Load() {
			counts[software.Identify(named.Name, named.Version)]++
		}
	}
	return counts
}

// HasNodeClientID reports whether the connection's first request had the client id of a broker or a controller.
func (c *Conn) HasNodeClientID() bool { return c.fromNode.Load() }
