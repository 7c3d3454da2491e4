package metrics

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/limit"
)

func TestProbeIsAnsweredWhileThePortIsFull(t *testing.T) {
	limits, r := limit.NewSet(time.Now, slog.New(slog.DiscardHandler)), New()
	r.RegisterLimits(limits)
	s, err := Serve("127.0.0.1:0", r, Routes{Live: func() error { return nil }, Limits: limits, MaxConnections: 8})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	send := func(request string) net.Conn {
		nc, err := net.Dial("tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		nc.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(nc, request)
		return nc
	}
	for range 20 {
		send("")
		send("GET /livez HTTP/1.1\r\nHo")
	}
	for request, want := range map[string]string{
		"GET /livez HTTP/1.0\r\n\r\n":                                    "ok\n",
		"GET /metrics HTTP/1.0\r\n\r\n":                                  `weir_limit_max{limit="metrics_connections"} 8`,
		"GET /livez HTTP/1.1\r\nHost: node\r\nContent-Length: 1\r\n\r\n": "no request body",
	} {
		if response, err := io.ReadAll(send(request)); err != nil || !strings.Contains(string(response), want) {
			t.Errorf("%q: %v, response %.300q", request, err, response)
		}
	}
	if got := limits.Register(limit.Spec{Name: "metrics_connections"}).Status(); got.Used > 8 || got.Reached == 0 {
		t.Errorf("connections: %+v", got)
	}
}
