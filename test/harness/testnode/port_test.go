package testnode

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPortStaysReservedWhileNodeIsDown(t *testing.T) {
	port := FreePort(t)
	addr := fmt.Sprint("127.0.0.1:", port)
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	if _, err := net.Dial("tcp", addr); !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("dial: %v, want a refused connection", err)
	}
	other := net.Dialer{LocalAddr: l.Addr()}
	if _, err := other.Dial("tcp", addr); !errors.Is(err, unix.EADDRINUSE) {
		t.Errorf("another socket on the port: %v, want address in use", err)
	}
}
