package client

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/security/tlsconfig"
)

const dialTimeout = 10 * time.Second

// dialer opens a client's connections. For its own lookups of leaders and coordinators the library picks a random server, and
// would wait for a frozen one. So all bootstrap servers are probed first, and once one has responded, a dial to a silent one fails
// quickly.
type dialer struct {
	open    func(ctx context.Context, address string) (net.Conn, error)
	waits   *waitReporter
	observe func(string, kmsg.Response) // see Options.Observe

	mu     sync.Mutex
	probed map[string]chan struct{} // by bootstrap address; closed when it is no longer silent

	responded  chan struct{} // closed headStart after any of them has responded
	start      func()
	startProbe func(address string, done chan struct{})
	stop       context.CancelFunc
}

func newDialer(conf *tls.Config, seeds []string, waits *waitReporter) *dialer {
	d := &dialer{waits: waits, probed: map[string]chan struct{}{}, responded: make(chan struct{})}
	d.open = func(ctx context.Context, address string) (net.Conn, error) { return openConn(ctx, conf, address) }
	if len(seeds) > 1 {
		for _, address := range seeds {
			d.probed[address] = make(chan struct{})
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	announce := sync.OnceFunc(func() { close(d.responded) })
	d.stop = cancel
	d.startProbe = func(address string, done chan struct{}) {
		go func() {
			defer close(done)
			if d.probe(ctx, address) == nil {
				time.AfterFunc(headStart, announce)
			}
		}()
	}
	d.start = sync.OnceFunc(func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		for address, done := range d.probed {
			d.startProbe(address, done)
		}
	})
	return d
}

// OnBrokerConnect implements kgo.HookBrokerConnect. It probes a bootstrap server again that has frozen since its last probe:
// the library keeps using bootstrap servers, even one that the cluster has fenced.
func (d *dialer) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if !isTimeout(err) {
		return
	}
	address := hostPort(broker.Host, broker.Port)
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.probed[address]:
		d.probed[address] = make(chan struct{})
		d.startProbe(address, d.probed[address])
	default: // being probed, or not a bootstrap server
	}
}

// OnClientClosed implements kgo.HookClientClosed.
func (d *dialer) OnClientClosed(*kgo.Client) {
	d.stop()
	d.waits.close()
}

func (d *dialer) dial(ctx context.Context, _, address string) (net.Conn, error) {
	d.start()
	slow := time.AfterFunc(hintDelay, func() { d.waits.hintSilence(address) })
	defer slow.Stop()
	d.mu.Lock()
	done, ok := d.probed[address]
	d.mu.Unlock()
	if ok {
		if err := d.awaitProbe(ctx, address, done); err != nil {
			return nil, err
		}
	}
	conn, err := d.open(ctx, address)
	switch {
	case errors.As(err, new(net.Error)) && ok:
		return nil, bootstrapError{err}
	case err == nil && d.observe != nil:
		return &observedConn{Conn: conn, observe: d.observe}, nil
	}
	return conn, err
}

// bootstrapError is a failed connection to one of several bootstrap servers.
type bootstrapError struct{ error }

func (e bootstrapError) Unwrap() error { return e.error }

func isBootstrapDown(err error) bool {
	return errors.As(err, new(bootstrapError)) || errors.As(err, new(*silentError))
}

func (d *dialer) awaitProbe(ctx context.Context, address string, done <-chan struct{}) error {
	select {
	case <-done:
	case <-d.responded:
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(dialTimeout):
		return &silentError{address}
	}
	select {
	case <-done:
		return nil
	default:
		d.waits.hint("%s does not respond; using the other bootstrap servers", address)
		return &silentError{address}
	}
}

// silentError is the failure of a dial to a bootstrap server that has not responded yet. As a temporary error it is retried.
type silentError struct{ address string }

func (e *silentError) Error() string { return fmt.Sprintf("%s does not respond", e.address) }
func (e *silentError) Unwrap() error { return os.ErrDeadlineExceeded }

// probe returns when the server has responded or failed, however long that takes.
func (d *dialer) probe(ctx context.Context, address string) error {
	conn, err := d.open(ctx, address)
	for isTimeout(err) && ctx.Err() == nil {
		conn, err = d.open(ctx, address)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // only ends the read
	// Version 0 of ApiVersions needs no login.
	request := kmsg.NewRequestFormatter(kmsg.FormatterClientID("weir")).AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 0)
	if _, err := conn.Write(request); err != nil {
		return err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	const maxResponse = 1 << 16
	if size > maxResponse {
		return errors.New("the response is not Kafka's")
	}
	_, err = io.CopyN(io.Discard, conn, int64(size))
	return err
}

// openConn replaces kgo.DialTLSConfig, which would refuse a certificate that has the host only as its common name.
func openConn(ctx context.Context, conf *tls.Config, address string) (net.Conn, error) {
	plain := &net.Dialer{Timeout: dialTimeout}
	if conf == nil {
		return plain.DialContext(ctx, "tcp", address)
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	secure := tls.Dialer{NetDialer: plain, Config: tlsconfig.ForHost(conf, host)}
	return secure.DialContext(ctx, "tcp", address)
}
