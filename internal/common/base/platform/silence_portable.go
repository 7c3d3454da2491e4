//go:build !linux || portable

package platform

import (
	"net"
	"time"
)

// MeasureSilence returns 0, because the kernel does not tell how long a peer has been silent.
func MeasureSilence(net.Conn) time.Duration { return 0 }
