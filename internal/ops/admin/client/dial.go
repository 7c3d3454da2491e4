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

	"weir/internal/common/security/tlsconfig"
	"weir/internal/node/network/dropout"
)

const dialTimeout = 10 * time.Second

type openFunc func(ctx context.Context, address string) (net.Conn, error)

// dialer opens a client's connections. For its own lookups of leaders and coordinators the library picks a random server, and
// would wait for a frozen one. So all bootstrap servers are probed first, and once one has responded, a dial to a silent one fails
// quickly. Servers that fall silent later are left to the watch.
type dialer struct {
	open    openFunc
	waits   *waitReporter
	observe func(string, kmsg.Response) // see Options.Observe
	watch   *dropout.Watch
	refresh func() // the library's metadata

	probed    map[string]chan struct{} // by bootstrap address; closed when it is no longer silent
	responded chan struct{}            // closed headStart after any of them has responded
	start     func()
	stop      context.CancelFunc
}

func newDialer(open openFunc, seeds []string, waits *waitReporter, failover dropout.Options) *dialer {
	d := &dialer{
		open: open, waits: waits, watch: dropout.New(failover), refresh: failover.Dropped,
		probed: map[string]chan struct{}{}, responded: make(chan struct{}),
	}
	if len(seeds) > 1 {
		for _, address := range seeds {
			d.probed[address] = make(chan struct{})
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	announce := sync.OnceFunc(func() { close(d.responded) })
	d.stop = cancel
	d.start = sync.OnceFunc(func() {
		for address, done := range d.probed {
			go func() {
				defer close(done)
				if d.probe(ctx, address) == nil {
					time.AfterFunc(headStart, announce)
				}
			}()
		}
	})
	return d
}

// OnClientClosed implements kgo.HookClientClosed.
func (d *dialer) OnClientClosed(*kgo.Client) {
	d.stop()
	d.watch.Close()
	d.waits.close()
}

func (d *dialer) dial(ctx context.Context, _, address string) (net.Conn, error) {
	d.start()
	slow := time.AfterFunc(hintDelay, func() { d.waits.hintSilence(address) })
	defer slow.Stop()
	done, ok := d.probed[address]
	if ok {
		if err := d.awaitProbe(ctx, address, done); err != nil {
			return nil, err
		}
	}
	conn, err := dropout.Call(ctx, d.watch, address, func(ctx context.Context) (net.Conn, error) { return d.open(ctx, address) })
	switch {
	case isDropout(err):
		return nil, &net.OpError{Op: "dial", Err: err} // this type makes the library look up its coordinators again
	case errors.As(err, new(net.Error)) && ok:
		return nil, bootstrapError{err}
	case err != nil:
		return nil, err
	}
	conn = &watchedConn{Conn: conn, address: address, watch: d.watch}
	if d.observe != nil {
		conn = &observedConn{Conn: conn, observe: d.observe}
	}
	return conn, nil
}

func isDropout(err error) bool { return errors.As(err, new(*dropout.Error)) }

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
		d.refresh()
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
