//go:build !linux || portable

package network

import "net"

// resetOnClose leaves the ordinary close, because it cannot tell whether a reset would discard responses.
func resetOnClose(net.Conn) {}
