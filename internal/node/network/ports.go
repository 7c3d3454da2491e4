package network

import (
	"fmt"
	"net"
)

// ReleasePorts makes the system refuse connections until ReopenPorts. Clients then try another address, instead of
// waiting in the queue of a server that has not started. A port that the system chose stays open, because it could be
// given to another program.
func (s *Server) ReleasePorts() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.o.Listeners {
		b := s.mu.listeners[l.Name]
		if b == nil || l.Port == 0 || s.mu.stopping {
			continue
		}
		b.released = true
		if err := b.Close(); err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	return nil
}

// ReopenPorts binds the released ports again. It must come before Start.
func (s *Server) ReopenPorts() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.mu.listeners {
		if !b.released || s.mu.stopping {
			continue
		}
		var lc net.ListenConfig
		reopened, err := lc.Listen(s.ctx, "tcp", b.Addr().String())
		if err != nil {
			return fmt.Errorf("listener %s: %w", b.name, err)
		}
		b.Listener = reopened
		b.released = false
	}
	return nil
}
