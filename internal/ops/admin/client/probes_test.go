package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

func TestOnlyReadsInARowShareAProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probes atomic.Int32
		respond := func(h wire.Header, req kmsg.Request) []byte {
			if req.Key() != kmsg.ApiVersions.Int16() {
				return wire.AppendResponse(nil, h, req.ResponseKind())
			}
			probes.Add(1)
			return peertest.Versions(h, req, map[kmsg.Key]wire.Range{
				kmsg.ApiVersions: {Max: 3}, kmsg.Metadata: {Max: 6},
				kmsg.CreateACLs: {Max: 1}, kmsg.DescribeQuorum: {},
			})
		}
		open := func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go peertest.New(t, peertest.Nobody()).Serve(theirs, respond)
			return ours, nil
		}
		c, err := Open(Options{Bootstrap: "b:1,b:2", open: open}, nil, kgo.DisableClientMetrics())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		count := func(req kmsg.Request) int32 {
			before := probes.Load()
			if _, err := SendTo[kmsg.Response](t.Context(), c, "call", AnyNode, req); err != nil {
				t.Fatal(err)
			}
			return probes.Load() - before
		}
		count(BrokersRequest())
		synctest.Wait() // the client also greets each bootstrap server once, in the background
		if n := count(BrokersRequest()); n != 0 {
			t.Errorf("%d probes right after a response", n)
		}
		if n := count(kmsg.NewPtrCreateACLsRequest()); n != 1 {
			t.Errorf("%d probes before a change", n)
		}
		time.Sleep(probeLifetime)
		if n := count(BrokersRequest()); n != 1 {
			t.Errorf("%d probes after a pause", n)
		}
	})
}
