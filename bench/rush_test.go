package bench

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

var rushFlag = flag.Int("rush", 0, "clients for TestLoginRush")

const (
	// rushVariable holds a rushPlan. The clients have their own process, so that they do not delay the producer.
	rushVariable = "WEIR_BENCH_RUSH"
	rushLimit    = time.Minute
	rushTopic    = "steady"
)

type rushPlan struct {
	Address   string
	Authority []byte
	Clients   int
}

type rushResult struct {
	Admitted  int
	Attempts  int
	Took      time.Duration
	LastError string
}

// TestLoginRush connects many TLS clients at once to each system, while an established producer keeps writing.
func TestLoginRush(t *testing.T) {
	if *rushFlag == 0 {
		t.Skip("needs an idle machine: make bench-rush")
	}
	var weir, kafka rushResult
	t.Run("Weir", func(t *testing.T) { weir = measureRush(t, testnode.Ours) })
	t.Run("Kafka", func(t *testing.T) { kafka = measureRush(t, testnode.Apache) })
	if t.Failed() || weir.Attempts == 0 || kafka.Attempts == 0 { // -run may select one system
		return
	}
	if weir.Admitted < *rushFlag {
		t.Fatalf("Weir did not admit all clients within %v", rushLimit)
	}
	testnode.CheckDuration(t, "Weir's rush, against Apache Kafka's", weir.Took, kafka.Took)
}

func measureRush(t *testing.T, system testnode.System) rushResult {
	n := testnode.New(t, testnode.Options{
		System: system, Stock: true,
		Security: &testnode.Security{Protocol: "SSL", ControllerProtocol: "PLAINTEXT", NoAuthorizer: true},
	})
	for key, value := range n.Secured.CA.Settings(n.Secured.Format, testcert.Spec{Name: "node", Key: testcert.RSA}) {
		n.SetProp(t, key, value)
	}
	n.UnsetProp(t, "listener.name."+strings.ToLower(testnode.BrokerListener)+".ssl.client.auth")
	n.Start(t)
	b := &Bench{T: t, System: oneNode{n}}
	producer := n.Client(t, kgo.DefaultProduceTopic(rushTopic), kgo.ProducerLinger(0))
	_, err := kadm.NewClient(producer).CreateTopic(t.Context(), 1, 1, nil, rushTopic)
	b.check(err)
	measurePause := func(during func()) time.Duration {
		done := make(chan struct{})
		var writing sync.WaitGroup
		var longest time.Duration
		writing.Go(func() { longest = writeSteadily(t, producer, done) })
		stop := sync.OnceFunc(func() {
			close(done)
			writing.Wait()
		})
		defer stop() // during may fail the test
		during()
		stop()
		return longest.Round(time.Millisecond)
	}
	measurePause(func() { <-time.After(5 * time.Second) }) // opens the connections, and warms up the JVM
	calm := measurePause(func() { <-time.After(2 * time.Second) })

	plan, err := json.Marshal(rushPlan{Address: n.Addr, Authority: n.Secured.CA.ChainPEM(), Clients: *rushFlag})
	b.check(err)
	var result rushResult
	before := b.cpu()
	clients := b.startChild(rushVariable, string(plan))
	pause := measurePause(func() { b.check(json.Unmarshal([]byte(b.readLine(clients)), &result)) })
	t.Logf("%d of %d clients admitted in %.1f s, with %d attempts and %.1f CPU seconds of the broker",
		result.Admitted, *rushFlag, result.Took.Seconds(), result.Attempts, b.cpu()-before)
	t.Logf("the producer's longest pause was %v, and %v before the rush", pause, calm)
	if result.LastError != "" {
		t.Logf("the last failed attempt: %s", result.LastError)
	}
	return result
}

// writeSteadily writes a record every 10 ms until done, and returns the longest time between two acknowledgements.
func writeSteadily(t *testing.T, producer *kgo.Client, done <-chan struct{}) (longest time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	last := time.Now()
	for tick := time.Tick(10 * time.Millisecond); ; {
		if err := producer.ProduceSync(ctx, newSmallRecord()).FirstErr(); err != nil {
			t.Errorf("the established producer failed: %v", err)
			return longest
		}
		longest = max(longest, time.Since(last))
		last = time.Now()
		select {
		case <-done:
			return longest
		case <-tick:
		}
	}
}

// rush is the clients of a rushPlan.
type rush struct {
	address string
	config  *tls.Config

	mu     sync.Mutex
	result rushResult
	open   []net.Conn // admitted clients stay connected
}

// runRush prints a rushResult, and then keeps the clients connected until the process is killed.
func runRush(encoded string) error {
	var plan rushPlan
	if err := json.Unmarshal([]byte(encoded), &plan); err != nil {
		return err
	}
	// Java's key exchange, which Go would replace with a costlier one where the server has it.
	config := &tls.Config{RootCAs: x509.NewCertPool(), CurvePreferences: []tls.CurveID{tls.X25519}}
	if !config.RootCAs.AppendCertsFromPEM(plan.Authority) {
		return errors.New("the plan has no certificate authority")
	}
	r := &rush{address: plan.Address, config: config}
	ctx, cancel := context.WithTimeout(context.Background(), rushLimit)
	defer cancel()
	began := time.Now()
	var clients sync.WaitGroup
	for i := range plan.Clients {
		clients.Go(func() { r.connect(ctx, net.IPv4(127, 1, byte(i/250), byte(1+i%250))) })
	}
	clients.Wait()
	r.result.Took = time.Since(began)
	if err := json.NewEncoder(os.Stdout).Encode(r.result); err != nil {
		return err
	}
	<-time.After(2 * patience)
	return fmt.Errorf("nobody has ended the %d clients", len(r.open))
}

// connect retries with the defaults of Java's client: after 50 ms to 1 s, with timeouts of 10 to 30 s.
func (r *rush) connect(ctx context.Context, from net.IP) {
	jitter := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64())) }
	backoff, timeout := 50*time.Millisecond, 10*time.Second
	for ctx.Err() == nil {
		nc, err := r.attempt(ctx, from, jitter(timeout))
		r.record(nc, err)
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(jitter(backoff)):
		}
		backoff, timeout = min(2*backoff, time.Second), min(2*timeout, 30*time.Second)
	}
}

// attempt returns a connection on which the broker has responded to ApiVersions.
func (r *rush) attempt(ctx context.Context, from net.IP, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	dialer := tls.Dialer{NetDialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}, Config: r.config}
	nc, err := dialer.DialContext(ctx, "tcp", r.address)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	c := &conn{nc: nc, r: bufio.NewReader(nc), fmt: kmsg.NewRequestFormatter(), limit: time.Until(deadline)}
	if err := c.ask(new(kmsg.ApiVersionsRequest), new(kmsg.ApiVersionsResponse)); err != nil {
		c.close()
		return nil, err
	}
	return nc, nil
}

func (r *rush) record(nc net.Conn, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Attempts++
	if err != nil {
		r.result.LastError = err.Error()
		return
	}
	r.result.Admitted++
	r.open = append(r.open, nc)
}
