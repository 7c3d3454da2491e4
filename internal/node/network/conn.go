package network

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/network/prompt"
)

const produceKey = 0

// Conn is one client connection.
type Conn struct {
	// Prompts, StandsInFor and Uses belong to the handlers, and may be used only inside Handle.
	Prompts prompt.Client
	// StandsInFor is the absent broker for which the client takes this one, or nil.
	StandsInFor *int32
	// Uses holds the topics that the access log has recorded.
	Uses accesslog.Uses

	srv      *Server
	listener string
	bound    *boundListener
	address  string
	socket   net.Conn        // a *net.TCPConn, or a pipe in tests
	nc       net.Conn        // what frames are read from and written to: socket, or tls
	raw      syscall.RawConn // nil unless bytes may go to the socket as they are
	software atomic.Pointer[knownSoftware]

	security  *Security
	principal atomic.Pointer[principal.Principal] // nil until the peer is authenticated, and on PLAINTEXT
	tls       *tls.Conn                           // nil without TLS
	transport *transport                          // below tls

	life       context.Context // ends when the connection is cut: owed answers are dropped
	cut        context.CancelCauseFunc
	ctx        context.Context // ends also when the peer closes or the server stops: waits of handlers end
	cancel     context.CancelCauseFunc
	stopping   atomic.Bool
	severed    atomic.Bool  // see Severed
	lastActive atomic.Int64 // clock.Nanos of the last whole frame
	executing  atomic.Bool  // a request is between its frame and its answer, unless that is owed
	served     atomic.Bool  // a request has arrived
	fromNode   atomic.Bool  // its client id was that of a node
	inOverflow atomic.Bool  // it has no place under the limits yet; see overflow
	needsDisk  atomic.Bool  // it has requested more than versions and metadata
	hasRecords atomic.Bool  // it has carried a Produce or a Fetch
	upload     atomic.Int32 // see DisconnectSlowProducers
	produces   atomic.Bool  // its latest request was a Produce
	muteUntil  atomic.Int64 // clock.Nanos: nothing is read or executed before (throttle)

	altersUsers atomic.Bool // its latest request was an AlterUserScramCredentials

	handlerCtx context.Context         // ctx, but ends also when memory is reclaimed; the reader then replaces it
	interrupt  context.CancelCauseFunc // of handlerCtx; guarded by mu
	progress   atomic.Uint64           // counts reads, writes and grants of memory
	transfers  atomic.Int32            // frames being read or written

	sendingSince atomic.Int64 // clock.Nanos when the latest piece of a response began to leave; 0 between responses

	// owed counts answers not yet written. Only the reader raises it; while it is 0 the reader writes answers itself,
	// otherwise only the writer goroutine touches the fields under "writing".
	owed    atomic.Int32
	settled sync.Cond // on mu: owed fell or the connection was cut
	mu      sync.Mutex
	queue   chan *answer  // to the writer goroutine; nil until the first owed answer
	written chan struct{} // closed when the writer goroutine has ended
	refused *failure      // the writer's: an owed answer that turned out to be a wire.Fail; read after written

	burst    burst
	metering metering

	// reading: the reader goroutine only
	in           inBuffer
	clientID     *string // of the last request, reused for the next
	readDeadline time.Time
	running      charge   // of the request inside Handle
	session      *session // nil without SASL
	loginMemory  loginMemory
	stopWatches  []func() bool // see watchGrant

	// writing
	out           []byte // encoded responses that are not sent yet
	more          bool   // another response is owed, so out need not be sent now
	gather        wire.Gather
	sendQueue     sendQueue
	op            sendOp
	sendfileFn    func(fd uintptr) bool
	corkFn        func(fd uintptr)
	writeDeadline time.Time
}

// Software names a client library: what it said in ApiVersions v3+ (KIP-511).
type Software struct{ Name, Version string }

type knownSoftware struct {
	Software
	quirks software.Quirks
}

func newConn(s *Server, l *boundListener, nc net.Conn) (*Conn, error) {
	c := &Conn{srv: s, listener: l.name, bound: l, socket: nc, nc: nc, security: l.security.Load()}
	c.address = addrOf(nc.RemoteAddr()).String()
	if len(c.security.Mechanisms) > 0 {
		c.session = &session{security: c.security}
	}
	if c.security.TLS != nil {
		config := c.security.TLS()
		if config == nil {
			return nil, errors.New("the listener has no TLS configuration")
		}
		c.transport = &transport{Conn: nc, c: c, controlTimeout: s.o.WriteTimeout}
		c.tls = tls.Server(c.transport, config)
		c.nc = c.tls
	}
	c.settled.L = &c.mu
	c.life, c.cut = context.WithCancelCause(context.Background())
	c.ctx, c.cancel = context.WithCancelCause(c.life)
	c.lastActive.Store(clock.Nanos(s.o.Clock.Now()))
	c.handlerCtx, c.interrupt = context.WithCancelCause(c.ctx)
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return c, nil
	}
	if err := c.sendQueue.open(tcp, s.o.SendBuffer); err != nil {
		return nil, err
	}
	if s.o.ReceiveBuffer > 0 {
		if err := tcp.SetReadBuffer(s.o.ReceiveBuffer); err != nil {
			return nil, err
		}
	}
	if c.tls != nil {
		return c, nil
	}
	if err := c.enableRawSends(tcp); err != nil {
		return nil, err
	}
	return c, nil
}

