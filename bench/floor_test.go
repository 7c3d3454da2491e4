package bench

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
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

func TestFloorAcknowledgesOnlyWhatAllReplicasHave(t *testing.T) {
	client, server := net.Pipe()
	go relayResponses(server, []io.Reader{strings.NewReader("12345"), strings.NewReader("12"), strings.NewReader("123")}, inFlight)
	if got, err := io.ReadAll(client); len(got) != 2 || err != nil {
		t.Errorf("%d requests were acknowledged (%v), want 2", len(got), err)
	}
}

func TestFloorDoesNotAcknowledgeFailedSync(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "data"))
	if err != nil {
		t.Fatal(err)
	}
	s, buf := startSyncer(f, inFlight), make([]byte, inFlight)
	s.Write(buf[:1])
	if n, err := s.Read(buf); n != 1 || err != nil {
		t.Errorf("%d requests are synced (%v), want 1", n, err)
	}
	f.Close()
	s.Write(buf[:1])
	if n, _ := s.Read(buf); n != 0 || s.stop() == nil {
		t.Errorf("after a failed sync, %d requests are synced or the error is lost", n)
	}
}
