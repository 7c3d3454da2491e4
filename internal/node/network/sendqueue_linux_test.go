//go:build linux && !portable

package network

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
)

// sender is a server that responds to a fetch with a file.
type sender struct {
	*Server
	conns chan *Conn // gets the connection of each fetch
	file  *watchedFile
}

// startSender returns a server, and a client with a small window that has asked it for size bytes.
func startSender(t *testing.T, size int64, withTLS bool, change func(*Options)) (sender, net.Conn) {
	f, err := vfs.OS().Open(t.TempDir()+"/records", os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
	s := sender{conns: make(chan *Conn, 1), file: &watchedFile{f, make(chan struct{})}}
	o := options(func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
		s.conns <- c
		p := wire.NewFetchPartition(0)
		p.Regions = []vfs.Region{{File: vfs.NewShared(s.file), N: size}}
		topic := wire.FetchTopic{Topic: "t", Partitions: []wire.FetchPartition{p}}
		return &wire.FetchResponse{Version: h.Version, Topics: []wire.FetchTopic{topic}}
	}, new(logs))
	p := newPKI(t)
	if withTLS {
		o.Listeners[0].Security = p.secure(Security{})
	}
	change(&o)
	s.Server = start(t, o)
	nc := dial(t, s.Server)
	if err := nc.(*net.TCPConn).SetReadBuffer(32 << 10); err != nil {
		t.Fatal(err)
	}
	if withTLS {
		nc = p.client(nc, nil)
	}
	write(t, nc, fetch(1))
	return s, nc
}

// askSocket returns a number that the kernel has about a connection.
func askSocket(t *testing.T, c *Conn, ask func(fd int) (int, error)) (n int) {
	raw, err := c.socket.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	controlErr := raw.Control(func(fd uintptr) { n, err = ask(int(fd)) })
	if err := errors.Join(controlErr, err); err != nil {
		t.Fatal(err)
	}
	return n
}

func readUnsentLimit(t *testing.T, c *Conn) int {
	return askSocket(t, c, func(fd int) (int, error) {
		return unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
	})
}

// awaitFullQueue returns the bytes in a connection's send queue, once they have stopped growing.
func awaitFullQueue(t *testing.T, c *Conn) int {
	for before := 0; ; {
		<-time.After(20 * time.Millisecond)
		queued := askSocket(t, c, func(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.SIOCOUTQ) })
		if queued > 0 && queued == before {
			return queued
		}
		before = queued
	}
}

func wantReset(t *testing.T, nc net.Conn) {
	t.Helper()
	if n, err := io.Copy(io.Discard, nc); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ended after %d bytes with the error %v, want a reset", n, err)
	}
}

func TestAConsumerThatPausesHoldsLittleAndLosesNothing(t *testing.T) {
	t.Parallel()
	for _, withTLS := range []bool{false, true} {
		s, nc := startSender(t, 8<<20, withTLS, func(*Options) {})
		c := <-s.conns
		if queued := awaitFullQueue(t, c); int64(queued) > c.sendQueue.first+minUnsentBytes {
			t.Errorf("with TLS %t, %d bytes are queued", withTLS, queued)
		}
		wantAnswers(t, nc, 1)
	}
}

func TestTheQueueGrowsOnlyWhileAResponseIsRead(t *testing.T) {
	t.Parallel()
	const size, read = 16 << 20, 4 << 20
	for _, withTLS := range []bool{false, true} {
		s, nc := startSender(t, size, withTLS, func(*Options) {})
		c := <-s.conns
		var begun bytes.Buffer
		if _, err := io.CopyN(&begun, nc, read); err != nil {
			t.Fatal(err)
		}
		if limit := readUnsentLimit(t, c); limit < read/8 || limit > read {
			t.Errorf("with TLS %t, the limit is %d after %d bytes were read", withTLS, limit, read)
		}
		wantAnswers(t, io.MultiReader(&begun, nc), 1)
		<-s.file.closed
		if limit := readUnsentLimit(t, c); int64(limit) != c.sendQueue.first {
			t.Errorf("with TLS %t, the limit is %d after the response", withTLS, limit)
		}
	}
}

func TestLongLinksBeginWithALongQueue(t *testing.T) {
	for roundTrip, want := range map[time.Duration]int64{
		0: 256 << 10, time.Millisecond / 2: 256 << 10, 48 * time.Millisecond: 12 << 20, time.Hour: 1 << 30,
	} {
		if got := chooseUnsentLimit(roundTrip); got != want {
			t.Errorf("%v: %d bytes, want %d", roundTrip, got, want)
		}
	}
	s, _ := startSender(t, 1, false, func(*Options) {})
	if got := measureRoundTrip((<-s.conns).socket.(*net.TCPConn)); got <= 0 || got > time.Second {
		t.Errorf("the round trip on the loopback interface is %v", got)
	}
}

