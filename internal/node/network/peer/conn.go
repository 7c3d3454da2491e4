package peer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
)

// conn is one connection and the requests on it. One goroutine reads the
// answers, with Options.Lend the one that asks; requests are written by their
// callers, one after another.
type conn struct {
	client *Client
	nc     net.Conn // the socket; closing it directly never waits, unlike closing TLS
	stream net.Conn // nc, or TLS over it
	addr   string   // ip:port
	route  Route
	ended  chan struct{} // closed when err is set

	// unproven is set from the handshake until the first response, if there was no login.
	unproven atomic.Bool

	// rawTokens is set while SASL tokens travel without headers, as they did before Kafka 1.0.
	rawTokens atomic.Bool

	// Of the goroutine that reads.
	in        *bufio.Reader
	lent      []byte // with Options.Lend: the last answer
	underused int    // responses in a row that needed little of lent

	// versions is what the peer serves. It is set before others get the connection.
	versions map[int16]wire.Range
	// maxRequest is the peer's socket.request.max.bytes, if positive. It is set at the same time.
	maxRequest int32
	// unconfirmedSince is when the peer refused to confirm its cluster; zero if it did confirm it.
	unconfirmedSince time.Time

	// turn is held (by taking its element) while a request is written, so that the
	// order of pending is that of the wire.
	turn chan struct{}
	last int32 // correlation id of the last request; under turn

	session session // under turn

	mu      sync.Mutex
	pending []*call // written or about to be, the next answer's first
	err     *Error  // why the connection died
}

// call is one request that waits for its answer.
type call struct {
	id   int32
	res  kmsg.Response
	err  error
	done chan struct{} // closed when res is filled or err is set

	started time.Time
}

// newConn returns a connection whose turn the caller holds.
func (c *Client) newConn(nc, stream net.Conn, addr string, route Route) *conn {
	return &conn{
		client: c,
		nc:     nc,
		stream: stream,
		addr:   addr,
		route:  route,
		ended:  make(chan struct{}),
		in:     bufio.NewReaderSize(stream, readBuffer),
		turn:   make(chan struct{}, 1),
	}
}

func (n *conn) target() target { return target{n.route.Address, n.addr} }

func (n *conn) died() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == nil {
		return nil
	}
	return n.err
}

// fail ends the connection and everything on it; the first reason stays. No lock is
// held while the connection closes: who made it may want to know (Options.Dial),
// and ask back.
func (n *conn) fail(k Kind, err error) {
	n.mu.Lock()
	if n.err != nil {
		n.mu.Unlock()
		return
	}
	why := n.client.fail(k, n.addr, err)
	pending := n.pending
	n.err, n.pending = why, nil
	n.mu.Unlock()
	close(n.ended)
	if k == Disconnected && len(pending) > 0 && n.unproven.Load() { // as a SASL listener treats a request without a login
		n.client.o.Failures.record(n.target(), why, n.client.o.Clock.Now())
	}
	if err := n.nc.Close(); err != nil {
		n.client.o.Logger.Debug("closing a connection", "address", n.addr, "err", err)
	}
	for _, q := range pending {
		q.err = why
		close(q.done)
	}
}

func (n *conn) version(key, wish int16) (int16, error) {
	v, ok := choose(key, wish, n.versions)
	if !ok {
		theirs, served := n.versions[key]
		why := fmt.Errorf("%s is not served", wire.Name(key))
		if served {
			why = fmt.Errorf("%s is served from version %d to %d, wanted is at most %d", wire.Name(key), theirs.Min, theirs.Max, wish)
		}
		return 0, n.client.fail(UnsupportedVersion, n.addr, why)
	}
	return v, nil
}

// do sends one request and waits for its answer.
func (n *conn) do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	q, frame, err := n.prepare(req)
	if err != nil {
		return nil, err
	}
	if !clock.Wait(ctx, n.client.o.Clock, n.turn) { // the connection is whole: nothing of this request was written
		return nil, n.client.fail(ended(ctx), n.addr, errors.New("while others were sending"))
	}
	if n.session.renewAt.IsZero() {
		return n.exchange(ctx, q, frame, n.passTurn)
	}
	// The peer checks the session when it takes up a request, so none may queue there behind a slow one.
	defer n.passTurn()
	if err := n.died(); err != nil {
		return nil, err
	}
	if err := n.renew(ctx); err != nil {
		return nil, err
	}
	return n.exchange(ctx, q, frame, func() {})
}