// Listener is the name of the listener that accepted the connection, such as PLAINTEXT: answers name the addresses
// advertised for it.
func (c *Conn) Listener() string { return c.listener }

// RemoteAddr is the peer's address. It is nil for a zero Conn.
func (c *Conn) RemoteAddr() net.Addr {
	if c.nc == nil {
		return nil
	}
	return c.nc.RemoteAddr()
}

// Address is the peer's IP address as text, by which limits name a client. It is empty for a nil or zero Conn.
func (c *Conn) Address() string {
	if c == nil {
		return ""
	}
	return c.address
}

// LocalAddr is the address the peer connected to.
func (c *Conn) LocalAddr() net.Addr { return c.nc.LocalAddr() }

// Principal is who the peer is. It is anonymous on a PLAINTEXT listener and on an SSL listener without a client certificate,
// and the zero Principal for the ApiVersions before a SASL login.
func (c *Conn) Principal() principal.Principal {
	if p := c.principal.Load(); p != nil {
		return *p
	}
	if c.Protocol() == Plaintext {
		return principal.Anonymous()
	}
	return principal.Principal{}
}

// Protocol is the security protocol of the listener.
func (c *Conn) Protocol() Protocol { return c.security.Protocol() }

// Software is what the client library called itself, zero before ApiVersions v3+ told.
func (c *Conn) Software() Software {
	if s := c.software.Load(); s != nil {
		return s.Software
	}
	return Software{}
}

// Quirks returns what is known about the client's software.
func (c *Conn) Quirks() software.Quirks {
	if s := c.software.Load(); s != nil {
		return s.quirks
	}
	return software.Unnamed
}

// SetSoftware is called by the handler of ApiVersions.
func (c *Conn) SetSoftware(s Software) {
	c.software.Store(&knownSoftware{s, software.QuirksOf(s.Name, s.Version)})
	c.noteLibrary()
}

// serve is the connection's goroutine.
func (c *Conn) serve() {
	defer c.unwatchGrant()
	err := c.serveWatched()
	if c.life.Err() == nil { // else whoever cut the connection has said why
		c.report(err)
	}
	if errors.Is(err, syscall.ECONNRESET) {
		c.kill(err)
	}
	// What is owed leaves before the connection closes.
	if c.queue != nil {
		close(c.queue)
		<-c.written
	}
	c.metering.meter.Close()
	if c.refused != nil || errors.As(err, new(*frameError)) || errors.As(err, new(*failure)) ||
		errors.Is(err, errSessionExpired) {
		c.linger()
	}
	c.notifyClose()
	c.kill(err)
}

// serveWatched is loop with an eye on the peer's going. There is no watcher without Listen, when a test hands in pipes.
func (c *Conn) serveWatched() error {
	if c.srv.hangups == nil {
		return c.loop()
	}
	token, err := c.srv.hangups.watch(c)
	if err != nil {
		return err
	}
	defer c.srv.hangups.forget(token)
	return c.loop()
}

// loop reads and executes requests until the connection must close; the error says why.
func (c *Conn) loop() error {
	if err := c.authenticate(); err != nil {
		return err
	}
	for {
		limit := int32(maxPending)
		if c.burst.durable {
			limit = maxPendingSyncs
		}
		if err := c.awaitOwed(limit - 1); err != nil {
			return err
		}
		c.awaitThrottle()
		if c.stopping.Load() {
			return errStopping
		}
		f, err := c.readFrame()
		if err != nil {
			return err
		}
		c.executing.Store(true)
		err = c.execute(f)
		c.executing.Store(false)
		if err != nil {
			return err
		}
	}
}

