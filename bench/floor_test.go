package bench

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sync/errgroup"
)

func TestFloorSendsExactRangeThroughFullSocket(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const size = 4 << 20
	path := filepath.Join(t.TempDir(), "data")
	must(os.WriteFile(path, append(bytes.Repeat([]byte{1}, size), bytes.Repeat([]byte{2}, size)...), 0o600))
	f, err := os.Open(path)
	must(err)
	defer f.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer l.Close()
	sender, err := net.Dial("tcp", l.Addr().String())
	must(err)
	must(sender.(*net.TCPConn).SetWriteBuffer(64 << 10))
	receiver, err := l.Accept()
	must(err)
	defer receiver.Close()

	var sending errgroup.Group
	sending.Go(func() error {
		defer sender.Close()
		return sendFile(sender, f, 0, size)
	})
	got, err := io.ReadAll(io.LimitReader(receiver, size+1))
	must(err)
	if !bytes.Equal(got, bytes.Repeat([]byte{1}, size)) {
		t.Fatalf("received %d bytes, want the file's first %d", len(got), size)
	}
	must(sending.Wait())
}