func TestAConfiguredSendBufferIsNotLimited(t *testing.T) {
	t.Parallel()
	s, nc := startSender(t, 2<<20, false, func(o *Options) { o.SendBuffer = 1 << 20 })
	wantAnswers(t, nc, 1)
	// Without a limit, some kernels report the largest unsigned number.
	if limit := readUnsentLimit(t, <-s.conns); limit != 0 && limit != -1 {
		t.Errorf("the limit is %d", limit)
	}
}

func TestAConsumerThatIsTooSlowIsReset(t *testing.T) {
	t.Parallel()
	s, nc := startSender(t, 8<<20, false, func(o *Options) { o.WriteTimeout = 50 * time.Millisecond })
	c := <-s.conns
	<-c.life.Done()
	stop(t, s.Server)
	wantReset(t, nc)
}

func TestAConsumerWhoseMemoryIsReclaimedIsReset(t *testing.T) {
	t.Parallel()
	for _, withTLS := range []bool{false, true} {
		s, nc := startSender(t, 8<<20, withTLS, func(*Options) {})
		c := <-s.conns
		awaitFullQueue(t, c)
		c.reclaim()
		wantReset(t, nc)
	}
}

// stall returns a connection whose client seems not to have read for d.
func (s sender) stall(t *testing.T, d time.Duration) *Conn {
	c := <-s.conns
	for awaitFullQueue(t, c) < minUnsentBytes/2 {
		t.Log("the queue is still filling")
	}
	c.sendingSince.Add(-int64(d))
	return c
}

func (s sender) deleteFile(t *testing.T) {
	if err := os.Remove(s.file.Name()); err != nil {
		t.Fatal(err)
	}
}

func TestAResponseThatFitsInTheKernelOutlivesItsMemoryAndFile(t *testing.T) {
	t.Parallel()
	for _, withTLS := range []bool{false, true} {
		for _, deleted := range []bool{false, true} {
			s, nc := startSender(t, 1<<20, withTLS, func(*Options) {})
			c := s.stall(t, unreadIfDeleted)
			if deleted {
				s.deleteFile(t)
				s.endUnread()
			} else {
				c.reclaim()
			}
			select {
			case <-s.file.closed:
			case <-time.After(5 * time.Second):
				t.Fatalf("with TLS %t and deletion %t, the file is still open", withTLS, deleted)
			}
			wantAnswers(t, nc, 1)
			if limit := readUnsentLimit(t, c); int64(limit) != c.sendQueue.first {
				t.Errorf("the limit is %d after the response", limit)
			}
		}
	}
}

func TestALargeResponseIsCutOnlyIfItLongHoldsADeletedFile(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		unread         time.Duration
		deleted, reset bool
	}{{time.Hour, false, false}, {unreadIfDeleted / 2, true, false}, {unreadIfDeleted, true, true}} {
		s, nc := startSender(t, 8<<20, false, func(*Options) {})
		s.stall(t, tc.unread)
		if tc.deleted {
			s.deleteFile(t)
		}
		s.endUnread()
		if tc.reset {
			wantReset(t, nc)
		} else {
			wantAnswers(t, nc, 1)
		}
		<-s.file.closed
	}
}

// The response is complete, but most of it is still in the kernel when the connection closes.
func TestOtherClosesDeliverWhatIsQueued(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{errIdle, errEvicted, errStopping, errReclaimed, os.ErrDeadlineExceeded} {
		s, nc := startSender(t, minUnsentBytes*3/4, false, func(o *Options) { o.SendBuffer = minUnsentBytes })
		c := <-s.conns
		<-s.file.closed
		c.kill(cause)
		wantAnswers(t, nc, 1)
		wantClosed(t, nc)
	}
}

func TestAnOrdinaryCloseWithinAResponseIsNoReset(t *testing.T) {
	t.Parallel()
	s, nc := startSender(t, 8<<20, false, func(*Options) {})
	c := <-s.conns
	queued := awaitFullQueue(t, c)
	c.kill(errStopping)
	if n, err := io.Copy(io.Discard, nc); err != nil || n < int64(queued) {
		t.Errorf("%d bytes arrived with the error %v, and %d were queued", n, err, queued)
	}
}
