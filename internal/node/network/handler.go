package network

import (
	"context"

	"weir/internal/common/protocol/wire"
)

// Handler executes requests. Handle is called from the goroutine of the connection, one request after another.
//
// body, and everything decoded from it that is a byte slice, belongs to the handler until the response is written; that of a
// Produce only until Handle returns. Then the buffer is used again.
//
// On a SASL listener, SaslHandshake and SaslAuthenticate get here only if they are out of place after a login.
//
// ctx is cancelled when the peer has closed the connection, the server stops or other requests need the memory, so a
// long poll ends early.
type Handler interface {
	Handle(ctx context.Context, c *Conn, h wire.Header, body []byte) wire.Response
}
