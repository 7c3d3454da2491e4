package client

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"

	"weir/internal/tool/cli"
)

func TestHintNamesTheNodeThatIsDown(t *testing.T) {
	refused := &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv6loopback, Port: 2}, Err: syscall.ECONNREFUSED}
	var f *cli.Failure
	if !errors.As((&Client{bootstrap: "alive:1"}).Explain("call", refused), &f) || !strings.Contains(f.Hint, hostPort("::1", 2)) {
		t.Errorf("%#v", f)
	}
}