func (n *conn) passTurn() { n.turn <- struct{}{} }

// roundTrip is do for a caller that holds the turn.
func (n *conn) roundTrip(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	q, frame, err := n.prepare(req)
	if err != nil {
		return nil, err
	}
	return n.exchange(ctx, q, frame, func() {})
}

func (n *conn) prepare(req kmsg.Request) (q *call, frame []byte, err error) {
	own := req.GetVersion()
	v, err := n.version(req.Key(), own)
	if err != nil {
		return nil, nil, err
	}
	req.SetVersion(v)
	defer req.SetVersion(own)
	q = &call{res: req.ResponseKind(), done: make(chan struct{}), started: n.client.o.Clock.Now()}
	frame = n.client.format.AppendRequest(make([]byte, 0, usualRequest), req, 0)
	if frame == nil {
		return nil, nil, n.client.fail(TooLarge, n.addr, fmt.Errorf("%s: %w", wire.Name(req.Key()), wire.ErrLongString))
	}
	if size := len(frame) - 4; n.maxRequest > 0 && size > int(n.maxRequest) { // the peer would close the connection
		why := fmt.Errorf("%s has %d bytes, and %s is %d there", wire.Name(req.Key()), size, keyMaxRequest, n.maxRequest)
		return nil, nil, n.client.fail(TooLarge, n.addr, why)
	}
	return q, frame, nil
}

// pipeline is roundTrip for several requests, which are sent without waiting for each other's responses.
func (n *conn) pipeline(ctx context.Context, reqs []kmsg.Request) (responses []kmsg.Response, err error) {
	calls, frames := make([]*call, len(reqs)), make([][]byte, len(reqs))
	for i, req := range reqs {
		if calls[i], frames[i], err = n.prepare(req); err != nil {
			return nil, err
		}
	}
	stop := clock.OnDone(ctx, n.client.o.Clock, func() { n.fail(ended(ctx), errors.New("no response to the first requests in time")) })
	defer stop()
	var writer clock.WaitGroup // the peer may not read on until its first response is read
	defer writer.Wait(n.client.o.Clock)
	writer.Go(n.client.o.Clock, func() {
		for i, q := range calls {
			n.write(q, frames[i])
		}
	})
	for _, q := range calls {
		if n.await(q); q.err != nil {
			return nil, q.err
		}
		responses = append(responses, q.res)
	}
	return responses, nil
}

// exchange writes a request, calls written and waits for the response. The end of ctx is the end of the connection.
func (n *conn) exchange(ctx context.Context, q *call, frame []byte, written func()) (kmsg.Response, error) {
	key, v := q.res.Key(), q.res.GetVersion()
	stop := clock.OnDone(ctx, n.client.o.Clock, func() {
		n.fail(ended(ctx), fmt.Errorf("no response to %s v%d in time", wire.Name(key), v))
	})
	defer stop()
	n.write(q, frame)
	written()
	if n.await(q); q.err != nil {
		return nil, q.err
	}
	return q.res, nil
}

// await returns when q has its response or has failed.
func (n *conn) await(q *call) {
	if n.client.o.Lend {
		n.readOne()
	}
	clock.Wait(context.Background(), n.client.o.Clock, q.done)
}

// write puts one request on the wire. What fails, fails q.
func (n *conn) write(q *call, frame []byte) {
	n.last++
	q.id = n.last
	if !n.rawTokens.Load() {
		binary.BigEndian.PutUint32(frame[correlationAt:], uint32(q.id))
	}
	n.mu.Lock()
	if n.err != nil {
		q.err = n.err
		close(q.done)
		n.mu.Unlock()
		return
	}
	n.pending = append(n.pending, q)
	n.mu.Unlock()
	if _, err := n.stream.Write(frame); err != nil {
		n.fail(Disconnected, err)
	}
}

// correlationAt is the place of the correlation id in a request's frame: after
// size, key and version.
const correlationAt = 4 + 2 + 2

// read takes the answers until the connection ends.
func (n *conn) read() {
	for n.readOne() {
	}
}

// readOne takes one answer. False: the connection has ended.
func (n *conn) readOne() bool {
	frame, err := n.frame()
	var bad *answerError
	switch {
	case errors.As(err, &bad):
		n.fail(BadAnswer, err)
		return false
	case errors.Is(err, errPlaintextAgainstTLS):
		n.fail(Rejected, tlsFailure{fmt.Errorf("%w; check %s", err, n.client.protocolKeys())})
		return false
	case err != nil:
		n.fail(Disconnected, err)
		return false
	}
	if err := n.deliver(frame); err != nil {
		n.fail(BadAnswer, err)
		return false
	}
	return true
}

