// Package modelcluster plays a cluster that moves replicas, in simulated time. Its controller is the real core, with
// automatic balancing. Its brokers are models: they have disks of a given size, copy at the throttle that applies, and
// put a new replica on their fullest disk unless they are told another.
//
//	cluster.go     the test's view, and the passing of time
//	controller.go  the driver of the controller's core
//	brokers.go     disks and copies
//	respond.go     the responses to clients
package modelcluster

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

// Options describe a cluster.
type Options struct {
	Disks [][]int64 // the capacities of /d0, /d1 and so on, for each broker from 1 on
	// LeavesThrottles makes the controller do nothing about moves by itself, like Apache Kafka's.
	LeavesThrottles bool
}

// Cluster is a State that clients can reach.
type Cluster struct {
	*testing.T

	mu    sync.Mutex
	state *State
}

// Run runs a test in simulated time. The brokers are outside of it, so time stands still during a request.
func Run(t *testing.T, o Options, test func(*Cluster)) {
	c := &Cluster{state: newState(t, o)}
	for _, b := range c.state.brokers {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		c.Do(func(*State) { b.port = int32(l.Addr().(*net.TCPAddr).Port) })
		go c.serve(t, l, b)
	}
	synctest.Test(t, func(t *testing.T) {
		c.T = t
		t.Cleanup(func() { clock.Sleep(context.Background(), clock.System{}, time.Minute) }) // for clients to end
		test(c)
	})
}

func (c *Cluster) serve(t *testing.T, l net.Listener, b *broker) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			peertest.New(t, peertest.Nobody()).Serve(conn, func(h wire.Header, req kmsg.Request) []byte {
				c.mu.Lock()
				defer c.mu.Unlock()
				if b.isDown || c.state.Admit != nil && !c.state.Admit(*h.ClientID, req) {
					conn.Close()
					return nil
				}
				return wire.AppendResponse(nil, h, c.state.respond(b, req))
			})
		}()
	}
}

// Bootstrap returns the addresses of all brokers.
func (c *Cluster) Bootstrap() string {
	var addresses []string
	for _, b := range c.state.brokers {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", b.port))
	}
	return strings.Join(addresses, ",")
}

// Do reads or changes the state between two requests.
func (c *Cluster) Do(use func(*State)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	use(c.state)
}

// Pass lets some seconds go by. The brokers and the controller work only during this call.
func (c *Cluster) Pass(seconds int) {
	for range seconds {
		clock.Sleep(c.Context(), clock.System{}, time.Second)
		c.Do((*State).passSecond)
	}
}
