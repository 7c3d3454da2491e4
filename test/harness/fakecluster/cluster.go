// Package fakecluster plays a cluster for the tests of tools, mainly those that move replicas. It copies nothing, so a
// move runs until the test ends it.
package fakecluster

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/network/peer/peertest"
	"weir/internal/ops/admin/client"
)

const brokers = 4

// State begins with brokers 1 to 4, each with the disks /a and /b. The topics t and u each have one partition, which is
// in /a of brokers 1 and 2. The odd brokers are in one rack, and the even ones in another.
type State struct {
	T, U     balance.Partition
	Configs  map[string]map[string]string // by topic or broker id, and under "" the defaults
	Denied   []client.Right
	Fenced   []int32
	Drained  []int32
	NoDrains bool                       // as on Apache Kafka
	Sick     []int32                    // these describe neither their disks nor their configs
	ToSecond []balance.Replica          // these are moving to /b
	OldKafka bool                       // the brokers ignore cluster-wide rates
	Free     map[int32][2]int64         // bytes on /a and /b; unknown for other brokers
	Chosen   map[balance.Replica]string // the disks that were requested for replicas yet to be created
	// RefusesCordoned refuses assignments that name a cordoned broker, as Apache Kafka does.
	RefusesCordoned bool
	Before          func(kmsg.Request)
	After           func(kmsg.Response) // may change the response
}

// Reassign starts a move, or cancels it for no brokers.
func Reassign(p *balance.Partition, to ...int32) {
	from := balance.Without(p.Replicas, p.Adding...)
	if to == nil {
		to = from
	}
	p.Adding, p.Removing = balance.Without(to, from...), balance.Without(from, to...)
	p.Replicas = slices.Concat(to, p.Removing)
	if len(p.Adding) == 0 {
		Finish(p)
	}
}

// Finish completes a move.
func Finish(p *balance.Partition) {
	lagging := balance.Without(p.Replicas, slices.Concat(p.ISR, p.Adding)...)
	p.Replicas, p.Adding, p.Removing = p.Target(), nil, nil
	p.ISR = balance.Without(p.Replicas, lagging...)
	if !slices.Contains(p.ISR, p.Leader) {
		p.Leader = p.Replicas[0]
	}
}

// Edit sets configs.
func (s *State) Edit(edits ...balance.Edit) {
	for _, e := range edits {
		s.Configs[e.Topic][e.Key] = e.Value
	}
}

// Deny takes away a right on a topic, or for "" on the cluster.
func (s *State) Deny(topic string, operations ...kmsg.ACLOperation) {
	for _, operation := range operations {
		s.Denied = append(s.Denied, rightTo(operation, topic))
	}
}

// Cluster is a State with a client.
type Cluster struct {
	*testing.T
	Ctx    context.Context // ends after ten minutes, so that a wait without end fails
	Client *client.Client

	mu    sync.Mutex
	state State
	ports [brokers]int32
}

// Run runs a test in simulated time. The brokers are outside of it, so time stands still during a request.
func Run(t *testing.T, test func(*Cluster)) {
	c := &Cluster{state: State{T: newPartition("t"), U: newPartition("u")}}
	c.state.Configs = map[string]map[string]string{"": {}, "t": {}, "u": {}, "1": {}, "2": {}, "3": {}, "4": {}}
	c.state.Free, c.state.Chosen = map[int32][2]int64{}, map[balance.Replica]string{}
	for i := range int32(brokers) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		c.Do(func(*State) { c.ports[i] = int32(l.Addr().(*net.TCPAddr).Port) })
		go c.serve(t, l, i+1)
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		conn, err := client.Connect(client.Options{Bootstrap: c.Address()})
		if err != nil {
			t.Fatal(err)
		}
		c.T, c.Ctx, c.Client = t, ctx, conn
		defer c.Sleep(time.Minute) // for the client's goroutines to end
		defer conn.Close()
		test(c)
	})
}

func newPartition(topic string) balance.Partition {
	return balance.Partition{ID: balance.ID{Topic: topic}, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
}

func (c *Cluster) serve(t *testing.T, l net.Listener, broker int32) {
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
				if res := c.respond(broker, req); res != nil {
					return wire.AppendResponse(nil, h, res)
				}
				conn.Close()
				return nil
			})
		}()
	}
}

// Do reads or changes the state between two requests.
func (c *Cluster) Do(use func(*State)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	use(&c.state)
}

// Sleep lets simulated time pass.
func (c *Cluster) Sleep(d time.Duration) { clock.Sleep(c.Context(), clock.System{}, d) }

// Expect ends the test unless the error contains the text, or for "" is nil.
func (c *Cluster) Expect(err error, text string) {
	c.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		c.Fatalf("got the error %v, want %q", err, text)
	}
}

// ExpectReplicas checks the replicas of t, which during a move are the new ones followed by those that leave.
func (c *Cluster) ExpectReplicas(want ...int32) {
	c.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.state.T.Replicas, want) {
		c.Fatalf("t is on %v, want %v", c.state.T.Replicas, want)
	}
}

// ExpectConfigs checks how many configs a resource has.
func (c *Cluster) ExpectConfigs(resource string, want int) {
	c.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := c.state.Configs[resource]; len(got) != want {
		c.Fatalf("%q has the configs %v, want %d", resource, got, want)
	}
}