// execute runs one request and answers it or owes the answer.
func (c *Conn) execute(f frame) error {
	started := c.srv.o.Clock.Now()
	c.lastActive.Store(clock.Nanos(started))
	h, body, err := wire.ParseHeaderReusing(f.buf.b, c.clientID)
	if err == nil {
		err = c.leaveOverflow(h)
	}
	if err == nil && h.Key != produceKey {
		err = c.awaitOwed(0)
	}
	if err == nil {
		c.awaitThrottle()
		if c.stopping.Load() {
			err = errStopping
		}
	}
	if err == nil && c.session != nil {
		switch c.session.admit(h.Key, started) {
		case serveRequest:
		case beginReauth:
			defer c.srv.releaseFrame(f)
			return c.reauthenticate(h, body)
		case refuseExpired:
			err = errSessionExpired
		case refuseRevoked:
			err = errRevoked
		}
	}
	if err == nil {
		entries, _ := wire.CountEntries(h, body) // the handler gets the same error when it decodes, and decides on the response
		err = c.chargeWork(c.ctx, &f.charge, int64(entries)*entryCost)
	}
	if err != nil {
		c.srv.releaseFrame(f)
		if he := (*wire.HeaderError)(nil); errors.As(err, &he) {
			return &frameError{reason: he.Error()}
		}
		return err
	}
	if !c.served.Load() {
		c.noteFirstRequest(h)
	}
	c.noteUse(kmsg.Key(h.Key))
	c.identify(h)
	c.clientID = h.ClientID
	api := c.srv.stats.API(h.Key)
	api.Requests.Add(1)
	api.InBytes.Add(int64(len(f.buf.b)))
	size := len(f.buf.b)
	resp := c.handle(&f, h, body)
	handled := c.srv.o.Clock.Now()
	api.Local.Observe(handled.Sub(started))
	c.countRequest(h.Key, size, handled)
	a := answer{header: h, resp: resp, frame: f, started: started}
	_, pending := resp.(wire.Pending)
	if !pending && c.owed.Load() == 0 {
		a.ready = handled
		return c.complete(a, resp)
	}
	c.owe(a)
	if fail, ok := resp.(wire.Fail); ok {
		return &failure{h, fail.Err}
	}
	return nil
}

// noteFirstRequest records whether the peer is a node. Server.forget takes back the count.
func (c *Conn) noteFirstRequest(h wire.Header) {
	c.fromNode.Store(c.srv.isNodeClientID(clientID(h)))
	c.served.Store(true)
	if c.tls != nil && c.fromNode.Load() {
		c.bound.handshakes.countNode(addrOf(c.RemoteAddr()), 1)
	}
}

// noteUse records what the client would lose if the server closed its connection.
func (c *Conn) noteUse(key kmsg.Key) {
	c.produces.Store(key == kmsg.Produce)
	if alters := key == kmsg.AlterUserSCRAMCredentials; alters != c.altersUsers.Load() {
		c.altersUsers.Store(alters)
	}
	if !c.needsDisk.Load() && key != kmsg.Metadata && key != kmsg.ApiVersions {
		c.needsDisk.Store(true)
	}
	if !c.hasRecords.Load() && (key == kmsg.Produce || key == kmsg.Fetch) {
		c.hasRecords.Store(true)
	}
}

// handle runs the handler, which may add to the frame's charge.
func (c *Conn) handle(f *frame, h wire.Header, body []byte) wire.Response {
	if c.handlerCtx.Err() != nil {
		c.mu.Lock()
		c.handlerCtx, c.interrupt = context.WithCancelCause(c.ctx)
		c.mu.Unlock()
	}
	c.running, c.burst.requestSize = f.charge, len(body)
	resp := c.srv.o.Handler.Handle(c.beginWork(), c, h, body)
	f.charge, c.running = c.running, charge{}
	if c.handlerCtx.Err() != nil {
		f.buf = nil // not for reuse: a handler that stopped waiting may have left the request in a coordinator's queue
	}
	if h.Key == produceKey { // its records are in the log, and the commit may take long
		c.srv.releaseFrame(frame{buf: f.buf, charge: charge{records: f.charge.records}})
		f.buf, f.charge.records = nil, nil
	}
	return resp
}

