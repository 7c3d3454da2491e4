package network

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/testcert"
)

// principalOf asks guardedHandler who the connection is.
func principalOf(t testing.TB, nc net.Conn) string {
	t.Helper()
	write(t, nc, metadata(1))
	_, body := readAnswer(t, nc)
	res := kmsg.MetadataResponse{Version: 1}
	if err := res.ReadFrom(body); err != nil {
		t.Fatal(err)
	}
	return res.Brokers[0].Host
}

func TestTLSPrincipals(t *testing.T) {
	p := newPKI(t)
	carol := p.Issue(testcert.Spec{Name: "carol"})
	var l logs
	s := start(t, securedOptions(t, p.secure(Security{}), &l))
	if got := principalOf(t, p.client(dial(t, s), carol)); got != "User:CN=carol" {
		t.Errorf("with a certificate: %s", got)
	}
	if got := principalOf(t, p.client(dial(t, s), nil)); got != "User:ANONYMOUS" {
		t.Errorf("without a certificate: %s", got)
	}

	nc := p.client(dial(t, start(t, securedOptions(t, p.secure(saslSecurity()), &l))), carol)
	logIn(t, nc)
	if got := principalOf(t, nc); got != "User:alice" {
		t.Errorf("on SASL_SSL: %s", got)
	}

	lax := newPKI(t)
	lax.server.ClientAuth = tls.RequestClientCert
	s = start(t, securedOptions(t, lax.secure(Security{}), &l))
	if got := principalOf(t, lax.client(dial(t, s), carol)); got != "User:ANONYMOUS" {
		t.Errorf("with a certificate that was not verified: %s", got)
	}
}

func TestTLSRefusals(t *testing.T) {
	p := newPKI(t)
	expired := testcert.Spec{Name: "old", NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(-time.Hour)}
	with := func(c *testcert.Cert) func(net.Conn) net.Conn {
		return func(nc net.Conn) net.Conn { return p.client(nc, c) }
	}
	plaintext := func(nc net.Conn) net.Conn { return nc }
	for _, tc := range []struct {
		security Security
		wrap     func(net.Conn) net.Conn
		log      string
	}{
		{p.secure(Security{}), with(testcert.SelfSigned(t, testcert.Spec{Name: "foreign"})), "unknown authority"},
		{p.secure(Security{}), with(p.Issue(expired)), "certificate has expired"},
		{p.secure(Security{}), with(p.Issue(testcert.Spec{Name: "unmapped"})), "no rule applies"},
		{newPKI(t).secure(Security{}), with(nil), "remote error: tls: bad certificate"},
		{p.secure(Security{}), plaintext, "the client does not use TLS: this listener is SSL"},
		{p.secure(saslSecurity()), plaintext, "the client does not use TLS: this listener is SASL_SSL"},
		{saslSecurity(), with(nil), "looks like TLS: this listener is SASL_PLAINTEXT"},
		{saslSecurity(), plaintext, "Metadata where SaslHandshake was expected: this listener is SASL_PLAINTEXT"},
	} {
		t.Run(tc.log, func(t *testing.T) {
			var l logs
			s := start(t, securedOptions(t, tc.security, &l))
			socket := dial(t, s)
			expect(t, tc.wrap(socket), "metadata 1", "closed")
			_, _ = io.Copy(io.Discard, socket) // until the server has closed, perhaps with a reset
			socket.Close()
			stop(t, s)
			if l.lines(tc.log) != 1 || s.stats.FailedAuthentications.Load() != 1 || s.stats.Authenticated.Load() != 0 {
				t.Errorf("%d failures, and the log is:\n%s", s.stats.FailedAuthentications.Load(), &l)
			}
		})
	}
}

func TestTLSFailureIsDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		security := newPKI(t).secure(Security{FailureDelay: time.Second})
		nc := startPipeServer(t, securedOptions(t, security, new(logs))).connect()
		begin := time.Now()
		expect(t, nc, "metadata 1", "closed")
		if took := time.Since(begin); took != time.Second {
			t.Errorf("closed after %v", took)
		}
	})
}

func TestTLSPeerGoneEndsLongPoll(t *testing.T) {
	p := newPKI(t)
	polling, ended := make(chan struct{}), make(chan error)
	o := options(func(ctx context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		close(polling)
		<-ctx.Done()
		ended <- context.Cause(ctx)
		return ok(h)
	}, new(logs))
	o.Listeners[0].Security = p.secure(Security{})
	nc := p.client(dial(t, start(t, o)), nil)
	write(t, nc, fetch(1))
	<-polling
	nc.Close()
	if err := <-ended; !isDisconnect(err) {
		t.Errorf("the poll ended with %v", err)
	}
}

// regionHandler responds to the requests of fetchRandomly, whose bodies list offsets and lengths.
func regionHandler(t testing.TB, file *vfs.Shared, content []byte) handlerFunc {
	return func(_ context.Context, _ *Conn, h wire.Header, body []byte) wire.Response {
		resp := &wire.FetchResponse{Version: h.Version, Topics: []wire.FetchTopic{{Topic: "t"}}}
		for ; len(body) >= 8; body = body[8:] {
			p := wire.NewFetchPartition(0)
			off, n := int64(binary.BigEndian.Uint32(body)), int64(binary.BigEndian.Uint32(body[4:]))
			if n > 0 {
				p.Regions = []vfs.Region{region(t, file, off, n/2), region(t, file, off+n/2, n-n/2)}
			}
			p.Bytes = content[off : off+n%1000]
			resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
		}
		return resp
	}
}

