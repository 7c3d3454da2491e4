package console

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/security"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

// freezer is a proxy's way to a broker. Once frozen, it drops what clients send.
type freezer struct {
	io.Writer
	frozen *atomic.Bool
}

func (f freezer) Write(p []byte) (int, error) {
	if f.frozen.Load() {
		return len(p), nil
	}
	return f.Writer.Write(p)
}

func startFreezingProxy(t *testing.T, broker string, frozen *atomic.Bool) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var wg sync.WaitGroup
	t.Cleanup(func() {
		check(t, listener.Close())
		wg.Wait()
	})
	forward := func(to io.Writer, from net.Conn, other io.Closer) {
		_, _ = io.Copy(to, from) // ends when either side closes
		_ = other.Close()
	}
	wg.Go(func() {
		for {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			back, err := net.Dial("tcp", broker)
			if err != nil {
				t.Error(err, front.Close())
				return
			}
			wg.Go(func() { forward(freezer{back, frozen}, front, back) })
			wg.Go(func() { forward(front, back, front) })
		}
	})
	return listener.Addr().String()
}

func TestPagesAndChangesAvoidFrozenBootstrapServer(t *testing.T) {
	broker := weirtest.Start(t).Bootstrap()
	var frozen atomic.Bool
	c := pagetest.New(t, startFreezingProxy(t, broker, &frozen)+","+broker, func(r *web.Router) {
		security.Register(r)
		topics.Register(r)
	})
	c.Expect(c.Get("/security/quotas"), "No quotas")
	frozen.Store(true)
	for range 4 { // the client library takes brokers and bootstrap servers in turn
		c.Expect(c.Get("/security/quotas"), "No quotas")
	}
	c.Expect(c.Confirm(c.Post("/topics/create", "name", "a"), ""), "Topic a was created.")
}
