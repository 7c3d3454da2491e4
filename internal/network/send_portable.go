//go:build !linux || portable

package network

import "net"

// enableRawSends leaves c.raw nil, so file regions are copied through a buffer and sent with ordinary writes.
func (*Conn) enableRawSends(*net.TCPConn) error { return nil }