const readBuffer = 4 << 10

// usualRequest holds a heartbeat or the fetch of a few partitions, so that encoding them allocates once.
const usualRequest = 256

// deliver hands an answer to the oldest request.
func (n *conn) deliver(frame []byte) error {
	n.mu.Lock()
	if len(n.pending) == 0 {
		n.mu.Unlock()
		return &answerError{"nothing was asked"}
	}
	q := n.pending[0]
	n.mu.Unlock()
	// Only this goroutine takes from the front, so q stays there while it is decoded.
	if n.rawTokens.Load() {
		q.res.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes = bytes.Clone(frame)
	} else if err := n.checkFootprint(frame, q.res); err != nil {
		return err
	} else if err := decode(frame, q.id, q.res); err != nil {
		return err
	}
	if n.unproven.Load() {
		n.unproven.Store(false)
		n.client.o.Failures.clear(n.target(), true)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == nil { // else fail has closed it
		n.pending = n.pending[1:]
		close(q.done)
	}
	return nil
}

// frame reads one answer, into what is lent if that is large enough.
func (n *conn) frame() ([]byte, error) {
	size, err := readSize(n.in, n.client.o.MaxAnswer)
	if err != nil {
		return nil, err
	}
	frame, err := readFrame(n.in, size, n.lent)
	if n.client.o.Lend {
		n.keep(frame)
	}
	return frame, err
}

// keep saves a frame's buffer for the next response. A large one is dropped once the responses have been much smaller for a while.
func (n *conn) keep(frame []byte) {
	n.lent = frame
	if cap(frame) <= firstPiece || len(frame) > cap(frame)/8 {
		n.underused = 0
	} else if n.underused++; n.underused >= maxUnderused {
		n.lent, n.underused = nil, 0
	}
}

// answerError says what is wrong with the bytes of an answer.
type answerError struct{ reason string }

func (e *answerError) Error() string { return e.reason }

// readSize reads and checks the size of one answer.
func readSize(r io.Reader, limit int32) (int32, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		return 0, err
	}
	size := int32(binary.BigEndian.Uint32(prefix[:]))
	if size > limit && startsTLSAlert(size) {
		return 0, errPlaintextAgainstTLS
	}
	if size < 0 || size > limit {
		return 0, &answerError{fmt.Sprintf("a response of %d bytes; the limit is %d", size, limit)}
	}
	return size, nil
}

// readFrame reads the bytes of one answer. Memory is taken as they arrive: a size
// alone costs nothing.
func readFrame(r io.Reader, size int32, lent []byte) ([]byte, error) {
	if int(size) <= cap(lent) {
		frame := lent[:size]
		_, err := io.ReadFull(r, frame)
		return frame, err
	}
	frame := make([]byte, min(size, firstPiece))
	for at := 0; ; {
		if _, err := io.ReadFull(r, frame[at:]); err != nil {
			return nil, err
		}
		if at = len(frame); at == int(size) {
			return frame, nil
		}
		n := min(int(size), 4*at)
		more := make([]byte, n, n+n/4) // so that a lent buffer also holds a slightly larger response
		copy(more, frame)
		frame = more
	}
}

const (
	// firstPiece is how much of a frame is allocated before anything has arrived.
	firstPiece = 256 << 10
	// maxUnderused is after how many small responses a large buffer is dropped: half a minute of an idle follower's fetches.
	maxUnderused = 64
)

// decode reads an answer into res, whose version is that of the request.
func decode(frame []byte, id int32, res kmsg.Response) (err error) {
	got, body, err := wire.ParseResponseHeader(frame, res.Key(), res.GetVersion())
	if err != nil {
		return &answerError{err.Error()}
	}
	if got != id {
		return &answerError{fmt.Sprintf("correlation id %d where %d was expected", got, id)}
	}
	if refusesVersion(res, body) {
		res.SetVersion(0)
	}
	defer func() {
		if p := recover(); p != nil {
			err = &answerError{fmt.Sprintf("%s v%d: decoder: %v", wire.Name(res.Key()), res.GetVersion(), p)}
		}
	}()
	if err := res.ReadFrom(body); err != nil {
		return &answerError{fmt.Sprintf("%s v%d does not decode: %v", wire.Name(res.Key()), res.GetVersion(), err)}
	}
	return nil
}
