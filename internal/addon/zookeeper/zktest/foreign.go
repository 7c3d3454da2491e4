package zktest

import (
	"bytes"
	"net"
)

// Foreign takes Weir's name out of the server's version, because weir adopt exports nothing from Weir.
type Foreign struct{ net.Listener }

type foreignConn struct{ net.Conn }

// Accept implements net.Listener.
func (l Foreign) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return foreignConn{conn}, err
}

func (c foreignConn) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(p, []byte("-Weir-"), []byte("-mock-")))
}
