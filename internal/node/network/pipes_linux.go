//go:build linux && !portable

package network

import (
	"errors"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// sendfile(2) moves a file's pages through a pipe of 64 KiB inside the kernel. With a larger pipe and splice(2), the kernel
// looks up more pages at once, which is cheaper. Whenever that is not possible, sendfile does the work.
const (
	pipeBytes = 256 << 10
	// spliceMin is the smallest piece that is worth a second system call.
	spliceMin = 128 << 10
	// maxPipes bounds the descriptors, two for each pipe, and the use of the user's fs.pipe-user-pages-soft.
	maxPipes = 16
	// filesPerPipe keeps the pipes of a node's two servers within a quarter of the descriptors that it reserves.
	filesPerPipe = 512
)

// pipe holds references to pages of a file that have not reached the socket yet.
type pipe struct {
	r, w int
	held int // bytes
}

// pipes lends a server's pipes. The zero value is ready.
type pipes struct {
	mu   sync.Mutex
	idle []*pipe
	open int // including the lent ones
}

// take returns an empty pipe for sending n bytes, or nil. It never waits, because a slow peer can hold a pipe for long.
func (ps *pipes) take(n int) *pipe {
	if n < spliceMin {
		return nil
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if last := len(ps.idle) - 1; last >= 0 {
		p := ps.idle[last]
		ps.idle = ps.idle[:last]
		return p
	}
	var fds [2]int
	if ps.open >= pipeLimit() || unix.Pipe2(fds[:], unix.O_CLOEXEC) != nil {
		return nil
	}
	ps.open++
	p := &pipe{r: fds[0], w: fds[1]}
	if _, err := unix.FcntlInt(uintptr(p.r), unix.F_SETPIPE_SZ, pipeBytes); err != nil {
		ps.closeLocked(p) // beyond the user's limit it has two pages, and would stay slower than sendfile for good
		return nil
	}
	return p
}

// pipeLimit returns how many pipes a server may have open.
func pipeLimit() int {
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) != nil {
		return 0
	}
	return min(2*runtime.GOMAXPROCS(0), int(min(files.Cur/filesPerPipe, maxPipes)))
}

// release takes back what take returned. A pipe that still holds bytes is closed, so that no other peer gets them.
func (ps *pipes) release(p *pipe) {
	if p == nil {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p.held == 0 {
		ps.idle = append(ps.idle, p)
		return
	}
	ps.closeLocked(p)
}

// close closes the pipes, of which none may be lent.
func (ps *pipes) close() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.idle {
		ps.closeLocked(p)
	}
	ps.idle = nil
}

func (ps *pipes) closeLocked(p *pipe) {
	_, _ = unix.Close(p.r), unix.Close(p.w) // closing a pipe has no failure to act on
	ps.open--
}

// send moves op's bytes to the socket and advances op. It returns unix.EAGAIN when the socket is full. If it leaves bytes for
// another reason, sendfile continues at op.off and finds the cause.
func (p *pipe) send(socket int, op *sendOp) error {
	for op.left > 0 {
		if p.held == 0 {
			off := op.off
			n, err := splice(op.in, &off, p.w, op.left)
			if n <= 0 {
				return err
			}
			p.held = n
		}
		n, err := splice(p.r, nil, socket, p.held)
		if n <= 0 {
			return err
		}
		p.held, op.left, op.off = p.held-n, op.left-n, op.off+int64(n)
	}
	return nil
}

func splice(in int, off *int64, out, most int) (int, error) {
	for {
		if n, err := unix.Splice(in, off, out, nil, most, 0); !errors.Is(err, unix.EINTR) {
			return int(n), err
		}
	}
}
