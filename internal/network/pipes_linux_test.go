//go:build linux && !portable

package network

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/protocol/wire"
)

// regionStart is not at the start of a page.
const regionStart = 1001

// serveRandomFile starts a server that responds to every fetch with the returned bytes of a file, and extra more.
func serveRandomFile(t *testing.T, extra int64) (*Server, []byte) {
	t.Helper()
	content := make([]byte, 3*writeChunk+spliceMin+7)
	if _, err := rand.NewChaCha8([32]byte{}).Read(content); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	content = content[regionStart:]
	o := options(func(_ context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		f, err := vfs.OS().Open(path, os.O_RDONLY, 0)
		if err != nil {
			return wire.Fail{Err: err}
		}
		p := wire.NewFetchPartition(0)
		p.Regions = []vfs.Region{{File: vfs.NewShared(f), Off: regionStart, N: int64(len(content)) + extra}}
		return &wire.FetchResponse{Version: h.Version, Topics: []wire.FetchTopic{{Topic: "t", Partitions: []wire.FetchPartition{p}}}}
	}, new(logs))
	o.SendBuffer = minCorkBuffer // so that a peer that does not read leaves bytes in its pipe
	return start(t, o), content
}

// beginFetch returns a connection on which a response has begun to arrive, and the size of that response.
func beginFetch(t *testing.T, s *Server) (net.Conn, uint32) {
	t.Helper()
	nc := dial(t, s)
	write(t, nc, fetch(1))
	var size uint32
	if err := binary.Read(nc, binary.BigEndian, &size); err != nil {
		t.Fatal(err)
	}
	return nc, size
}

func finishFetch(t *testing.T, nc net.Conn, size uint32, want []byte) {
	t.Helper()
	got := make([]byte, size)
	if _, err := io.ReadFull(nc, got); err != nil || !bytes.Contains(got, want) {
		t.Fatalf("the response lacks the file's bytes; error %v", err)
	}
}

func TestStalledAndClosedPeersDoNotChangeWhatOthersGet(t *testing.T) {
	s, want := serveRandomFile(t, 0)
	var stalled [maxPipes + 2]net.Conn
	var size uint32
	for i := range stalled {
		stalled[i], size = beginFetch(t, s)
	}
	// The last ones have no pipe, and the first ones leave theirs half full.
	for i := len(stalled) - 1; i >= 0; i-- {
		if i%2 == 1 {
			finishFetch(t, stalled[i], size, want)
			continue
		}
		if err := stalled[i].Close(); err != nil {
			t.Fatal(err)
		}
		nc, _ := beginFetch(t, s)
		finishFetch(t, nc, size, want)
	}
	s.pipes.mu.Lock()
	used := s.pipes.open
	s.pipes.mu.Unlock()
	stop(t, s)
	if used == 0 || used > maxPipes || s.pipes.open != 0 {
		t.Errorf("%d pipes were open before the stop, and %d after it", used, s.pipes.open)
	}
}

func TestAFileThatEndsInsideALargeRegionClosesTheConnection(t *testing.T) {
	s, want := serveRandomFile(t, pipeBytes)
	nc, size := beginFetch(t, s)
	got, err := io.ReadAll(nc)
	stop(t, s)
	if err != nil || len(got) >= int(size) || !bytes.HasSuffix(got, want) || s.Stats().ShortRegions.Load() != 1 {
		t.Errorf("got %d of %d bytes and %d short regions; error %v", len(got), size, s.Stats().ShortRegions.Load(), err)
	}
}
