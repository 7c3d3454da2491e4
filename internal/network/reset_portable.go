//go:build !linux || portable

package network

import "net"

// canReset is false because this build cannot tell whether a reset would discard responses.
const canReset = false

func resetOnClose(net.Conn) {}
