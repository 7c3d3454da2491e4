package peer

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// maxDecoded bounds the memory for the entries of one response from another cluster. It holds the metadata of a million partitions.
const maxDecoded = 256 << 20

// Foreign is one connection to a broker of another cluster. It never reconnects, leaves denials to its user, and checks the size
// that a response would have in memory before decoding it.
type Foreign struct{ n *conn }

// Open connects to a broker of another cluster, as a client with that cluster's credentials.
func Open(ctx context.Context, o Options) (*Foreign, error) {
	o.foreign, o.Node = true, -1
	c := New(o)
	n, err := c.connect(ctx)
	if err != nil {
		c.Close()
		return nil, err
	}
	return &Foreign{n}, nil
}

// Do is Client.Do on this connection.
func (f *Foreign) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return f.n.do(ctx, req)
}

// MaxVersion returns the newest version of an API that both sides know, or -1.
func (f *Foreign) MaxVersion(key kmsg.Key) int16 {
	if v, ok := choose(int16(key), 0, f.n.versions); ok {
		return v
	}
	return -1
}

// Close ends the connection and the requests on it.
func (f *Foreign) Close() { f.n.client.Close() }

// checkFootprint refuses a response of another cluster that is small on the wire and huge in memory.
func (n *conn) checkFootprint(frame []byte, res kmsg.Response) error {
	if !n.client.o.foreign {
		return nil
	}
	_, body, err := wire.ParseResponseHeader(frame, res.Key(), res.GetVersion())
	if err == nil {
		if refusesVersion(res, body) {
			res = &kmsg.ApiVersionsResponse{}
		}
		err = wire.CheckResponse(res, body, maxDecoded)
	}
	if err != nil {
		return &answerError{err.Error()}
	}
	return nil
}

// refusesVersion reports whether body is an ApiVersions response in the form of v0, whatever was asked (KIP-511).
func refusesVersion(res kmsg.Response, body []byte) bool {
	return res.Key() == int16(kmsg.ApiVersions) && len(body) >= 2 && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code
}

// sendToken sends one message of a login, and returns the peer's as a SaslAuthenticate response.
func (n *conn) sendToken(ctx context.Context, token []byte) (kmsg.Response, error) {
	if !n.rawTokens.Load() {
		return n.roundTrip(ctx, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: token})
	}
	q := &call{res: &kmsg.SASLAuthenticateResponse{}, done: make(chan struct{}), started: n.client.o.Clock.Now()}
	res, err := n.exchange(ctx, q, append(binary.BigEndian.AppendUint32(nil, uint32(len(token))), token...), func() {})
	if KindOf(err) == Disconnected { // such a broker has no other way to refuse
		return nil, n.reject("the peer closed the connection during the login; check the credentials in sasl.jaas.config")
	}
	return res, err
}

// protocolKeys names the settings that choose the security protocol of this client's connections.
func (c *Client) protocolKeys() string {
	if c.o.foreign {
		return "security.protocol"
	}
	return "listener.security.protocol.map on both nodes"
}

// mechanismKeys names the settings that choose the SASL mechanism.
func (c *Client) mechanismKeys() string {
	if c.o.foreign {
		return "sasl.mechanism"
	}
	return "sasl.mechanism.inter.broker.protocol and sasl.mechanism.controller.protocol"
}

// tlsFailure is the cause of a Rejected error that came before the login.
type tlsFailure struct{ error }

func (e tlsFailure) Unwrap() error { return e.error }

// IsTLS reports whether err is a refusal by either side's TLS.
func IsTLS(err error) bool { return errors.As(err, new(tlsFailure)) }
