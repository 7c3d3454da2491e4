//go:build linux && !portable

package network

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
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

// refuseCall makes a system call with that second argument fail with EPERM.
// The filter is on the test's own thread, which ends with it.
func refuseCall(t *testing.T, call, command uint32) {
	t.Helper()
	runtime.LockOSThread()
	const secondArgument = 24 // its offset in struct seccomp_data
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 3},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: secondArgument},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: command, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Fatal(errno)
	}
}

// Beyond the user's fs.pipe-user-pages-soft, a new pipe has two pages and cannot grow.
func TestAPipeThatCannotGrowIsNotUsed(t *testing.T) {
	refuseCall(t, unix.SYS_FCNTL, unix.F_SETPIPE_SZ)
	var ps pipes
	defer ps.close()
	p := ps.take(writeChunk)
	defer ps.release(p)
	if p != nil || ps.open != 0 {
		t.Errorf("got the pipe %v, and %d are open", p, ps.open)
	}
}

func TestPipesFitTheDescriptorLimit(t *testing.T) {
	var before unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 1024, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	defer unix.Setrlimit(unix.RLIMIT_NOFILE, &before)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	var ps pipes
	defer ps.close()
	for range maxPipes {
		defer ps.release(ps.take(writeChunk))
	}
	if ps.open != 2 {
		t.Errorf("%d pipes are open", ps.open)
	}
}

// A socket returns its error once, and EPIPE from then on.
func TestTheSocketsErrorSurvivesTheFallbackToSendfile(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	peer, dialErr := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	file, openErr := os.Open(os.Args[0])
	if err := errors.Join(dialErr, openErr); err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	socket, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	var ps pipes
	defer ps.close()
	c := &Conn{op: sendOp{in: int(file.Fd()), left: spliceMin, pipe: ps.take(spliceMin)}}
	defer ps.release(c.op.pipe)
	if err := errors.Join(c.enableRawSends(socket), peer.SetLinger(0), peer.Close()); err != nil || c.op.pipe == nil {
		t.Fatalf("pipe %v: %v", c.op.pipe, err)
	}
	err = c.raw.Read(func(fd uintptr) bool { // waits for the reset without taking its error
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 0)
		return n > 0
	})
	if err = errors.Join(err, c.raw.Write(c.sendfileFn)); err != nil || !errors.Is(c.op.err, unix.ECONNRESET) {
		t.Errorf("the send failed with %v; error %v", c.op.err, err)
	}
}
