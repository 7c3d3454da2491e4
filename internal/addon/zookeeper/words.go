package zookeeper

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/meaning"
)

// protocolRelease is the release that version checks see. Later ones have operations that this server lacks.
const protocolRelease = "3.4.14"

const notServing = "This ZooKeeper instance is " + meaning.TextNotServing + " requests\n"

// isWord reports whether a connection starts with a four-letter command. As a length, four letters exceed every limit.
func isWord(start []byte) bool {
	return !slices.ContainsFunc(start, func(b byte) bool { return b < 'a' || b > 'z' })
}

func (c *conn) runWord(word string) error {
	var text string
	switch word {
	case "ruok":
		text = "imok"
	case "srvr", "stat", "mntr":
		session := c.server.opts.Backend.Open(c.client)
		if word == "mntr" {
			text = c.server.measurements(session.Snapshot())
		} else {
			text = c.server.status(session.Snapshot(), word == "stat")
		}
		session.Close()
	default:
		text = word + " is not executed because it is not in the whitelist.\n"
	}
	if _, err := io.WriteString(c.socket, text); err != nil {
		return err
	}
	// Closing with unread input, such as a late newline, would reset the connection and could discard the response.
	if tcp, ok := c.socket.(*net.TCPConn); ok && tcp.CloseWrite() == nil && tcp.SetReadDeadline(time.Now().Add(time.Second)) == nil {
		_, _ = c.reader.Discard(maxConnectBytes) // ends with the client's close or the deadline
	}
	return nil
}

func (s *Server) status(snapshot Snapshot, withClients bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Zookeeper version: %s-Weir-%s\n", protocolRelease, s.opts.Version)
	if snapshot == nil {
		return b.String() + notServing
	}
	if withClients {
		fmt.Fprintf(&b, "Clients:\n%s\n", strings.Join(s.describeClients(), ""))
	}
	fmt.Fprintf(&b, "Received: %d\nSent: %d\nConnections: %d\n", s.received.Load(), s.sent.Load(), s.Connections())
	fmt.Fprintf(&b, "Zxid: %#x\nMode: %s\n", snapshot.Zxid(), s.mode())
	return b.String()
}

// measurements is the response to mntr. It omits the figures that this server does not measure.
func (s *Server) measurements(snapshot Snapshot) string {
	if snapshot == nil {
		return notServing
	}
	return fmt.Sprintf("zk_version\t%s-Weir-%s\nzk_packets_received\t%d\nzk_packets_sent\t%d\nzk_num_alive_connections\t%d\nzk_server_state\t%s\n",
		protocolRelease, s.opts.Version, s.received.Load(), s.sent.Load(), s.Connections(), s.mode())
}

func (s *Server) mode() string {
	if s.opts.Mode == nil {
		return "standalone"
	}
	return s.opts.Mode()
}

func (s *Server) describeClients() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines []string
	for c := range s.conns {
		lines = append(lines, fmt.Sprintf(" /%v[1](queued=0,recved=%d,sent=%d)\n", c.client.Remote, c.received.Load(), c.sent.Load()))
	}
	slices.Sort(lines)
	return lines
}
