package compare

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// logInAtOnce connects a crowd of TLS clients, each from its own address. Those that get in stay until all have ended.
func logInAtOnce(r *run, _ event, hold func()) {
	const clients = 1500
	const patience = 2 * time.Minute // Java's delivery.timeout.ms
	failOn(r.t, testnode.RunShell("ip route replace local 10.255.0.0/16 dev lo"))
	address := findTLSAddress(r.findNode(leader))
	config := &tls.Config{RootCAs: r.roots}
	for range 100 { // Java compiles its code for TLS meanwhile
		conn, err := logIn(r.t.Context(), &tls.Dialer{Config: config}, address, patience)
		failOn(r.t, err)
		failOn(r.t, conn.Close())
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	conns := make([]net.Conn, clients)
	start := time.Now()
	var all sync.WaitGroup
	for i := range conns {
		source := &net.TCPAddr{IP: net.IPv4(10, 255, byte(i/250), byte(1+i%250))}
		dialer := &tls.Dialer{NetDialer: &net.Dialer{LocalAddr: source}, Config: config}
		all.Go(func() {
			var err error
			conns[i], err = logInWithRetries(ctx, dialer, address)
			r.load.recordLogin(time.Since(start), err)
		})
	}
	hold()
	all.Wait()
	for _, conn := range conns {
		if conn != nil {
			_ = conn.Close() // it fails if the broker has closed first, which is no harm to an idle client
		}
	}
}

// logInWithRetries has the back-off and the timeouts of Java's client.
func logInWithRetries(ctx context.Context, dialer *tls.Dialer, address string) (net.Conn, error) {
	backOff, timeout := 50*time.Millisecond, 10*time.Second
	for {
		conn, err := logIn(ctx, dialer, address, timeout)
		if err == nil {
			return conn, nil
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(backOff*4/5 + rand.N(backOff*2/5)):
		}
		backOff = min(2*backOff, time.Second)
		timeout = min(2*timeout, 30*time.Second)
	}
}

// logIn uses a bare connection, because whole clients would take the processors from the broker.
func logIn(ctx context.Context, dialer *tls.Dialer, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	if err := askForVersions(conn, deadline); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func askForVersions(conn net.Conn, deadline time.Time) error {
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 0)); err != nil {
		return err
	}
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, conn, int64(size))
	return err
}
