package peer

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

func TestCancelEndsLookupAtSilentNameServer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	usual := net.DefaultResolver
	defer func() { net.DefaultResolver = usual }()
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		cancel()
		<-t.Context().Done()
		return nil, errors.New("no response")
	}}

	result := make(chan error, 1)
	go func() {
		_, err := lookUpHost(ctx, "stopped.invalid")
		result <- err
	}()
	select {
	case err := <-result:
		if !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the cancellation", err)
		}
	case <-time.After(time.Minute):
		t.Error("the lookup still waits for the name server")
	}
}
