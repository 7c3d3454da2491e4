//go:build linux && !portable

package network

import (
	"net"
	"testing"
	"time"

	"weir/internal/common/base/platform"
)

// Otherwise each silent peer in the listener's queue would hold a place for a second, and nodes would wait behind all.
func TestOverflowCountsSilenceInTheListenersQueue(t *testing.T) {
	t.Parallel()
	s := start(t, options(echo, new(logs)))
	queue, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	connect := func() (net.Conn, *Conn) {
		peer, err := net.Dial("tcp", queue.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { peer.Close() })
		accepted, err := queue.Accept()
		if err != nil {
			t.Fatal(err)
		}
		c, err := newConn(s, bindInMemory(t.Context(), Security{}), accepted)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.kill(nil) })
		return peer, c
	}
	peer, node := connect()
	write(t, peer, metadata(1))
	if _, err := node.socket.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	_, silent := connect()
	const queued = 20 * time.Millisecond
	for deadline := time.Now().Add(time.Minute); platform.MeasureSilence(silent.socket) < queued; {
		if time.Now().After(deadline) {
			t.Fatal("the kernel reports no silence")
		}
		time.Sleep(queued) // only the kernel's own clock ages a socket
	}

	var b overflow
	now := time.Now()
	b.add(node, now)
	b.add(silent, now)
	later := now.Add(silentAfter - queued)
	if !b.makeRoom(2, later) || silent.life.Err() == nil {
		t.Error("the silent peer has kept its place")
	}
	if b.makeRoom(1, later) || node.life.Err() != nil {
		t.Error("a peer that has sent something was closed early")
	}
}
