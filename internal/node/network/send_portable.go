//go:build !linux || portable

package network

import (
	"errors"
	"net"
	"time"
)

// enableRawSends leaves c.raw nil, so file regions are copied through a buffer and sent with ordinary writes.
func (*Conn) enableRawSends(*net.TCPConn) error { return nil }

// measureRoundTrip returns 0, because only limitUnsent needs it.
func measureRoundTrip(*net.TCPConn) time.Duration { return 0 }

// limitUnsent leaves the send queue to the kernel.
func limitUnsent(*net.TCPConn, int) {}

// mayBeDeleted does not find out. Without limitUnsent, only responses that exceed the send buffer are affected.
func mayBeDeleted(fder) bool { return true }

// setCork is never called, as c.raw is nil.
func (*Conn) setCork(bool) error { return errors.ErrUnsupported }

// pipes has nothing to lend without splice(2).
type (
	pipes struct{}
	pipe  struct{}
)

func (*pipes) take(int) *pipe { return nil }
func (*pipes) release(*pipe)  {}
func (*pipes) close()         {}
