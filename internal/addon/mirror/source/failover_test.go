package source

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// mortalConn stops responding at a time.
type mortalConn struct {
	hostConn
	dies time.Time
}

func (c mortalConn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if time.Now().Before(c.dies) {
		return c.hostConn.Do(ctx, req)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestLeavesADeadBootstrapServer(t *testing.T) {
	for _, life := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			dies := map[string]time.Time{"seed:9092": time.Now().Add(life), "one:9092": time.Now().Add(time.Hour)}
			c := New(Options{
				Bootstrap: []string{"seed:9092", "one:9092"}, Timeout: time.Minute, Clock: clock.System{},
				Dial: func(_ context.Context, to Endpoint) (Conn, error) {
					return mortalConn{hostConn{host: newHost("source")}, dies[to.Address]}, nil
				},
			})
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			for range 2 {
				if _, err := c.Metadata(ctx, nil); err != nil {
					t.Errorf("dead after %v: %v", life, err)
				}
				clock.Sleep(ctx, clock.System{}, life)
			}
		})
	}
}
