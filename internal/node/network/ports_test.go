package network

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"weir/internal/common/base/platform"
)

func TestReleasedPortRefusesUntilReopened(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	port, unreserve, err := platform.ReservePort()
	check(err)
	defer func() { check(unreserve()) }()
	o := options(nil, new(logs))
	o.Listeners[0].Port = port
	o.Listeners = append(o.Listeners, Listener{Name: "ANY", Host: "127.0.0.1"})
	s, err := New(o)
	check(err)
	check(s.Listen())
	defer stop(t, s)
	connect := func(listener string) error {
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.Addr(listener).String())
		if err != nil {
			return err
		}
		return c.Close()
	}

	check(s.ReleasePorts())
	if err := connect(listenerName); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a released port gave %v", err)
	}
	check(connect("ANY"))

	other, err := new(net.ListenConfig).Listen(t.Context(), "tcp", s.Addr(listenerName).String())
	check(err)
	if err := s.ReopenPorts(); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("reopening a port that was taken gave %v", err)
	}
	check(other.Close())
	check(s.ReopenPorts())
	check(connect(listenerName))
}
