package network

import (
	"context"
	"errors"
	"io"
	"testing"

	"weir/internal/common/protocol/wire"
)

// Sarama's admin client looks for a new coordinator only after the end of the stream, and not after a reset.
func TestStopClosesConnectionsWithoutAReset(t *testing.T) {
	s := start(t, options(func(_ context.Context, c *Conn, h wire.Header, _ []byte) wire.Response {
		c.SetSoftware(Software{"sarama", "1.61.1"})
		return ok(h)
	}, new(logs)))
	nc := dial(t, s)
	write(t, nc, metadata(1))
	wantAnswers(t, nc, 1)
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the end of the stream", err)
	}
}