func TestTLSFetch(t *testing.T) {
	p := newPKI(t)
	file, content := segmentFile(t, vfs.OS(), t.TempDir(), 4<<20)
	o := options(regionHandler(t, file, content), new(logs))
	o.Listeners[0].Security = p.secure(Security{})
	s := start(t, o)
	var wg sync.WaitGroup
	for worker := range 4 {
		nc := p.client(dial(t, s), nil)
		wg.Go(func() { fetchRandomly(t, nc, content, uint64(worker)) })
	}
	wg.Wait()
	if n := s.stats.SendfileBytes.Load(); n != 0 {
		t.Errorf("%d bytes left unencrypted by sendfile", n)
	}
}

// countingConn counts what would be system calls.
type countingConn struct {
	net.Conn
	reads  atomic.Int32
	writes atomic.Int32
}

func (c *countingConn) Read(b []byte) (int, error)  { c.reads.Add(1); return c.Conn.Read(b) }
func (c *countingConn) Write(b []byte) (int, error) { c.writes.Add(1); return c.Conn.Write(b) }

// heldConn collects writes while held is set, as a socket's buffer would.
type heldConn struct {
	net.Conn
	held *bytes.Buffer
}

func (c *heldConn) Write(b []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(b)
	}
	return c.Conn.Write(b)
}

func TestTLSRecordsAreBatchedAndIdleConnectionsHoldNoBuffer(t *testing.T) {
	const size = 1 << 20 // 64 records
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		p := newPKI(t)
		file, content := segmentFile(t, vfs.OS(), dir, size)
		sent := request(1, 11, 1, size)
		copy(sent[len(sent)-size:], content)
		var conn *Conn
		o := options(func(_ context.Context, c *Conn, h wire.Header, body []byte) wire.Response {
			if conn = c; !bytes.Equal(body, content) {
				t.Error("the request was changed")
			}
			part := wire.NewFetchPartition(0)
			part.Regions = []vfs.Region{region(t, file, 0, size)}
			return &wire.FetchResponse{Version: 11, Topics: []wire.FetchTopic{{Topic: "t", Partitions: []wire.FetchPartition{part}}}}
		}, new(logs))
		o.Listeners[0].Security = p.secure(Security{})
		client, server := net.Pipe()
		defer client.Close()
		counted, below := &countingConn{Conn: server}, &heldConn{Conn: client}
		startPipeServer(t, o).adopt(counted)
		nc := p.client(below, nil)
		if err := nc.Handshake(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		reads, writes := counted.reads.Load(), counted.writes.Load()
		below.held = new(bytes.Buffer)
		write(t, nc, sent)
		write(t, client, below.held.Bytes())
		if _, body := readAnswer(t, nc); !bytes.HasSuffix(body, content) {
			t.Error("the response was changed")
		}
		synctest.Wait()
		if reads, writes = counted.reads.Load()-reads, counted.writes.Load()-writes; reads > 10 || writes > 5 {
			t.Errorf("%d reads and %d writes", reads, writes)
		}
		if conn.transport.in != nil || conn.transport.out != nil {
			t.Error("the idle connection holds a buffer")
		}
	})
}

// clientHello returns the first bytes that a TLS client sends.
func clientHello(t testing.TB) []byte {
	client, server := net.Pipe()
	server.Close()
	held := &heldConn{Conn: client, held: new(bytes.Buffer)}
	if tls.Client(held, &tls.Config{ServerName: "localhost"}).Handshake() == nil {
		t.Fatal("a handshake without a server succeeded")
	}
	return held.held.Bytes()
}

func FuzzTLSHandshake(f *testing.F) {
	p := newPKI(f)
	f.Add(clientHello(f))
	f.Add(clientHello(f)[:100])
	f.Add(append(clientHello(f), metadata(1)...))
	f.Add(metadata(1))
	f.Add([]byte("\x15\x03\x03\x00\x02\x02\x28"))
	o := options(func(_ context.Context, _ *Conn, h wire.Header, _ []byte) wire.Response {
		panic("a request was served without a TLS handshake")
	}, new(logs))
	o.Listeners[0].Security = p.secure(Security{})
	s := startPipeServer(f, o)
	f.Fuzz(func(t *testing.T, sent []byte) { s.feed(t, sent) })
}

func benchmarkTLS(b *testing.B, handler handlerFunc, frame []byte, size int) {
	p := newPKI(b)
	o := options(handler, new(logs))
	o.Listeners[0].Security = p.secure(Security{})
	socket := dial(b, start(b, o))
	if err := socket.SetDeadline(time.Time{}); err != nil {
		b.Fatal(err)
	}
	nc := p.client(socket, nil)
	response := make([]byte, 2*size)
	b.SetBytes(int64(size))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := nc.Write(frame); err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(nc, response[:4]); err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(nc, response[:binary.BigEndian.Uint32(response)]); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkTLSProduce1MiB(b *testing.B) {
	const size = 1 << 20
	benchmarkTLS(b, echo, request(produceKey, 3, 1, size), size)
}

func BenchmarkTLSFetch1MiB(b *testing.B) {
	const size = 1 << 20
	file, content := segmentFile(b, vfs.OS(), b.TempDir(), 2*size)
	frame := request(1, 11, 1, 8)
	binary.BigEndian.PutUint32(frame[len(frame)-4:], size)
	benchmarkTLS(b, regionHandler(b, file, content), frame, size)
}