// awaitOwed waits until at most n answers are owed. It fails when the connection has been cut.
func (c *Conn) awaitOwed(n int32) error {
	if c.owed.Load() <= n {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.owed.Load() > n && c.life.Err() == nil {
		c.settled.Wait()
	}
	if c.life.Err() != nil {
		return context.Cause(c.life)
	}
	return nil
}

// awaitThrottle waits until the throttle time of the answers given so far has passed.
func (c *Conn) awaitThrottle() {
	for c.ctx.Err() == nil {
		until := c.muteUntil.Load()
		if until == 0 {
			return
		}
		wait := time.Duration(until - clock.Nanos(c.srv.o.Clock.Now()))
		if wait <= 0 {
			c.muteUntil.CompareAndSwap(until, 0)
			continue
		}
		clock.Sleep(c.ctx, c.srv.o.Clock, wait)
	}
}

// stopReading lets the running request and the owed answers finish and nothing more begin.
func (c *Conn) stopReading() {
	c.stopping.Store(true)
	c.cancel(errStopping)
	// Wakes the reader. It sets deadlines too, and looks at stopping after each.
	_ = c.nc.SetReadDeadline(time.Unix(1, 0))
}

// kill cuts the connection now. It may be called from anywhere, more than once: the first cause stays.
func (c *Conn) kill(cause error) {
	if cause == nil {
		cause = io.EOF
	}
	c.mu.Lock()
	c.cut(cause)
	c.mu.Unlock()
	c.discardIfStuck(cause)
	c.socket.Close() // closing a tls.Conn would write, and could block
	c.settled.Broadcast()
}

const lingerTimeout = 200 * time.Millisecond

// linger closes for the peer, then reads on for a moment: closing a socket with unread bytes in it would send a reset,
// which may overtake answers that are still on their way.
func (c *Conn) linger() {
	const enough = 1 << 20
	c.notifyClose()
	tcp, ok := c.socket.(*net.TCPConn)
	if !ok || tcp.CloseWrite() != nil {
		return
	}
	if tcp.SetReadDeadline(c.srv.o.Clock.Now().Add(lingerTimeout)) != nil {
		return
	}
	_, _ = io.CopyN(io.Discard, tcp, enough)
}

// report counts and logs why a connection closes. An end of stream between frames, a reset and a stop are ordinary,
// also when a handler gives up its wait because of them.
func (c *Conn) report(err error) {
	s := c.srv
	var fe *frameError
	var fail *failure
	switch {
	case errors.As(err, &fe):
		s.stats.BadFrames.Add(1)
		s.warn.warn("Connection closed: bad request", "listener", c.listener, "peer", c.RemoteAddr(), "reason", fe.reason)
		if fe.isTLS {
			notice.Remember(s.o.Logger, notice.ClientError, c.Address(),
				"error", notice.LoginFailed, "listener", c.listener, "reason", fe.reason)
		}
		if fe.tooLarge {
			notice.Remember(s.o.Logger, notice.RequestTooLarge, c.Address(), "listener", c.listener, "reason", fe.reason)
		}
	case errors.As(err, &fail) && !errors.Is(err, errPeerClosed) && !errors.Is(err, errStopping):
		s.stats.Failed.Add(1)
		s.warn.warn("Connection closed by a request", "listener", c.listener, "peer", c.RemoteAddr(),
			"api", wire.Name(fail.header.Key), "version", fail.header.Version, "client", clientID(fail.header), "reason", fail.err)
	case errors.Is(err, errLoginEnded):
	case errors.Is(err, errSessionExpired):
		s.stats.ExpiredSessions.Add(1)
		notice.Remember(s.o.Logger, notice.TokenExpired, c.Principal().String(), "listener", c.listener, "host", c.Address())
		s.loginLog.log(slog.LevelInfo, notice.TokenExpired.Message(),
			"listener", c.listener, "peer", c.RemoteAddr(), "principal", escape.Name(c.Principal().String()))
	case errors.Is(err, errRevoked):
		c.reportRevoked()
	case isTLSAlert(err):
		s.stats.BadFrames.Add(1)
		s.warn.warn("Connection closed: TLS error", "listener", c.listener, "peer", c.RemoteAddr(), "reason", err)
	case errors.Is(err, errIdle):
		s.stats.IdleClosed.Add(1)
		s.o.Logger.Debug("Connection closed: idle", "listener", c.listener, "peer", c.RemoteAddr())
	case errors.Is(err, errShortRegion):
		s.stats.ShortRegions.Add(1)
		s.warn.warn("Connection closed: records went away while they were sent", "listener", c.listener, "peer", c.RemoteAddr(), "reason", err)
	case isTooSlow(err):
		s.stats.SlowClosed.Add(1)
		s.warn.warn("Connection closed: too slow", "listener", c.listener, "peer", c.RemoteAddr(), "reason", err)
	default:
		s.o.Logger.Debug("Connection closed", "listener", c.listener, "peer", c.RemoteAddr(), "reason", err)
	}
}

func clientID(h wire.Header) string {
	if h.ClientID == nil {
		return ""
	}
	return *h.ClientID
}

// failure is a handler's wire.Fail as the reason of closing.
type failure struct {
	header wire.Header
	err    error
}

func (f *failure) Error() string {
	if f.err == nil {
		return "closed by the handler of " + wire.Name(f.header.Key)
	}
	return f.err.Error()
}

func (f *failure) Unwrap() error { return f.err }
