package platform

import "net"

// ReservePort finds a free port of 127.0.0.1. It cannot hold it, because macOS does not let a listener share an address
// with a placeholder socket: another program may take the port while nothing listens on it.
func ReservePort() (port int, release func() error, err error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return 0, nil, err
	}
	return l.Addr().(*net.TCPAddr).Port, func() error { return nil }, l.Close()
}
